package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// enterUserModule changes to a module that has the kit in its vendor folder, and knows nothing of testcontainers.
func enterUserModule(t *testing.T) {
	const module = "github.com/effectonce/effectonce"
	kit, err := filepath.Abs("../../..")
	t.Chdir(t.TempDir())
	if err := errors.Join(err,
		os.WriteFile("go.mod", fmt.Appendf(nil, "module shop\ngo 1.27.0\nrequire %s v0.0.0\nreplace %[1]s => %q\n", module, kit), 0o600),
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

// openRedis returns the description of a Redis on a machine that has none installed, or the error. shown is the standard error
// meanwhile.
func openRedis(t *testing.T, o backend.Options) (description, shown string, err error) {
	t.Helper()
	notInstalled := servers.Opener{Name: backend.NameRedis, Start: func(_ context.Context, o backend.Options) (*backend.Server, error) {
		return nil, servers.Missing(o, backend.NameRedis, "install it")
	}}
	return describe(t, notInstalled.Open, o)
}

func describe(t *testing.T, open func(context.Context, backend.Options) (*backend.Server, error), o backend.Options) (description, shown string, err error) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	stderr := os.Stderr
	os.Stderr = file
	defer func() { os.Stderr = stderr }()
	o.StartTimeout = commandTimeout
	s, err := open(t.Context(), o)
	if err == nil {
		description, err = s.Description, s.Close()
	}
	text, readErr := os.ReadFile(file.Name())
	if readErr != nil {
		t.Fatal(readErr)
	}
	return description, string(text), err
}

// setProperties gives testcontainers a file of properties. The go command keeps its folders, which depend on HOME.
func setProperties(t *testing.T, text string) {
	t.Helper()
	for _, name := range []string{"GOPATH", "GOCACHE", "GOENV"} {
		value, err := exec.Command("go", "env", name).Output()
		if err != nil {
			t.Fatal(err)
		}
		t.Setenv(name, strings.TrimSpace(string(value)))
	}
	t.Setenv("HOME", t.TempDir())
	writeFile(t, filepath.Join(os.Getenv("HOME"), ".testcontainers.properties"), text)
}

func TestUserGetsPulledImage(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	r := startRegistry(t)
	enterUserModule(t)
	o := backend.Options{RedisImage: r.image()}
	t.Setenv(backend.EnvPull, "never")
	if _, _, err := openRedis(t, o); !errors.Is(err, backend.ErrAbsent) || r.requests.Load() > 0 {
		t.Errorf("never: %v, after %d requests", err, r.requests.Load())
	}
	t.Setenv(backend.EnvPull, "")
	description, shown, err := openRedis(t, o)
	if err != nil || !strings.Contains(description, " of "+r.image()) {
		t.Errorf("got %q, %v; want a container of the pulled image", description, err)
	}
	if !strings.Contains(shown, "pulling "+r.image()) {
		t.Errorf("the pull is not shown: %q", shown)
	}
}

func TestFailedPullIsShownWithItsCauseFirst(t *testing.T) {
	testlevel.Long(t, "it needs Docker and the local image")
	r := startEmptyRegistry(t)
	t.Setenv(backend.EnvPull, "missing")
	for tag, force := range map[string]backend.Kind{"-a": "", "-b": backend.KindDocker} {
		image := r.image() + tag
		_, shown, err := openRedis(t, backend.Options{RedisImage: image, Force: force})
		absent, isSkip := errors.AsType[*backend.Absent](err)
		if !isSkip || !strings.HasPrefix(absent.Remedy, "the pull of "+image+" failed: ") || !strings.Contains(absent.Remedy, "manifest unknown") {
			t.Errorf("%q: got %v; want a skip that begins with the pull", force, err)
		}
		if !strings.Contains(shown, "manifest unknown") {
			t.Errorf("%q: the failure is not shown: %q", force, shown)
		}
	}
}

func TestMirrorPrefixIsApplied(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	for source, setPrefix := range map[string]func(t *testing.T, prefix string){
		"variable":   func(t *testing.T, prefix string) { t.Setenv(prefixVariable, prefix) },
		"properties": func(t *testing.T, prefix string) { setProperties(t, "hub.image.name.prefix="+prefix+"\n") },
	} {
		t.Run(source, func(t *testing.T) {
			r := startRegistry(t)
			t.Setenv(prefixVariable, "")
			setPrefix(t, r.host+"/")
			t.Setenv(backend.EnvPull, "never")
			if _, _, err := openRedis(t, backend.Options{RedisImage: localImage}); err != nil || r.requests.Load() > 0 {
				t.Errorf("a local image without the prefix: %v, after %d requests", err, r.requests.Load())
			}
			_, _, err := openRedis(t, backend.Options{RedisImage: "effectonce/absent"})
			if err == nil || !strings.Contains(err.Error(), r.host+"/effectonce/absent") {
				t.Fatalf("got %v; want the name with the prefix", err)
			}
			confineEngine(t, r.host)
			t.Setenv(prefixVariable, "") // confineEngine has set it
			setPrefix(t, r.host+"/")
			t.Setenv(backend.EnvPull, "missing")
			for _, image := range []string{"redis:8.2", r.image()} {
				description, _, err := openRedis(t, backend.Options{RedisImage: image})
				if err != nil || !strings.Contains(description, " of "+r.image()) {
					t.Errorf("%s: got %q, %v; want the mirror's image", image, description, err)
				}
			}
		})
	}
}
