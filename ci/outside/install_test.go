package outside_test

import (
	"archive/zip"
	"bytes"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// This test installs the kit with the manual's commands. Its parts share one version, so that Go compiles the kit once.
func TestInstallation(t *testing.T) {
	testlevel.Long(t, "it compiles the kit anew, from a git URL and from a module zip")
	if testing.Short() {
		t.Skip("-short: this test compiles other modules")
	}
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	t.Parallel()
	postgres := backend.Share(backend.Postgres)
	defer postgres.Close()
	postgres.Need(t) // skips this test where the handler has no server
	page, moduleCache := readFile(t, manual+"install.md"), t.TempDir()
	get := shownCommands(t, page, "go get ")

	s := newService(t, moduleCache, "")
	s.mustBuild(strings.Replace(shownCommands(t, page, "git config "), "https://git.example.com/effectonce.git", s.publishKit(), 1))
	s.mustBuild(get)
	zips := t.TempDir()
	s.mustBuild("cd '" + moduleCache + "/cache/download' && tar c github.com/effectonce | tar x -C '" + zips + "'")
	s.addTests()

	t.Run("from a git URL into CI", func(t *testing.T) {
		s := &userModule{t: t, dir: s.dir, env: s.env}
		s.mustBuild("mkdir ../image && cp go.mod go.sum ../image && go -C ../image mod download") // as a Dockerfile does
		s.withoutServer()
		s.write(".gitignore", "runs/\n")
		s.mustBuild("git init -q && git add -A && git commit -qm 'test orders' && git clone -q . ../fresh")
		s.dir = filepath.Join(s.dir, "..", "fresh")
		s.runWorkflow("../campaign/github-pull-request.yml")
		s.expect("cat summary.md && rm summary.md", 0, "2 reports read; 2 pass.", "| `TestOrders` |")
		s.expect(`git status --short && test -z "$(git status --short)"`, 0)
	})

	t.Run("from a module zip into a nested module with vendor", func(t *testing.T) {
		s := newService(t, moduleCache, "file://"+zips+",")
		s.mustBuild("cd '" + moduleCache + "' && rm -rf github.com/effectonce cache/vcs cache/download/github.com/effectonce")
		ofService := filepath.Join(s.dir, "go.mod")
		before := readFile(t, ofService)
		s.write("internal/billing/billing.go", "package billing\n")
		s.mustBuild(shownCommands(t, page, "service=") + "\n" + get)
		s.dir = filepath.Join(s.dir, "effecttest")
		s.write("service_test.go", "package orders\n\nimport _ \"example.com/shop/internal/billing\"\n")
		s.addTests()
		s.mustBuild("go mod vendor")
		s.env = append(s.env, "GOPROXY=off", "GOMODCACHE="+t.TempDir())
		s.mustBuild("EFFECTONCE_COMPLETE=1 EFFECTONCE_OUT=$PWD/runs go test -count=1 ./...")
		s.expect("go tool gate -require TestOrders,dedup runs", 0, "2 reports read; 2 pass.")
		s.expect("go tool gate -require TestSkipped runs", 2, `"TestSkipped" has no report`)
		if after := readFile(t, ofService); after != before {
			t.Errorf("the service's go.mod became\n%s", after)
		}
	})

	proxies := publishCodec(t) + ",file://" + zips + ","
	for _, c := range []struct {
		name, service string
		more          map[string]string
	}{
		{"a service keeps its versions", "example.com/shop", nil},
		{"a service at v2 keeps its versions", "example.com/shop/v2", nil},
		{"a service under a go.work keeps its versions", "example.com/shop", map[string]string{"../go.work": "go 1.24\n\nuse (\n\t./money\n\t./shop\n)\n"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			newService(t, moduleCache, proxies).keepsVersions(shownCommands(t, page, "service=")+"\n"+get, c.service, c.more)
		})
	}
}

// keepsVersions installs the kit beside a service that has an old library and a replaced one. The test in the nested module imports
// the old library, too, so go mod tidy takes its latest version unless the module has the service's. It does not import the kit,
// which would take long to link.
func (s *userModule) keepsVersions(install, service string, more map[string]string) {
	s.t.Helper()
	s.env = append(s.env, "GOWORK=")
	files := map[string]string{
		"go.mod": "module " + service + "\n\ngo 1.24\n\nrequire (\n\texample.com/codec v1.0.0\n\texample.com/money v0.0.0\n)\n\n" +
			"replace example.com/money => ../money\n",
		"internal/billing/billing.go": "package billing\n\nimport (\n\t\"example.com/codec\"\n\t_ \"example.com/money\"\n)\n\nconst Codec = codec.Old\n",
		"../money/go.mod":             "module example.com/money\n\ngo 1.24\n",
		"../money/money.go":           "package money\n",
	}
	maps.Copy(files, more)
	for name, text := range files {
		s.write(name, text)
	}
	s.mustBuild("go mod tidy")
	files["go.sum"] = readFile(s.t, filepath.Join(s.dir, "go.sum"))

	s.mustBuild(install)
	s.write("effecttest/service_test.go", "package effecttest\n\nimport (\n\t_ \"example.com/codec\"\n\t_ \""+service+"/internal/billing\"\n)\n")
	s.expect("cd effecttest && go mod tidy && go list -m example.com/codec example.com/money", 0,
		"example.com/codec v1.0.0\n", "example.com/money v0.0.0 => ../../money\n")
	s.mustBuild("cd effecttest && go test . && go list tool | grep /ci/gate")
	if out, err := s.run(strings.Split(install, "\ngo get ")[0]); err == nil {
		s.t.Errorf("the commands did not refuse to run a second time:\n%s", out)
	}
	for name, before := range files {
		if after := readFile(s.t, filepath.Join(s.dir, name)); after != before {
			s.t.Errorf("the service's %s became\n%s", name, after)
		}
	}
}

// publishCodec returns the URL of a module proxy with a library whose latest version breaks its users.
func publishCodec(t *testing.T) string {
	t.Helper()
	const module, goMod = "example.com/codec", "module example.com/codec\n"
	proxy := &userModule{t: t, dir: t.TempDir()}
	proxy.write(module+"/@v/list", "v1.0.0\nv1.1.0\n")
	for version, constant := range map[string]string{"v1.0.0": "Old", "v1.1.0": "New"} {
		var zipped bytes.Buffer
		archive := zip.NewWriter(&zipped)
		for name, text := range map[string]string{"go.mod": goMod, "codec.go": "package codec\n\nconst " + constant + " = 1\n"} {
			file, err := archive.Create(module + "@" + version + "/" + name)
			if err == nil {
				_, err = file.Write([]byte(text))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := archive.Close(); err != nil {
			t.Fatal(err)
		}
		for ending, text := range map[string]string{".info": `{"Version":"` + version + `"}`, ".mod": goMod, ".zip": zipped.String()} {
			proxy.write(module+"/@v/"+version+ending, text)
		}
	}
	return "file://" + proxy.dir
}

// newService makes an empty module. Its settings of git and Go and its module cache are its own, and git can only read files.
// Other modules come from the caller's cache where possible.
func newService(t *testing.T, moduleCache, firstProxy string) *userModule {
	t.Helper()
	home := t.TempDir()
	s := &userModule{t: t, dir: filepath.Join(home, "shop"), env: userEnv(t)}
	s.write("go.mod", "module example.com/shop\n\ngo 1.24\n")
	out, err := s.run("go env GOMODCACHE GOPROXY GOCACHE")
	caller := strings.Split(out, "\n")
	if err != nil || len(caller) < 3 {
		t.Fatalf("go env: %v\n%s", err, out)
	}
	s.useServersOfCaller()
	s.env = append(s.env, "EFFECTONCE_BUDGET=2s", "EFFECTONCE_SEED=1", "GOFLAGS=-modcacherw -trimpath -vet=off "+os.Getenv("GOFLAGS"),
		"GOMODCACHE="+moduleCache, "GOPROXY="+firstProxy+"file://"+caller[0]+"/cache/download,"+caller[1], "GOCACHE="+caller[2],
		"GOENV="+filepath.Join(home, "goenv"), "GOPRIVATE=", "GONOPROXY=",
		"GIT_CONFIG_GLOBAL="+filepath.Join(home, "gitconfig"), "GIT_ALLOW_PROTOCOL=file",
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@example.com", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@example.com")
	return s
}

// publishKit commits this repository's files, as they are now, to a new repository, and returns its URL.
func (s *userModule) publishKit() string {
	s.t.Helper()
	repository, err := filepath.Abs("../..")
	if err != nil {
		s.t.Fatal(err)
	}
	bare := s.t.TempDir()
	s.mustBuild("export GIT_DIR='" + bare + "' && git init -q --bare && cd '" + repository + `' &&
		git --work-tree=. add -A && git --work-tree=. commit -qm now && git tag v0.0.1`)
	return "file://" + bare
}

// addTests adds the pages' tests of a handler and of a store.
func (s *userModule) addTests() {
	s.t.Helper()
	shown := shownFiles(s.t, manual+"handler.md")
	s.write("orders.go", shown["orders.go"])
	s.write("orders_test.go", shown["orders_test.go"])
	s.write("dedup/dedup_test.go", readFile(s.t, "testdata/userstore/dedup_test.go"))
	s.write("dedup/dedup.go", readFile(s.t, "testdata/userstore/dedup.go"))
	s.mustBuild("go mod tidy")
}

// runWorkflow runs the commands of a GitHub workflow with its settings. The servers are there already.
func (s *userModule) runWorkflow(name string) {
	s.t.Helper()
	text := strings.ReplaceAll(readFile(s.t, name), "${{ github.workspace }}", s.dir)
	s.env = append(s.env, "GITHUB_STEP_SUMMARY=summary.md")
	for _, setting := range regexp.MustCompile(`(?m)^ +(EFFECTONCE_[A-Z]+): (\S+)`).FindAllStringSubmatch(text, -1) {
		s.env = append(s.env, setting[1]+"="+strings.Trim(setting[2], `"`))
	}
	for _, step := range regexp.MustCompile(`(?m)^ +run: (.*)$`).FindAllStringSubmatch(text, -1) {
		if strings.HasPrefix(step[1], "sudo ") {
			continue
		}
		s.mustBuild(step[1])
	}
}

// shownCommands returns the shell commands of a page that begin with the given words.
func shownCommands(t *testing.T, page, begin string) string {
	t.Helper()
	_, after, found := strings.Cut(page, "\n```sh\n"+begin)
	commands, _, ends := strings.Cut(after, "\n```\n")
	if !found || !ends {
		t.Fatalf("the page has no commands that begin with %q", begin)
	}
	return begin + commands
}

// withoutServer checks that the handler's test fails without Postgres.
func (s *userModule) withoutServer() {
	s.t.Helper()
	s.expect("EFFECTONCE_BACKEND=dsn EFFECTONCE_POSTGRES_DSN= EFFECTONCE_REQUIRE= go test .", 1, "--- FAIL: TestOrders", "EFFECTONCE_REQUIRE=none")
}
