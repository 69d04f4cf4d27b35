package worker

import (
	"strings"
	"testing"
)

func TestPrintedPlaceParses(t *testing.T) {
	for _, p := range []Place{{"eo_1_2", 1, "127.0.0.1:80"}, {"it's; \"one\"\n namespace=", 12, ""}} {
		got, err := parsePlace(p.print())
		if err != nil || *got != p || strings.ContainsAny(p.print(), "\n'") {
			t.Errorf("%s: %v, %v", p.print(), got, err)
		}
	}
}

func TestInvalidPlaceIsRefused(t *testing.T) {
	for _, text := range []string{"", "namespace", `namespace="n" worker=0 addr="a"`, `namespace="n" worker=1 addr="a" more`, `namespace="n" worker=01 addr="a"`} {
		if p, err := parsePlace(text); err == nil {
			t.Errorf("%q parses as %+v", text, p)
		}
	}
}

func TestWorkerProcessKnowsItsStore(t *testing.T) {
	for text, want := range map[string]string{"": "", strings.TrimPrefix(workerVariable("it's"), envWorker+"="): "it's"} {
		t.Setenv(envWorker, text)
		if got, err := storeOfWorker(); got != want || err != nil {
			t.Errorf("%q: %q, %v, want %q", text, got, err, want)
		}
	}
}
