package server

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/effectonce/effectonce/chaos/shortage"
)

// explainShortage looks at the error of a start. If it shows that the machine has run out of a resource, that cause is
// put in front of it. An [Absent] stays as it is.
func explainShortage(err error) error {
	if err == nil || errors.Is(err, ErrAbsent) {
		return err
	}
	if cause := shortage.In(err.Error()); cause != nil {
		return fmt.Errorf("backend: %s\n%w", cause, err)
	}
	return err
}

// checkFileDescriptors fails if this process cannot open a file. Without this check, the search for a server, its user
// or Docker would find nothing, and the test would be skipped with the advice to install the server.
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
