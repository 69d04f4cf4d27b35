package config

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
)

func TestKnownVariablesAreAccepted(t *testing.T) {
	names := []string{backend.EnvBackend, backend.EnvRequire, backend.EnvPostgresDSN, backend.EnvRedisURL, backend.EnvMariaDBDSN,
		backend.EnvPostgresImage, backend.EnvRedisImage, backend.EnvMariaDBImage, backend.EnvPull}
	for _, s := range Settings() {
		names = append(names, envPrefix+s.Name)
	}
	for _, name := range names {
		c := &Config{}
		if c.refuseUnknown([]string{name + "=x"}); c.errs != nil {
			t.Error(c.errs)
		}
	}
	c := &Config{}
	if c.refuseUnknown([]string{"EFFECTONCE_SEDE=x"}); c.errs == nil || !strings.Contains(c.errs.Error(), "EFFECTONCE_SEDE") {
		t.Errorf("error %v, want one that names EFFECTONCE_SEDE", c.errs)
	}
}
