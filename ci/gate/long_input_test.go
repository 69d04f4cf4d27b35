package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLongInputIsNotEchoed(t *testing.T) {
	long := strings.Repeat("ü", 50_000)
	for _, input := range []struct{ policy, report string }{
		{policy: "LONG"},
		{policy: "require LONG"},
		{policy: "promised LONG"},
		{policy: "min-plans LONG"},
		{policy: "allow-waiver NoEarlySteal until LONG: why"},
		{policy: "complete", report: `{"schema": "LONG"}`},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"policy": input.policy, "report.json": input.report} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "LONG", long)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var out strings.Builder
		if got := run([]string{"-policy", filepath.Join(dir, "policy"), dir}, &out, &out); got != unusable || out.Len() > 10_000 {
			t.Errorf("%+v: exit code %d, and %d bytes of output", input, got, out.Len())
		}
	}
}
