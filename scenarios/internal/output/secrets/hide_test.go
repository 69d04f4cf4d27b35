package secrets_test

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/output/secrets"
)

func TestNoPartOfPasswordIsShown(t *testing.T) {
	for _, text := range []string{
		"cannot parse `postgres://me:hunt@er@host/db`: no",
		"cannot parse `postgres://me:hunt/er?x=er@host/db`: no",
		"cannot parse `postgres://me:hunt er@host/db`: no",
		"cannot parse `postgres://host/db?user=me&password=hunt&er`: no",
		"redis://:hunter@host:1",
		"failed to connect to `user=me database=er@host/db`: lookup er@host: no such host",
		"host=h password=hunt er dbname=d",
		"host=h password = 'hunt er' dbname=d",
		"PGPASSWORD=hunter psql",
		"https://h/?pass=hunt%20er",
		`me:hunt@er@tcp(127.0.0.1:3306)/db: refused`,
		"Server=h;Pwd=hunter;Database=d",
	} {
		got := secrets.Hide(text)
		if strings.Contains(got, "hunt") || strings.Contains(strings.ReplaceAll(strings.ReplaceAll(got, "user", ""), "Server", ""), "er") {
			t.Errorf("%s\nbecomes %s", text, got)
		}
		if again := secrets.Hide(got); again != got {
			t.Errorf("%s\nbecomes %s", got, again)
		}
	}
	for _, text := range []string{"", "password authentication failed for user \"x\"", "the claim of a@b is stale", "connection refused\nby 127.0.0.1:5432"} {
		if got := secrets.Hide(text); got != text {
			t.Errorf("%q becomes %q, but it has no password", text, got)
		}
	}
	err := secrets.Mask(&fs.PathError{Op: "password=hunter", Err: fs.ErrExist})
	if !errors.Is(err, fs.ErrExist) || strings.Contains(err.Error(), "hunter") {
		t.Errorf("error %v", err)
	}
}
