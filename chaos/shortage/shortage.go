// Package shortage notices that the machine has run out of ports, file descriptors, memory or disk. The code under test then gets
// errors that no plan has caused, so a run cannot blame it.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package shortage

import (
	"errors"
	"net"
	"os"
	"regexp"
	"slices"
	"sync/atomic"
	"time"
)

// Shortage is something that the machine has lacked.
type Shortage struct {
	Resource string // such as "port"
	Remedy   string
	symptom  *regexp.Regexp
}

func (s *Shortage) String() string {
	return "the machine has no free " + s.Resource + " (" + s.Remedy + ")"
}

// known begins with shared memory, because the kernel reports a lack of it as "No space left on device", too.
var known = []*Shortage{
	{
		"shared memory segment or semaphore",
		"each Postgres needs a segment, and macOS has 32: lower -p and -parallel of go test, or raise the limit; ipcs lists those in use",
		regexp.MustCompile(`could not create (shared memory segment|semaphores): (No space left|Cannot allocate memory)`),
	},
	{
		"shared memory",
		"give /dev/shm more room; in a container it has 64 MB",
		regexp.MustCompile(`could not resize shared memory segment .*No space left`),
	},
	{
		"disk space",
		"make room, or point TMPDIR at another disk; a container uses the disk of Docker",
		regexp.MustCompile(`(?i)no space left on device|dis[ck] quota exceeded|\berr(or|no|code):? 28\b|out of disk space`),
	},
	{
		"file descriptor",
		"raise ulimit -n, lower -parallel of go test, or look for connections that are never closed",
		regexp.MustCompile(`(?i)too many open files`),
	},
	{
		"port",
		"a closed connection keeps its port for up to a minute: wait, or lower -p and -parallel of go test",
		// After an IPv6 address, the first error means that IPv6 is off. Port 0 asks for any free one.
		regexp.MustCompile(`\d:\d+: connect: (cannot|can't) assign requested address|127\.0\.0\.1:0: bind: (address already|cannot assign|can't assign)`),
	},
	{
		"memory",
		"lower -p and -parallel of go test",
		regexp.MustCompile(`(?i)cannot allocate memory|no buffer space available`),
	},
}

// In returns the shortage that an error message in a text shows, or nil. It reads text, because errors also come from servers
// and from other processes.
func In(text string) *Shortage {
	for _, s := range known {
		if s.symptom.MatchString(text) {
			return s
		}
	}
	return nil
}

// occurrence is a shortage with the time at which the kit noticed it.
type occurrence struct {
	shortage *Shortage
	at       time.Time
}

// latest is for the whole process, because all of its tests share the machine.
var latest atomic.Pointer[occurrence]

// Note remembers an error of the kit's own dial or accept, if it shows a shortage. The client sees only a closed connection.
func Note(err error) {
	if err == nil {
		return
	}
	if s := In(err.Error()); s != nil {
		latest.Store(&occurrence{s, time.Now()})
	}
}

// OfDisk returns a shortage that keeps this process from writing a file now, or nil.
func OfDisk() *Shortage {
	if err := tryFile(); err != nil {
		return In(err.Error())
	}
	return nil
}

// Since returns a shortage that has kept the kit from making a connection since start, or does so now. It returns nil
// if there is none.
func Since(start time.Time) *Shortage {
	Note(tryConnection())
	if last := latest.Load(); last != nil && !last.at.Before(start) {
		return last.shortage
	}
	return nil
}

func tryConnection() error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	conn, err := net.DialTimeout("tcp", listener.Addr().String(), time.Second)
	if err != nil {
		return err
	}
	return conn.Close()
}

// tryFile writes where private servers keep their data.
func tryFile() error {
	const size = 64 << 10
	file, err := os.CreateTemp("", "effectonce-space-")
	if err != nil {
		return err
	}
	_, err = file.Write(slices.Repeat([]byte{1}, size))
	return errors.Join(err, file.Close(), os.Remove(file.Name()))
}
