package server

import (
	"os"
	"path/filepath"
	"testing"
)

func TestCommandWithoutContextPullsNothing(t *testing.T) {
	t.Setenv("DOCKER_AUTH_CONFIG", "")
	for host, want := range map[string]bool{"unix:///docker.sock": true, "": false} {
		folder := t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, "docker"), []byte("#!/bin/sh\necho "+host+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", folder)
		var none properties
		if got := cliMatchesTestcontainers(t.Context(), none); got != want {
			t.Errorf("with the host %q, the kit uses the command: %v", host, got)
		}
	}
}
