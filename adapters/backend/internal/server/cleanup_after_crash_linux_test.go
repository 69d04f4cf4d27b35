package server

import (
	"runtime"
	"testing"
	"weak"
)

// A collected pipe is closed, and that ends the server.
func TestServerOutlivesGarbageCollection(t *testing.T) {
	p, err := NewProcess("forgotten")
	if err != nil {
		t.Fatal(err)
	}
	pipe, done := weak.Make(p.cleanup.pipe), p.cleanup.done
	runtime.Gosched()
	runtime.GC()
	runtime.GC()
	if err := pipe.Value().Close(); err != nil {
		t.Error("the pipe was collected:", err)
	}
	<-done
}
