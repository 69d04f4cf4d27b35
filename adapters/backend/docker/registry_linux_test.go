package main

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
)

// registry is a Docker registry on loopback that asks for a login. It has one image, as redis:8.0.
type registry struct {
	host     string
	requests atomic.Int32
}

func (r *registry) image() string { return r.host + "/redis:8.0" }

// startRegistry also logs this test in. The image has only the redis-server of the local image, so it is small.
func startRegistry(t *testing.T) *registry {
	t.Helper()
	localEngine(t)
	const pack = `tar -ch /usr/bin/redis-server $(ldd /usr/bin/redis-server | grep -o '/[^ ]*')`
	layer, err := exec.Command("docker", "run", "--rm", "--pull=never", "--network=none", localImage, "sh", "-c", pack).Output()
	if err != nil {
		t.Fatal(err)
	}
	digest := func(blob []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(blob)) }
	config := fmt.Appendf(nil, `{"architecture": %q, "os": "linux", "config": {"Env": ["PATH=/usr/bin"]}, "rootfs": {"type": "layers", "diff_ids": [%q]}}`,
		runtime.GOARCH, digest(layer))
	const manifestType = "application/vnd.oci.image.manifest.v1+json"
	manifest := fmt.Appendf(nil, `{"schemaVersion": 2, "mediaType": %q,
		"config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": %q, "size": %d},
		"layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar", "digest": %q, "size": %d}]}`,
		manifestType, digest(config), len(config), digest(layer), len(layer))
	files := map[string][]byte{
		"/v2/":                    {},
		"/v2/redis/manifests/8.0": manifest,
		"/v2/redis/manifests/" + digest(manifest): manifest,
		"/v2/redis/blobs/" + digest(config):       config,
		"/v2/redis/blobs/" + digest(layer):        layer,
	}
	r := new(registry)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		r.requests.Add(1)
		if _, password, _ := request.BasicAuth(); password != "secret" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		file, found := files[request.URL.Path]
		if !found {
			http.Error(w, `{"errors": [{"code": "MANIFEST_UNKNOWN", "message": "manifest unknown"}]}`, http.StatusNotFound)
			return
		}
		if strings.Contains(request.URL.Path, "/manifests/") {
			w.Header().Set("Content-Type", manifestType)
		}
		_, _ = w.Write(file) // the pull reports a failure
	}))
	t.Cleanup(server.Close)
	r.host = server.Listener.Addr().String()
	t.Cleanup(func() { _ = exec.Command("docker", "rmi", r.image()).Run() }) // fails if the test has not pulled it

	t.Setenv("DOCKER_CONFIG", t.TempDir())
	login := fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, r.host, base64.StdEncoding.EncodeToString([]byte("team:secret")))
	writeFile(t, filepath.Join(os.Getenv("DOCKER_CONFIG"), "config.json"), login)
	return r
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
}
