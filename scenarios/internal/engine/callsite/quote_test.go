package callsite

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

const quotedFile = `package shop

func release() {
	db.Exec("DELETE FROM claims")
	connect("postgres://shop:hunter2@db/shop")
}

func Do() {
	release()
}

func TestDo() {
	scenarios.Test(Do)
}

func save() {
	db.Exec(
		"UPDATE claims SET done = true",
		key)
	inTransaction(func() {
		save()
	})
}
`

func TestQuote(t *testing.T) {
	module := t.TempDir()
	for name, text := range map[string]string{"go.mod": "module shop\n", "shop.go": quotedFile} {
		if err := os.WriteFile(filepath.Join(module, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(module)
	const deletion = `db.Exec("DELETE FROM claims")`
	for name, c := range map[string]struct {
		stacks                   []Callers
		code, caller, callerCode string
	}{
		"one caller":      {[]Callers{{"shop.go:4", "shop.go:9", "shop.go:13"}}, deletion, "shop.go:9", "release()"},
		"two callers":     {[]Callers{{"shop.go:4", "shop.go:9"}, {"shop.go:4", "shop.go:10"}}, deletion, "", ""},
		"the test's glue": {[]Callers{{"shop.go:9", "shop.go:13"}}, "release()", "", ""},
		"a deferred call": {[]Callers{{"shop.go:4", "shop.go:10"}}, deletion, "shop.go:10", ""},
		"a password":      {[]Callers{{"shop.go:5"}}, `connect("postgres://***@db/shop")`, "", ""},
		"a long call":     {[]Callers{{"shop.go:17", "shop.go:20"}}, `db.Exec( "UPDATE claims SET done = true", key)`, "shop.go:20", "inTransaction(func() {"},
		"a missing file":  {[]Callers{{"gone.go:4"}}, "", "", ""},
	} {
		var sent Requests
		for i, stack := range c.stacks {
			sent.Add(i, Sent{Callers: stack})
		}
		r := checker.Reason{Source: c.stacks[0][0]}
		sent.Quote(&r)
		if r.SourceCode != c.code || r.Caller != c.caller || r.CallerCode != c.callerCode {
			t.Errorf("%s: got %q from %q, which is %q", name, r.SourceCode, r.Caller, r.CallerCode)
		}
	}
}
