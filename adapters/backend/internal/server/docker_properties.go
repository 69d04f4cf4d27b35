package server

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/magiconair/properties"
)

// dockerSettings are those of testcontainers that choose an engine or an image.
type dockerSettings struct {
	hosts  []string
	mirror Mirror
}

// readDockerSettings ignores a missing or invalid ~/.testcontainers.properties, as testcontainers does.
func readDockerSettings() (s dockerSettings) {
	home, _ := os.UserHomeDir() // without one, the file is missing
	file, err := properties.LoadFile(filepath.Join(home, ".testcontainers.properties"), properties.UTF8)
	if err != nil {
		file = properties.NewProperties()
	}
	for _, key := range []string{"tc.host", "docker.host"} {
		if host := file.GetString(key, ""); host != "" {
			s.hosts = append(s.hosts, host)
		}
	}
	s.mirror = Mirror(cmp.Or(os.Getenv(MirrorVariable), file.GetString(MirrorProperty, "")))
	return s
}

// ConfiguredMirror returns the mirror from which testcontainers pulls.
func ConfiguredMirror() Mirror { return readDockerSettings().mirror }
