package main

import (
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// secondSocket returns another address of the local engine, and counts the containers that are created there.
func secondSocket(t *testing.T) (host string, created *atomic.Int32) {
	t.Helper()
	e, _ := localEngine(t)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return e.provider.Client().Dialer()(ctx) }
	created = new(atomic.Int32)
	proxy := &http.Server{Handler: &httputil.ReverseProxy{
		Transport: &http.Transport{DialContext: dial},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", "engine"
			if strings.HasSuffix(r.In.URL.Path, "/containers/create") {
				created.Add(1)
			}
		},
	}}
	socket := filepath.Join(t.TempDir(), "s") // other users must not reach the engine through a port
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	go proxy.Serve(l)
	t.Cleanup(func() { proxy.Close() })
	t.Setenv(backend.EnvPull, "never")
	return "unix://" + socket, created
}

// useContext selects a new Docker context, in a folder of the test.
func useContext(t *testing.T, host string) {
	t.Helper()
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	t.Setenv("DOCKER_HOST", "")
	t.Setenv("DOCKER_CONTEXT", "")
	dockerOutput(t, "context", "create", "colima", "--docker", "host="+host)
	dockerOutput(t, "context", "use", "colima")
}

// hideDockerCommand leaves only the go command and its C compiler in PATH.
func hideDockerCommand(t *testing.T) {
	t.Helper()
	programs := t.TempDir()
	for _, name := range []string{"go", "gcc", "as", "ld"} {
		path, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		if err := os.Symlink(path, filepath.Join(programs, name)); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", programs)
}

func TestEngineIsFound(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	for name, announce := range map[string]func(t *testing.T, host string){
		"context": useContext,
		"variable": func(t *testing.T, host string) {
			t.Setenv("DOCKER_HOST", host)
			hideDockerCommand(t)
		},
		"properties": func(t *testing.T, host string) {
			useContext(t, "unix:///no/such/socket")
			setProperties(t, "tc.host="+host+"\n")
		},
	} {
		t.Run(name, func(t *testing.T) {
			host, created := secondSocket(t)
			var description string
			t.Run("open", func(t *testing.T) { // its end restores the environment
				announce(t, host)
				var err error
				description, _, err = openRedis(t, backend.Options{RedisImage: localImage})
				if err != nil || created.Load() != 1 {
					t.Errorf("%d containers were created at %s, %v; want 1", created.Load(), host, err)
				}
			})
			expectRemoved(t, containerOf(t, &backend.Server{Description: description}), nil)
		})
	}
}

// testcontainers goes on to its default addresses, and earlier releases have used those.
func TestDeadContextIsNamed(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	localEngine(t)
	useContext(t, "unix:///no/such/socket")
	_, shown, _ := openRedis(t, backend.Options{Force: backend.KindDocker, RedisImage: localImage}) // the defaults may have an engine or not
	if !strings.Contains(shown, "Docker context colima") {
		t.Errorf("the context is not named: %q", shown)
	}
}
