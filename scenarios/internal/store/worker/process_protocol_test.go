package worker

import (
	"strings"
	"testing"
)

func TestWorkerProcessKnowsItsStore(t *testing.T) {
	for text, want := range map[string]string{"": "", strings.TrimPrefix(workerVariable("it's"), envWorker+"="): "it's"} {
		t.Setenv(envWorker, text)
		if got, err := storeOfWorker(); got != want || err != nil {
			t.Errorf("%q: %q, %v, want %q", text, got, err, want)
		}
	}
}
