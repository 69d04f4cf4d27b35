package server

import (
	"strings"
	"testing"
)

func environment(pairs ...string) func(string) string {
	return func(name string) string {
		for i := 0; i < len(pairs); i += 2 {
			if pairs[i] == name {
				return pairs[i+1]
			}
		}
		return ""
	}
}

func TestInvalidVariableIsNamedInError(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{EnvBackend, "dokcer", `"dokcer"`},
		{EnvBackend, "miniredis", `"miniredis"`},
		{EnvPostgresImage, "postgres:17,redis:8", `"postgres:17,redis:8"`},
		{EnvRedisImage, "-v", `"-v"`},
		{EnvRequire, "postgres,mysql", `"mysql"`},
		{EnvRequire, "none,redis", `"none"`},
		{EnvRequire, "postgres,,redis", `""`},
	} {
		_, err := fromEnv(environment(c.name, c.value))
		if err == nil || !strings.Contains(err.Error(), c.name) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s=%s: got error %v; it should contain %s", c.name, c.value, err, c.want)
		}
	}
	o, err := fromEnv(environment(EnvRequire, "postgres, redis", EnvBackend, "process"))
	if err != nil || len(o.Require) != 2 || o.Require[1] != "redis" || o.Force != KindProcess {
		t.Errorf("%v, %v", o, err)
	}
}
