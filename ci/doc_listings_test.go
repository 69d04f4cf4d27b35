package ci_test

import (
	"go/doc/comment"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// go doc shows no Examples, so the comments repeat their code. Each listing must be part of a file that go test compiles.
func TestDocListingsCompile(t *testing.T) {
	for _, c := range []struct{ documented, compiled string }{
		{"scenarios/doc.go", "scenarios/example_postgres_test.go"},
		{"scenarios/test.go", "scenarios/example_postgres_test.go"},
		{"scenarios/test.go", "scenarios/pgtest/example_test.go"}, // only this copy runs
		{"scenarios/store_functions.go", "scenarios/doc_listings_test.go"},
		{"scenarios/pgtest/handler.go", "scenarios/pgtest/example_test.go"},
		{"scenarios/redistest/handler.go", "scenarios/redistest/example_test.go"},
	} {
		listings := docListings(t, c.documented)
		if len(listings) == 0 {
			t.Errorf("%s has no listing", c.documented)
		}
		code := oneLine(readText(t, c.compiled))
		for _, listing := range listings {
			if !patternOfListing(listing).MatchString(code) {
				t.Errorf("%s has a listing that %s lacks:\n%s", c.documented, c.compiled, listing)
			}
		}
	}
}

// docListings returns the code blocks in the comments of a file. A block of one line is a command or a fragment, and is left out.
func docListings(t *testing.T, name string) (listings []string) {
	t.Helper()
	files := sources(t)
	i := slices.IndexFunc(files, func(file source) bool { return file.name == name })
	if i < 0 {
		t.Fatalf("%s does not exist", name)
	}
	var parser comment.Parser
	for _, group := range files[i].syntax.Comments {
		for _, block := range parser.Parse(group.Text()).Content {
			code, isCode := block.(*comment.Code)
			if isCode && strings.Count(code.Text, "\n") > 1 {
				listings = append(listings, code.Text)
			}
		}
	}
	return listings
}

// patternOfListing leaves out the first line of a test function, because an Example has another one. An ellipsis matches any code.
func patternOfListing(listing string) *regexp.Regexp {
	if strings.HasPrefix(listing, "func Test") {
		_, listing, _ = strings.Cut(listing, "\n")
	}
	literal := regexp.QuoteMeta(oneLine(listing))
	return regexp.MustCompile(strings.ReplaceAll(literal, "…", ".*"))
}

func oneLine(code string) string { return strings.Join(strings.Fields(code), " ") }
