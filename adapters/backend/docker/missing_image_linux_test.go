package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// forbidCompiling puts a go command into PATH that only lists modules.
func forbidCompiling(t *testing.T) {
	t.Helper()
	goTool, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	const script = `#!/bin/sh
		[ "$1" = list ] || { echo "the kit ran go $1" >&2; exit 1; }
		exec "$REAL_GO" "$@"`
	programs := t.TempDir()
	writeFile(t, filepath.Join(programs, "go"), script)
	t.Setenv("REAL_GO", goTool)
	t.Setenv("PATH", programs+":"+os.Getenv("PATH"))
}

func expectSkipWithoutCompiling(t *testing.T, registry, policy, cause string) {
	t.Helper()
	if _, err := exec.LookPath("docker"); err != nil {
		t.Skip("install the docker command, and run go test with -count=1")
	}
	confineEngine(t, registry)
	forbidCompiling(t)
	t.Setenv("DOCKER_AUTH_CONFIG", "")
	t.Setenv(backend.EnvPull, policy)
	_, _, err := openRedis(t, backend.Options{})
	if !errors.Is(err, backend.ErrAbsent) || !strings.Contains(err.Error(), cause) {
		t.Errorf("got %v; want a skip that says %q", err, cause)
	}
}

func TestMissingImageNeedsNoCompiler(t *testing.T) {
	testlevel.Long(t, "it needs Docker")
	for policy, cause := range map[string]string{"never": "pulls are off", "": "pulls are off", "missing": "manifest unknown"} {
		t.Run("pull="+policy, func(t *testing.T) {
			expectSkipWithoutCompiling(t, startEmptyRegistry(t).host, policy, cause)
		})
	}
}

func TestSilentRegistryIsGivenUp(t *testing.T) {
	testlevel.Long(t, "it waits for a timeout")
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/manifests/") {
			<-t.Context().Done()
		}
	}))
	t.Cleanup(silent.Close)
	expectSkipWithoutCompiling(t, silent.Listener.Addr().String(), "missing", "the registry did not answer")
}

func TestImageIsPulledWithoutDockerCommand(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	r := startRegistry(t)
	confineEngine(t, r.host)
	hideDockerCommand(t)
	t.Setenv(backend.EnvPull, "missing")
	description, _, err := openRedis(t, backend.Options{})
	if err != nil || !strings.Contains(description, " of "+r.image()) {
		t.Errorf("got %q, %v; want a container of the pulled image", description, err)
	}
}
