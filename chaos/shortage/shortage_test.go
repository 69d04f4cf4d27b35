package shortage_test

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/chaos/shortage"
)

func TestShortageInErrorText(t *testing.T) {
	for text, want := range map[string]string{
		"dial tcp 127.0.0.1:5432: connect: " + syscall.EADDRNOTAVAIL.Error():              "port",
		"listen tcp 127.0.0.1:0: bind: address already in use":                            "port",
		"socket: too many open files":                                                     "file descriptor",
		`ERROR: could not extend file "base/5/16384": No space left on device (SQLSTATE)`: "disk space",
		"dial tcp [::1]:5432: connect: " + syscall.EADDRNOTAVAIL.Error():                  "",
		"listen tcp 127.0.0.1:8080: bind: address already in use":                         "",
		"dial tcp 127.0.0.1:5432: connect: connection refused":                            "",
	} {
		got := ""
		if s := shortage.In(text); s != nil {
			got = s.Resource
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestEarlierShortageDoesNotCount(t *testing.T) {
	before := time.Now()
	shortage.Note(net.ErrClosed)
	if s := shortage.Since(before); s != nil {
		t.Fatalf("a closed listener counts: %s", s)
	}
	shortage.Note(syscall.EMFILE)
	if shortage.Since(before) == nil {
		t.Error("the shortage was not noted")
	}
	if s := shortage.Since(time.Now().Add(time.Nanosecond)); s != nil {
		t.Errorf("a later run sees it: %s", s)
	}
}
