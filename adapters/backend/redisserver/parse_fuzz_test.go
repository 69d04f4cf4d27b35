package redisserver

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
)

var invalid = []string{
	"redis://:pw x@db",
	"redis://:pw@db/x",
	"redis://:pw@db?pool=1",
	"http://:pw@db",
}

func TestErrorShowsRightForm(t *testing.T) {
	for _, dsn := range invalid {
		if _, err := parseURL(dsn); err == nil || !strings.Contains(err.Error(), "write redis://:password@") {
			t.Errorf("%s: got %v", dsn, err)
		}
	}
}

func FuzzErrorHidesPassword(f *testing.F) {
	for _, dsn := range invalid {
		before, after, _ := strings.Cut(dsn, "pw")
		f.Add(before, after)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		if _, err := parseURL(connstring.Trim(before + "hunter2" + after)); err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Error(err)
		}
	})
}
