package outside_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
)

// This test installs the kit with the README's commands. Its parts share one version, so that Go compiles the kit once.
func TestInstallation(t *testing.T) {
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
	readme, moduleCache := readFile(t, "../../README.md"), t.TempDir()
	get := shownCommands(t, readme, "go get ")

	s := newService(t, moduleCache, "")
	s.mustBuild(strings.Replace(shownCommands(t, readme, "git config "), "https://git.example.com/effectonce.git", s.publishKit(), 1))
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
		s.mustBuild(shownCommands(t, readme, "service=") + "\n" + get)
		s.dir = filepath.Join(s.dir, "effecttest")
		s.write("service_test.go", "package orders\n\nimport _ \"example.com/shop/internal/billing\"\n")
		s.addTests()
		s.mustBuild("go mod vendor")
		s.env = append(s.env, "GOPROXY=off", "GOMODCACHE="+t.TempDir())
		s.mustBuild("EFFECTONCE_OUT=$PWD/runs go test -count=1 ./...")
		s.expect("go tool gate -require TestOrders,dedup runs", 0, "2 reports read; 2 pass.")
		s.expect("go tool gate -require TestSkipped runs", 2, `"TestSkipped" has no report`)
		if after := readFile(t, ofService); after != before {
			t.Errorf("the service's go.mod became\n%s", after)
		}
	})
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
	shown := shownFiles(s.t, "../../README.md", "../../adapters/README.md")
	s.write("orders.go", shown["orders.go"])
	s.write("orders_test.go", shown["orders_test.go"])
	s.write("dedup/dedup_test.go", shown["dedup_test.go"])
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

// withoutServer checks that the README's test skips without Postgres, unless the listing or a setting requires one.
func (s *userModule) withoutServer() {
	s.t.Helper()
	const missing = "EFFECTONCE_BACKEND=dsn EFFECTONCE_POSTGRES_DSN= "
	code, result := 0, "--- SKIP: TestOrders"
	if strings.Contains(readFile(s.t, filepath.Join(s.dir, "orders_test.go")), "scenarios.MustRun(") {
		code, result = 1, "--- FAIL: TestOrders"
	}
	s.expect(missing+"EFFECTONCE_REQUIRE= go test -v .", code, result)
	s.expect(missing+"EFFECTONCE_REQUIRE=postgres go test .", 1, "--- FAIL: TestOrders")
}
