package server

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/effectonce/effectonce/chaos/shortage"
)

// shortageFirst puts a shortage of the machine before the error of a start. An [Absent] stays as it is.
func shortageFirst(err error) error {
	if err == nil || errors.Is(err, ErrAbsent) {
		return err
	}
	if cause := shortage.In(err.Error()); cause != nil {
		return fmt.Errorf("backend: %s\n%w", cause, err)
	}
	return err
}

// checkFileDescriptors fails if this process cannot open a file. The search for a server, its user or Docker would then find
// nothing, and the test would be skipped with the advice to install it.
func checkFileDescriptors() error {
	file, err := os.Open(os.DevNull)
	if err == nil {
		return file.Close()
	}
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		return err
	}
	return nil
}
