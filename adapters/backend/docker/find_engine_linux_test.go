package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// secondSocket returns another address of the local engine, and counts the containers that are created there.
func secondSocket(t *testing.T) (host string, created *atomic.Int32) {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s") // other users must not reach the engine through an open port
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	return "unix://" + socket, serveEngine(t, l)
}

func serveEngine(t *testing.T, l net.Listener) (created *atomic.Int32) {
	t.Helper()
	t.Cleanup(func() { l.Close() })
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
	go proxy.Serve(l)
	t.Cleanup(func() { proxy.Close() })
	t.Setenv(backend.EnvPull, "never")
	return created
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

// selfSigned writes a certificate that serves as authority, server and client. It returns the settings of the server.
func selfSigned(t *testing.T, certFile, keyFile string) *tls.Config {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(certErr, keyErr); err != nil {
		t.Fatal(err)
	}
	certText := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	writeFile(t, certFile, string(certText))
	writeFile(t, keyFile, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	clients := x509.NewCertPool()
	clients.AppendCertsFromPEM(certText)
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: private}},
		ClientAuth:   tls.RequireAndVerifyClientCert,
		ClientCAs:    clients,
	}
}

func TestContextWithTLSIsUsed(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	cert := filepath.Join(t.TempDir(), "cert")
	key := filepath.Join(t.TempDir(), "key")
	l, err := tls.Listen("tcp", "127.0.0.1:0", selfSigned(t, cert, key))
	if err != nil {
		t.Fatal(err)
	}
	created := serveEngine(t, l)
	useContext(t, "tcp://"+l.Addr().String()+",ca="+cert+",cert="+cert+",key="+key)
	description, _, err := openRedis(t, backend.Options{RedisImage: localImage})
	if err != nil || created.Load() != 1 {
		t.Fatalf("%d containers were created through the context, %v; want 1", created.Load(), err)
	}
	expectRemoved(t, containerOf(t, &backend.Server{Description: description}), nil)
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
