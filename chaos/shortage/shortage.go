// Package shortage notices that the machine has run out of ports, file descriptors, memory or disk. The code under test then gets
// errors that no plan has caused, so a run cannot blame it.
//
// This package is for the kit itself, and may change.
package shortage

import (
	"errors"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Shortage is something that the machine has lacked.
type Shortage struct {
	Resource string // such as "free ports"
	Remedy   string
	Evidence string // the error that shows it
}

func (s *Shortage) String() string {
	return "the machine has run out of " + s.Resource + " (" + s.Evidence + "). " + s.Remedy
}

// In returns the shortage that an error message in a text shows, or nil. It reads text, because errors also come from servers
// and from other processes.
func In(text string) *Shortage {
	const (
		forPorts  = "A closed connection keeps its port for up to a minute, so wait, run fewer tests at once, or widen the range of ports"
		forFiles  = "Raise `ulimit -n`, run fewer tests at once, or look for connections that are never closed"
		forSpace  = "Free some space; in a container, also give /dev/shm more"
		forMemory = "Run fewer tests at once"

		anyPort = `127\.0\.0\.1:0: bind: `
	)
	text = strings.ToLower(text)
	for _, known := range []struct {
		resource, remedy string
		before           string // a pattern
		errno            syscall.Errno
	}{
		{"free ports", forPorts, `\d:\d+: connect: `, syscall.EADDRNOTAVAIL}, // after an IPv6 address, it means that IPv6 is off
		{"free ports", forPorts, anyPort, syscall.EADDRNOTAVAIL},
		{"free ports", forPorts, anyPort, syscall.EADDRINUSE},
		{"file descriptors", forFiles, "", syscall.EMFILE}, // ENFILE has these words, too
		{"disk or shared memory", forSpace, "", syscall.ENOSPC},
		{"disk", forSpace, "", syscall.EDQUOT},
		{"memory", forMemory, "", syscall.ENOBUFS},
		{"memory", forMemory, "", syscall.ENOMEM},
	} {
		message := known.errno.Error()
		if strings.Contains(text, message) && regexp.MustCompile(known.before+message).MatchString(text) {
			return &Shortage{known.resource, known.remedy, message}
		}
	}
	return nil
}

type noted struct {
	shortage *Shortage
	at       time.Time
}

// latest is for the whole process, because all of its tests share the machine.
var latest atomic.Pointer[noted]

// Note remembers an error of the kit's own dial or accept, if it shows a shortage. The client sees only a closed connection.
func Note(err error) {
	if err == nil {
		return
	}
	if s := In(err.Error()); s != nil {
		latest.Store(&noted{s, time.Now()})
	}
}

// Since returns a shortage that was noted since then, or that the machine has now. It returns nil if there is none.
func Since(start time.Time) *Shortage {
	Note(tryConnection())
	Note(tryFile())
	if n := latest.Load(); n != nil && !n.at.Before(start) {
		return n.shortage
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
