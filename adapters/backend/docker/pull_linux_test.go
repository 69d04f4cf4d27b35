package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// mockPulls puts a proxy in front of the engine that answers each pull itself. It knows one image, which is the local one under a
// new name. That name leads to a registry of this test, so even a pull that got past the proxy would stay on loopback.
func mockPulls(t *testing.T) (image string, pulls *atomic.Int32) {
	e, _ := localEngine(t)
	registry := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(registry.Close)
	image, pulls = registry.Listener.Addr().String()+"/servers", new(atomic.Int32)
	docker := func(args ...string) error {
		return exec.Command(e.cli, append([]string{"-H", e.provider.Client().DaemonHost()}, args...)...).Run()
	}
	t.Cleanup(func() { _ = docker("rmi", image) }) // removes only the name
	mux := http.NewServeMux()
	mux.Handle("/", &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "engine" },
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return e.provider.Client().Dialer()(ctx) }},
	})
	mux.HandleFunc("/{version}/images/create", func(w http.ResponseWriter, r *http.Request) {
		if pulls.Add(1); r.FormValue("fromImage") != image || docker("tag", localImage, image) != nil {
			http.Error(w, "manifest unknown", http.StatusNotFound)
		}
	})
	socket := filepath.Join(t.TempDir(), "s") // other users must not reach the engine through a port
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	mock := &http.Server{Handler: mux}
	go mock.Serve(l)
	t.Cleanup(func() { mock.Close() })
	t.Setenv("DOCKER_HOST", "unix://"+socket)
	return image, pulls
}

// enterUserModule changes to a module that has the kit in its vendor folder, and knows nothing of testcontainers.
func enterUserModule(t *testing.T) {
	const module = "github.com/effectonce/effectonce"
	kit, err := filepath.Abs("../../..")
	t.Chdir(t.TempDir())
	if err := errors.Join(err,
		os.WriteFile("go.mod", fmt.Appendf(nil, "module shop\ngo 1.26.0\nrequire %s v0.0.0\nreplace %[1]s => %q\n", module, kit), 0o600),
		os.WriteFile("shop.go", fmt.Appendf(nil, "package shop\nimport _ %q\n", module+"/adapters/namespaces"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	vendor := exec.Command("go", "mod", "vendor")
	vendor.Env = append(os.Environ(), "GOPROXY=off", "GOSUMDB=off")
	if out, err := vendor.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestUserGetsPulledImage(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	image, pulls := mockPulls(t)
	enterUserModule(t)
	notInstalled := servers.Opener{Name: backend.NameRedis, Start: func(_ context.Context, o backend.Options) (*backend.Server, error) {
		return nil, servers.Missing(o, backend.NameRedis, "install it")
	}}
	for _, c := range []struct {
		policy, image, want string
		pulls               int32
	}{
		{"never", image, "has no image", 0},
		{"", image + "-unknown", "manifest unknown", 1},
		{"", image, "in container", 1},
	} {
		t.Setenv(backend.EnvPull, c.policy)
		s, err := notInstalled.Open(t.Context(), backend.Options{RedisImage: c.image})
		got := fmt.Sprint(err)
		if err == nil {
			got, err = s.Description, s.Close()
		}
		if n := pulls.Swap(0); !strings.Contains(got, c.want) || n != c.pulls || err != nil && !errors.Is(err, backend.ErrAbsent) {
			t.Errorf("%+v: %d pulls, %s, %v", c, n, got, err)
		}
	}
}
