package ci_test

import (
	"regexp"
	"strings"
	"testing"
)

// A reader copies a listing. Without MustRun, its test prints ok on a machine that lacks the server.
func TestListingsWithServerCallMustRun(t *testing.T) {
	listings := map[string][]string{}
	for _, page := range pages(t) {
		if page == "scenarios/found/README.md" {
			continue // it quotes the kit's own tests, which must pass without servers
		}
		for _, block := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readText(t, page), -1) {
			listings[page] = append(listings[page], block[1])
		}
	}
	for _, file := range sources(t) {
		listings[file.name] = listingsOfGoFile(t, file)
	}
	withServer := 0
	for name, all := range listings {
		for _, test := range testsWithServer(all) {
			withServer++
			if !strings.Contains(test, "scenarios.MustRun(t)") {
				t.Errorf("%s: this listing needs a server; begin it with scenarios.MustRun(t):\n%s", name, test)
			}
		}
	}
	if withServer < 20 {
		t.Errorf("only %d listings need a server; the search is broken", withServer)
	}
}

// listingsOfGoFile returns the comments with code, the Examples, and the whole of a file that users copy.
func listingsOfGoFile(t *testing.T, file source) (listings []string) {
	for _, comment := range file.syntax.Comments {
		code := regexp.MustCompile(`(?m)^\t.*$`).FindAllString(comment.Text(), -1)
		listings = append(listings, strings.ReplaceAll("\n"+strings.Join(code, "\n"), "\n\t", "\n"))
	}
	if !file.test {
		return listings
	}
	text := readText(t, file.name)
	if strings.HasPrefix(file.name, "adapters/template/") || strings.HasSuffix(file.name, "test/example_test.go") {
		return append(listings, text)
	}
	return append(listings, regexp.MustCompile(`(?ms)^func Example.*?^}$`).FindAllString(text, -1)...)
}

// testsWithServer returns each function that asks for a server and runs a test. A fragment that only shows a call is no test.
func testsWithServer(listings []string) (tests []string) {
	asksForServer := regexp.MustCompile(`\b(pg|redis|mariadb|rabbit)test\.[A-Z]\w*[\[(]|\.Need\(t\)`)
	runsTest := regexp.MustCompile(`^Test\w*\(|scenarios\.(Test|SelfCheck)\(`)
	for _, listing := range listings {
		for function := range strings.SplitSeq("\n"+listing, "\nfunc ") {
			if asksForServer.MatchString(function) && runsTest.MatchString(function) {
				tests = append(tests, function)
			}
		}
	}
	return tests
}
