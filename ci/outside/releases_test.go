package outside_test

import (
	"context"
	"errors"
	"flag"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql" // for backend.MariaDB

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/backend/rabbitserver"
	"github.com/effectonce/effectonce/ci/testlevel"
)

var allOfReleases = flag.Bool("all", false, "run all right tests of the releases instead of the sample")

// corrected is the section of ci/UPGRADING.md that lists the results which were wrong.
const corrected = "Corrected results"

// The programs of each release come from git, and must pass on today's kit as they are.
func TestProgramsOfReleases(t *testing.T) {
	testlevel.Long(t, "it compiles and runs the programs of each release")
	t.Parallel()
	for _, p := range programs() {
		t.Run(p.release+"/"+p.name, func(t *testing.T) {
			s, tests := p.checkOut(t)
			if p.sample != nil && !*allOfReleases {
				tests = p.sample
			}
			tests = s.checkExceptions(p, slices.Clone(tests))
			s.env = append(s.env, "EFFECTONCE_OUT="+filepath.Join(s.dir, "runs"), "GITHUB_STEP_SUMMARY=summary.md")
			passed := s.runTests(tests, func(t *testing.T, _ string, r result) {
				if r.action != "pass" {
					t.Errorf("%s, but it passed in its release:\n%s", r.action, r.output)
				}
			})
			if !passed {
				return // the gate would miss their reports
			}
			for _, command := range p.commandsOf(t) {
				s.mustBuild(command)
			}
		})
	}
}

func TestExceptionsAreOnUpgradePage(t *testing.T) {
	page := readFile(t, "../UPGRADING.md")
	for _, e := range exceptions() {
		_, section, _ := strings.Cut(page, "\n## "+e.section+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		if e.row == "" || !strings.Contains(section, "| "+e.row) {
			t.Errorf("%s of %s: the section %q has no row %q", e.test, e.release, e.section, e.row)
		}
		if e.now == "" || e.section != corrected && e.edit == (edit{}) {
			t.Errorf("%s of %s needs its new result, and a corrected result or an edit", e.test, e.release)
		}
		if !slices.ContainsFunc(programs(), e.isOf) {
			t.Errorf("%s of %s: there is no program %q", e.test, e.release, e.program)
		}
	}
}

func TestEachListingOfReleasesRuns(t *testing.T) {
	testlevel.CI(t, "it checks out each release")
	releases := map[string][]string{}
	for _, p := range programs() {
		releases[p.release] = append(releases[p.release], p.listings)
	}
	// One program is enough for a listing that has the same text in several releases.
	names, hasProgram := map[string]string{}, map[string]bool{}
	for release, packages := range releases {
		for name, text := range listingsIn(t, treeOf(t, release)) {
			names[text] = name + " of " + release
			if slices.Contains(packages, packageOf(text)) {
				hasProgram[text] = true
			}
		}
	}
	for text, name := range names {
		if !hasProgram[text] {
			t.Errorf("no program has the listing %s", name)
		}
	}
}

func (e exception) isOf(p program) bool { return e.release == p.release && e.program == p.name }

// checkExceptions checks their new results and makes their edits. It returns the tests that must pass afterwards.
func (s *userModule) checkExceptions(p program, tests []string) []string {
	all := map[string]exception{}
	for _, e := range exceptions() {
		if e.isOf(p) {
			all[e.test] = e
		}
	}
	s.runTests(slices.Sorted(maps.Keys(all)), func(t *testing.T, name string, r result) {
		if r.action != "fail" || !regexp.MustCompile(all[name].now).MatchString(r.output) {
			t.Errorf("%s, but this exception must fail with %q:\n%s", r.action, all[name].now, r.output)
		}
	})
	for _, e := range all {
		tests = slices.DeleteFunc(tests, func(test string) bool { return test == e.test })
		if e.edit != (edit{}) {
			s.edit(e.file, e.before, e.after)
			tests = append(tests, e.test)
		}
	}
	return tests
}

// runTests runs tests of the module, and lets check judge each result in a subtest. A skip counts as a result, unless this
// machine lacks the server. runTests reports whether all tests ran and were as expected.
func (s *userModule) runTests(names []string, check func(t *testing.T, name string, r result)) (complete bool) {
	if len(names) == 0 {
		return true
	}
	out, err := s.run("go test -count=1 -json -parallel=8 -run '^(" + strings.Join(names, "|") + ")$' .")
	results, failed := resultsOf(out), false
	complete = true
	for _, name := range names {
		r := results[name]
		failed = failed || r.action == "fail"
		s.t.Run(name, func(t *testing.T) {
			defer func() { complete = complete && !t.Failed() && !t.Skipped() }()
			switch {
			case r.action == "":
				t.Fatalf("the test did not end:\n%s", out)
			case r.action == "skip" && namesAbsentServer(t, r.output):
				t.Skip(r.output)
			}
			check(t, name, r)
		})
	}
	if err != nil && !failed {
		s.t.Fatalf("%v\n%s", err, out)
	}
	return complete
}

// namesAbsentServer reports whether the text of a skip names a server that cannot be had here.
func namesAbsentServer(t *testing.T, skip string) bool {
	options, err := backend.FromEnv()
	if err != nil {
		t.Fatal(err)
	}
	options.Require = nil
	for name, open := range map[string]func(context.Context, backend.Options) (*backend.Server, error){
		"postgres": backend.Postgres, "redis": backend.RealRedis, "mariadb": backend.MariaDB, "rabbitmq": rabbitserver.Open,
	} {
		if !strings.Contains(skip, name) {
			continue
		}
		server, err := open(t.Context(), options)
		if errors.Is(err, backend.ErrAbsent) {
			return true
		}
		if err == nil {
			err = server.Close()
		}
		if err != nil {
			t.Error(err)
		}
	}
	return false
}
