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

const manifestType = "application/vnd.oci.image.manifest.v1+json"

// registry is a Docker registry on loopback that asks for a login.
type registry struct {
	host     string
	requests atomic.Int32
}

func (r *registry) image() string { return r.host + "/redis:8.2" }

// packServers writes an archive with only what Postgres and Redis need of the local image, so that a pull is quick.
const packServers = `
	programs="/bin/sh /bin/bash $(type -P redis-server postgres initdb pg_ctl setpriv id mkdir chown chmod mktemp rm)"
	libraries=$(ldd $programs | grep -o '[[:space:]]/[^ ]*' | sort -u)
	tar -ch $programs $libraries /usr/lib/postgresql/*/lib/{dict_snowball,plpgsql}.so /usr/share/postgresql \
		/usr/lib/locale /usr/share/zoneinfo/UTC /usr/local/bin /etc/passwd /etc/group /tmp`

// startRegistry serves one image, as redis:8.2 and as postgres:17.
func startRegistry(t *testing.T) *registry {
	t.Helper()
	localEngine(t)
	layer, err := exec.Command("docker", "run", "--rm", "--pull=never", "--network=none", localImage, "bash", "-c", packServers).Output()
	if err != nil {
		t.Fatal(err)
	}
	digest := func(blob []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(blob)) }
	settings := dockerOutput(t, "image", "inspect", "--format={{json .Config}}", localImage)
	config := fmt.Appendf(nil, `{"architecture": %q, "os": "linux", "config": %s, "rootfs": {"type": "layers", "diff_ids": [%q]}}`,
		runtime.GOARCH, settings, digest(layer))
	manifest := fmt.Appendf(nil, `{"schemaVersion": 2, "mediaType": %q,
		"config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": %q, "size": %d},
		"layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar", "digest": %q, "size": %d}]}`,
		manifestType, digest(config), len(config), digest(layer), len(layer))
	files := map[string][]byte{"/v2/": {}}
	tags := map[string]string{"redis": "8.2", "postgres": "17"}
	for name, tag := range tags {
		files["/v2/"+name+"/manifests/"+tag] = manifest
		files["/v2/"+name+"/manifests/"+digest(manifest)] = manifest
		files["/v2/"+name+"/blobs/"+digest(config)] = config
		files["/v2/"+name+"/blobs/"+digest(layer)] = layer
	}
	r := serveFiles(t, files)
	t.Cleanup(func() {
		for name, tag := range tags {
			_ = exec.Command("docker", "rmi", r.host+"/"+name+":"+tag).Run() // fails if the test has not pulled it
		}
	})
	return r
}

func startEmptyRegistry(t *testing.T) *registry {
	t.Helper()
	return serveFiles(t, map[string][]byte{"/v2/": {}})
}

// serveFiles also logs this test in.
func serveFiles(t *testing.T, files map[string][]byte) *registry {
	t.Helper()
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
