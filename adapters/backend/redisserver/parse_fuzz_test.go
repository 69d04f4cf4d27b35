package redisserver

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
)

var causes = map[string]string{
	"redis://:pw x@db":      "%20",
	"redis://:pw@db/x":      "database number",
	"redis://:pw@db?pool=1": "parameter",
	"http://:pw@db":         "scheme",
}

func TestErrorNamesCause(t *testing.T) {
	for dsn, want := range causes {
		if _, err := parseURL(dsn); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", dsn, err, want)
		}
	}
}

func FuzzErrorHidesPassword(f *testing.F) {
	for dsn := range causes {
		before, after, _ := strings.Cut(dsn, "pw")
		f.Add(before, after)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		if _, err := parseURL(connstring.Trim(before + "hunter2" + after)); err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Error(err)
		}
	})
}
