package server

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestCommandWithoutContextPullsNothing(t *testing.T) {
	t.Setenv("DOCKER_AUTH_CONFIG", "")
	for host, want := range map[string]bool{"unix:///docker.sock": true, "": false} {
		folder := t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, "docker"), []byte("#!/bin/sh\necho "+host+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", folder)
		var none dockerSettings
		if got := cliMatchesTestcontainers(t.Context(), none); got != want {
			t.Errorf("with the host %q, the kit uses the command: %v", host, got)
		}
	}
}

func TestPullCountsProgressOnStderr(t *testing.T) {
	for line, want := range map[string]bool{"Copying blob 5f70bf18": true, "Trying to pull redis": false} {
		folder := t.TempDir()
		script := "#!/bin/sh\necho " + line + " >&2\nexec /bin/sleep 1\n"
		if err := os.WriteFile(filepath.Join(folder, "docker"), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", folder)
		steps := showProgress("redis", "starting")
		err := dockerCLI{steps}.pull(t.Context(), "redis", 500*time.Millisecond)
		steps.stop()
		if hasPulled := err == nil; hasPulled != want {
			t.Errorf("after %q, the pull returned %v", line, err)
		}
	}
}
