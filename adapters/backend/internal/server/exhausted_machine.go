package server

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"syscall"
)

// shortage is a resource without which no server starts.
type shortage struct {
	// symptom matches the text of an error, because a server reports the cause only in its log.
	symptom          *regexp.Regexp
	resource, remedy string
}

// shortages begins with shared memory, because the kernel reports a lack of it as "No space left on device", too.
func shortages() []shortage {
	return []shortage{
		{
			regexp.MustCompile(`could not create (shared memory segment|semaphores): (No space left|Cannot allocate memory)`),
			"free shared memory segment or semaphore",
			"each Postgres needs a segment, and macOS has 32: lower -p and -parallel of go test, or raise the limit; ipcs lists those in use",
		},
		{
			regexp.MustCompile(`(?i)no space left on device|dis[ck] quota exceeded|\berr(or|no|code):? 28\b|out of disk space`),
			"free disk space",
			"make room, or point TMPDIR at another disk; a container uses the disk of Docker",
		},
		{
			regexp.MustCompile(`(?i)too many open files`),
			"free file descriptor",
			"raise ulimit -n, or lower -parallel of go test",
		},
		{
			regexp.MustCompile(`connect: (cannot|can't) assign requested address|127\.0\.0\.1:0: bind: `),
			"free port",
			"a closed connection keeps its port for up to a minute: wait, or lower -p and -parallel of go test",
		},
	}
}

// shortageIn returns the cause and its remedy if the error shows that the machine has run out of something, else "".
func shortageIn(err error) string {
	for _, s := range shortages() {
		if s.symptom.MatchString(err.Error()) {
			return fmt.Sprintf("the machine has no %s (%s)", s.resource, s.remedy)
		}
	}
	return ""
}

// shortageFirst puts a shortage of the machine before the error of a start. An [Absent] stays as it is.
func shortageFirst(err error) error {
	if err == nil || errors.Is(err, ErrAbsent) {
		return err
	}
	if cause := shortageIn(err); cause != "" {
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
