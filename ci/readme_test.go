package ci_test

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// pages returns all Markdown files that are written for readers.
func pages(t *testing.T) (all []string) {
	t.Helper()
	for _, pattern := range []string{"README.md", ".github/*.md", "[a-z]*/*.md", "[a-z]*/*/*.md", "adapters/examples/*/*.md"} {
		found, err := fs.Glob(os.DirFS(root), pattern)
		if err != nil || found == nil {
			t.Fatalf("no page matches %s: %v", pattern, err)
		}
		all = append(all, found...)
	}
	return all
}

func TestContentsNameEachPage(t *testing.T) {
	contents := readText(t, "scenarios/manual/README.md")
	for _, page := range pages(t) {
		name, inManual := strings.CutPrefix(page, "scenarios/manual/")
		if inManual && name != "README.md" && !strings.Contains(contents, "]("+name+")") {
			t.Errorf("scenarios/manual/README.md does not link to %s", name)
		}
	}
}

func TestEachGuideShowsWholeTest(t *testing.T) {
	guides, _ := betweenWords(readText(t, "scenarios/manual/README.md"), "## Write a test", "\n## ")
	links := regexp.MustCompile(`\]\((.+?)\)`).FindAllStringSubmatch(guides, -1)
	if len(links) == 0 {
		t.Fatal("the contents list no guide")
	}
	wholeTest := regexp.MustCompile("```go\n// \\w+_test.go\npackage ")
	for _, link := range links {
		if !wholeTest.MatchString(readText(t, "scenarios/manual/"+link[1])) {
			t.Errorf("%s shows no whole test file", link[1])
		}
	}
}

func TestSettingsAreListed(t *testing.T) {
	page := readText(t, "scenarios/manual/settings.md")
	want := []string{backend.EnvBackend, backend.EnvRequire, backend.EnvPostgresDSN, backend.EnvRedisURL, backend.EnvMariaDBDSN, backend.EnvPostgresImage, backend.EnvRedisImage, backend.EnvMariaDBImage, backend.EnvPull, backend.EnvRabbitMQURL, backend.EnvRabbitMQImage, kafkatest.EnvBrokers, "EFFECTONCE_REDIS_DATABASE"}
	for _, s := range scenarios.Settings() {
		want = append(want, "EFFECTONCE_"+s.Name)
	}
	wantSame(t, "settings", rows(page, "variable"), want)
	for _, name := range pages(t) {
		for _, setting := range regexp.MustCompile(`\bEFFECTONCE_[A-Z_]*[A-Z]`).FindAllString(readText(t, name), -1) {
			if !slices.Contains(want, setting) {
				t.Errorf("%s names %s, which is not a setting", name, setting)
			}
		}
	}
	wantSame(t, "options", rows(page, "option"), optionNames(t))
}

func TestInvariantsAreListed(t *testing.T) {
	page := readText(t, "model/README.md")
	var invariants []string
	for _, inv := range model.Invariants() {
		invariants = append(invariants, string(inv.ID))
	}
	wantSame(t, "invariants", rows(page, "invariant"), invariants)
	// The last column of the table says which operations an invariant needs.
	needed := map[string][]model.Kind{
		"claim": {model.Begin}, "claim, delivery": {model.Begin, model.Deliver}, "prune": {model.Prune},
		"claim presented": {model.CompleteClaim, model.CommitEffect, model.CompleteResult, model.Release, model.Extend, model.Bury},
		"effect":          {model.CommitEffect, model.ApplyOnce, model.Deliver},
		"any":             {model.Begin, model.ApplyOnce, model.Deliver},
		"handler":         nil, "handler, consume loop, relay": nil, "relay": nil, "consume loop or relay, with the option `InOrder`": nil,
	}
	for _, inv := range model.Invariants() {
		line := regexp.MustCompile(`(?m)^\| ` + string(inv.ID) + ` \| .* \| (.*) \|$`).FindStringSubmatch(page)
		if line == nil {
			continue // reported above
		}
		if kinds, known := needed[line[1]]; !known || !slices.Equal(kinds, inv.Kinds) {
			t.Errorf("%s needs %v; the page has %q", inv.ID, inv.Kinds, line)
		}
	}
}

func TestListedFactsExist(t *testing.T) {
	facts := rows(readText(t, "scenarios/manual/store-reference.md"), "field")
	if len(facts) == 0 {
		t.Fatal("the page lists no fact")
	}
	contract := reflect.TypeFor[model.Contract]()
	for _, fact := range facts {
		if _, found := contract.FieldByName(fact); !found {
			t.Errorf("the page lists %s, which is no field of the contract", fact)
		}
	}
}

func TestScriptRunsReadmeCommands(t *testing.T) {
	commands := regexp.MustCompile(`(?m)^    (go .*)$`).FindAllStringSubmatch(readText(t, "README.md"), -1)
	if len(commands) != 2 {
		t.Fatalf("the README has the commands %q, want the main command and that for all tests", commands)
	}
	for _, command := range commands {
		if !strings.Contains(readText(t, ".ci/tests"), " "+command[1]+"\n") {
			t.Errorf("%s: .ci/run does not run this command", command[1])
		}
	}
}

func TestDemoShowsBug(t *testing.T) {
	testlevel.CI(t, "it builds and runs a program")
	const demoCommand = "go run ./scenarios/demo"
	if !strings.Contains(readText(t, "README.md"), "`"+demoCommand+"`") {
		t.Fatal("the README does not show the demo's command")
	}
	cmd := exec.CommandContext(t.Context(), "go", strings.Fields(demoCommand)[1:]...)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", demoCommand, err, out)
	}
	for _, want := range []string{"DOUBLED: When two workers received the message at once", "THE EFFECT HAPPENS", "Fix: While a worker has the message"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the demo does not print %q:\n%s", want, out)
		}
	}
}

func TestFoldersAndLinksExist(t *testing.T) {
	var named []string
	for _, cell := range rows(readText(t, "README.md"), "folder") {
		folder, _, _ := strings.Cut(strings.TrimPrefix(cell, "["), "]")
		named = append(named, folder)
		if info, err := os.Stat(filepath.Join(root, folder)); err != nil || !info.IsDir() {
			t.Errorf("the README names the folder %s, which does not exist", folder)
		}
	}
	files, err := filepath.Glob(filepath.Join(root, "*", "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if folder := filepath.Base(filepath.Dir(f)); !slices.Contains(named, folder) {
			t.Errorf("the README does not name the folder %s", folder)
		}
	}
	for _, page := range pages(t) {
		for _, link := range regexp.MustCompile(`\]\(([^) ]+)\)`).FindAllStringSubmatch(readText(t, page), -1) {
			checkLink(t, page, link[1])
		}
	}
}

// checkLink checks a link from one page to a file, or to a heading of a page.
func checkLink(t *testing.T, page, link string) {
	t.Helper()
	name, heading, _ := strings.Cut(link, "#")
	if strings.Contains(name, "://") {
		return
	}
	target := page
	if name != "" {
		target = filepath.Join(filepath.Dir(page), name)
	}
	text, err := os.ReadFile(filepath.Join(root, target))
	if err != nil {
		t.Errorf("%s links to %s: %v", page, link, err)
		return
	}
	var anchors []string
	for _, h := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(string(text), -1) {
		kept := regexp.MustCompile(`[^a-z0-9 -]`).ReplaceAllString(strings.ToLower(h[1]), "")
		anchors = append(anchors, strings.ReplaceAll(kept, " ", "-"))
	}
	if heading != "" && !slices.Contains(anchors, heading) {
		t.Errorf("%s links to %s, but the headings are %q", page, link, anchors)
	}
}

// shop is a store and the effects that it has committed.
type shop struct {
	*memory.Space
	mu      sync.Mutex
	effects []model.Applied
}

// completesByKey accepts a completion from a stale owner, because it ignores the claim.
type completesByKey struct {
	*memory.Handle
	shop *shop
}

func (s completesByKey) CommitEffect(ctx context.Context, consumer, id string, _ model.Record, now time.Time, e model.Effect) error {
	if err := s.Complete(ctx, consumer, id, now); err != nil {
		return err
	}
	s.shop.mu.Lock()
	defer s.shop.mu.Unlock()
	s.shop.effects = append(s.shop.effects, model.Applied{Consumer: consumer, MessageID: id, Effect: e})
	return nil
}

// The plan in scenarios/manual/failures.md must have the printed outcome with such a store.
func TestFailureOfStoreIsReal(t *testing.T) {
	readme := readText(t, "scenarios/manual/failures.md")
	plan, found := betweenWords(readme, "EFFECTONCE_PLAN='", "'")
	if !found {
		t.Fatal("scenarios/manual/failures.md has no plan to run again")
	}
	t.Setenv("EFFECTONCE_PLAN", plan)
	spaces := scenarios.PerNamespace(func() *shop { return &shop{Space: memory.New(memory.Options{})} })
	r, err := scenarios.Explore(t.Context(), scenarios.Harness{
		Name: "shop", Drop: spaces.Drop,
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			space := spaces.Get(env.Namespace)
			return completesByKey{space.Open(), space}, nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			return spaces.Get(namespace).effects, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	if text := r.Explain(); !strings.Contains(readme, text) {
		t.Errorf("scenarios/manual/failures.md has another text than this one:\n%s", text)
	}
}

// rows returns the words in the first column of all tables whose first heading is the given one.
func rows(markdown, heading string) []string {
	var all []string
	for _, table := range strings.Split(markdown, "\n| "+heading+" |")[1:] {
		body, _, _ := strings.Cut(table, "\n\n")
		for _, line := range strings.Split(body, "\n")[2:] {
			first, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), " |")
			all = append(all, strings.Split(strings.ReplaceAll(first, "`", ""), ", ")...)
		}
	}
	return all
}

func wantSame(t *testing.T, what string, got, want []string) {
	t.Helper()
	got, want = slices.Clone(got), slices.Clone(want)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the page has the %s\n%q\nwant\n%q", what, got, want)
	}
}

func betweenWords(text, begin, end string) (string, bool) {
	_, after, found := strings.Cut(text, begin)
	between, _, ends := strings.Cut(after, end)
	return between, found && ends
}

// optionNames lists the functions of package scenarios that return an Option.
func optionNames(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, "scenarios", "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		syntax, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range syntax.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Recv != nil || !f.Name.IsExported() || f.Type.Results == nil || len(f.Type.Results.List) != 1 {
				continue
			}
			if made, ok := f.Type.Results.List[0].Type.(*ast.Ident); ok && made.Name == "Option" {
				names = append(names, f.Name.Name)
			}
		}
	}
	return names
}
