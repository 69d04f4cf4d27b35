package main

import (
	"context"
	"strings"
	"testing"

	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// The kit's own tests run on the local image, so users have to get the same series from a registry.
func TestDefaultImagesNameTheSeriesOfTheLocalOne(t *testing.T) {
	testlevel.Long(t, "it needs Docker and the local image")
	e, label := localEngine(t)
	for _, name := range []string{servers.NamePostgres, servers.NameRedis, servers.NameMariaDB, servers.NameRabbitMQ} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*commandTimeout)
			defer cancel()
			k, err := configFor(arguments{server: name})
			if err != nil {
				t.Fatal(err)
			}
			s, err := e.start(ctx, k, localImage, label)
			if err != nil {
				t.Fatal(err)
			}
			image := servers.DefaultImage(name)
			series := strings.Replace(image, ":", " ", 1)
			if name == servers.NameRedis { // Debian has only 8.0, so the major version has to do
				series, _, _ = strings.Cut(series, ".")
			}
			if !strings.HasPrefix(s.version, series+".") {
				t.Errorf("the local image has %s, and users get %s", s.version, image)
			}
			if err := s.kill(ctx); err != nil {
				t.Error(err)
			}
		})
	}
}
