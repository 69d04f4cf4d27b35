package main

import (
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"path/filepath"
	"strings"
	"testing"
)

// confineEngine makes the registry the test's mirror, and puts a filter before the engine. The filter hides all other
// images and refuses all other pulls, so that even a bug in the kit cannot reach another registry.
func confineEngine(t *testing.T, registry string) {
	t.Helper()
	e, err := findEngine(t.Context())
	if err != nil {
		t.Skip("start Docker, and run go test with -count=1: ", err)
	}
	t.Cleanup(func() { e.provider.Close() })
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return e.provider.Client().Dialer()(ctx) }
	forward := &httputil.ReverseProxy{
		Transport: &http.Transport{DialContext: dial},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = "engine"
		},
	}
	filter := func(w http.ResponseWriter, r *http.Request) {
		_, image, isAboutImage := strings.Cut(r.URL.Path, "/images/")
		isPull := image == "create"
		if isPull {
			image = r.URL.Query().Get("fromImage")
		}
		if !isAboutImage || strings.HasPrefix(image, registry+"/") {
			forward.ServeHTTP(w, r)
			return
		}
		if isPull {
			t.Errorf("the kit tried to pull %s", image)
		}
		http.Error(w, "No such image", http.StatusNotFound)
	}
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	proxy := &http.Server{Handler: http.HandlerFunc(filter)}
	go proxy.Serve(l)
	t.Cleanup(func() { proxy.Close() })
	setProperties(t, "") // the user's file may name another engine
	t.Setenv("DOCKER_HOST", "unix://"+socket)
	t.Setenv("DOCKER_CONTEXT", "")
	t.Setenv(prefixVariable, registry)
}
