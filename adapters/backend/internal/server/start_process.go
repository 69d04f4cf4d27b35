package server

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	pollEvery    = 5 * time.Millisecond
	portAttempts = 5
)

// ErrPortTaken means that the server found its port in use.
var ErrPortTaken = errors.New("another process took the chosen port")

var errNoAttempt = errors.New("no attempt yet")

// Process is a private server: its folder, its cleanup process and, while it runs, the server process itself.
type Process struct {
	Dir  string      // holds the log, and the data if the server keeps any; closed to other users
	Cred *credential // the server's user; nil: this program's
	// Password protects the server from other users of this machine, who can reach its port, too. A Postgres superuser can
	// run programs (COPY ... FROM PROGRAM), and a Redis client can write files (CONFIG SET dir). It must never be an
	// argument of a process, because everybody can read those.
	Password string

	Argv       func(port int) []string
	StopSignal syscall.Signal // makes the first process shut the server down cleanly
	// Ready makes one attempt to talk to the server. nil means that this very server answers: another one may have
	// taken the port.
	Ready func(ctx context.Context, port, pid int) error
	Port  int // set by the start
	// Version is set by Ready.
	Version string

	name    string
	cleanup *cleanupProcess
	mu      sync.Mutex // held for the whole of each start, kill, pause, resume and close
	cmd     *exec.Cmd
	exited  chan struct{} // closed when cmd has been reaped
	closed  bool
}

// NewProcess creates the server's private folder. The cleanup process starts first, so that a crash in between leaves
// nothing behind.
func NewProcess(name string, users ...string) (*Process, error) {
	cred, err := unprivilegedUser(users)
	if err != nil {
		return nil, err
	}
	parent, err := filepath.Abs(os.TempDir()) // the server and its cleanup have other working directories
	if err != nil {
		return nil, err
	}
	if cred != nil {
		parent = AccessibleFolder(parent, "/tmp", "/var/tmp")
	}
	p := &Process{name: name, Cred: cred, Password: rand.Text(), Dir: filepath.Join(parent, "effectonce-"+name+"-"+rand.Text())}
	if p.cleanup, err = startCleanupProcess(p.Dir, cred); err != nil {
		return nil, err
	}
	if err := os.Mkdir(p.Dir, 0o700); err != nil {
		return nil, errors.Join(err, p.closeLocked())
	}
	if cred != nil {
		if err := os.Chown(p.Dir, int(cred.Uid), int(cred.Gid)); err != nil {
			return nil, errors.Join(err, p.closeLocked())
		}
	}
	return p, nil
}

// unprivilegedUser returns the first of these users that exists, or nobody. It returns nil unless this program runs as
// root. Postgres refuses to run as root, and the other servers do not need it.
func unprivilegedUser(names []string) (*credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	for _, name := range append(slices.Clone(names), "nobody") {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, errUID := strconv.ParseUint(u.Uid, 10, 32)
		gid, errGID := strconv.ParseUint(u.Gid, 10, 32)
		if err := errors.Join(errUID, errGID); err != nil {
			return nil, fmt.Errorf("user %s: %w", name, err)
		}
		return &credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
	}
	return nil, fmt.Errorf("running as root, but the server needs another user, and none of these exists: %v, nobody", names)
}

// AccessibleFolder returns the first folder that every user may enter, parents included. If there is none it returns the
// first folder.
func AccessibleFolder(dirs ...string) string {
	for _, dir := range dirs {
		ok := true
		for d := filepath.Clean(dir); ok; d = filepath.Dir(d) {
			info, err := os.Stat(d)
			ok = err == nil && info.Mode().Perm()&0o001 != 0
			if d == filepath.Dir(d) {
				break
			}
		}
		if ok {
			return dir
		}
	}
	return dirs[0]
}

// command prepares a child process that writes to a new log. The child gets a session of its own, so that Ctrl-C reaches
// only this program, which stops its servers itself. It does not inherit the PG* variables.
func (p *Process) command(ctx context.Context, argv []string) (*exec.Cmd, error) {
	log, err := os.OpenFile(p.Log(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = p.Dir
	cmd.Env = []string{"PATH=" + filepath.Dir(argv[0]) + ":/usr/bin:/bin", "LC_ALL=C", "TZ=UTC", "HOME=" + p.Dir}
	if libs := os.Getenv("LD_LIBRARY_PATH"); libs != "" {
		cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+libs)
	}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = sessionOf(p.Cred)
	return cmd, nil
}

// WriteSecret writes a file that only the server's user can read, and returns its path.
func (p *Process) WriteSecret(name, text string) (string, error) {
	path := filepath.Join(p.Dir, name)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return "", err
	}
	_, err = f.WriteString(text)
	if p.Cred != nil {
		err = errors.Join(err, f.Chown(int(p.Cred.Uid), int(p.Cred.Gid)))
	}
	return path, errors.Join(err, f.Close())
}

// Log returns the path of the server's log.
func (p *Process) Log() string { return filepath.Join(p.Dir, "log") }

// Run runs a command and waits for its end.
func (p *Process) Run(ctx context.Context, argv ...string) error {
	cmd, err := p.command(ctx, argv)
	if err != nil {
		return err
	}
	defer cmd.Stdout.(io.Closer).Close()
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w%s", filepath.Base(argv[0]), errors.Join(err, ctx.Err()), p.logTail())
	}
	return nil
}

// StartOnFreePort starts the server on a free port. If another process takes the port first, it tries another port.
func (p *Process) StartOnFreePort(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var err error
	for range portAttempts {
		port, portErr := FreePort()
		if portErr != nil {
			return portErr
		}
		if err = p.start(ctx, port); !errors.Is(err, ErrPortTaken) {
			return err
		}
	}
	return fmt.Errorf("%d ports tried: %w", portAttempts, err)
}

// start starts the server and waits until it answers. The caller holds mu.
func (p *Process) start(ctx context.Context, port int) error {
	cmd, err := p.command(context.WithoutCancel(ctx), p.Argv(port)) // the server outlives the timeout of its start
	if err != nil {
		return err
	}
	defer cmd.Stdout.(io.Closer).Close()
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	p.cmd, p.exited, p.Port = cmd, exited, port
	go untilClosed(func() {
		defer close(exited)
		_ = cmd.Wait() // the log says how it ended
	})

	poll := time.Tick(pollEvery)
	last := errNoAttempt
	for {
		select {
		case <-exited:
			err := fmt.Errorf("%s ended at once (%v)%s", filepath.Base(cmd.Path), cmd.ProcessState, p.logTail())
			if bytes.Contains([]byte(err.Error()), []byte("ddress already in use")) {
				err = fmt.Errorf("%w: %w", ErrPortTaken, err)
			}
			return err
		case <-ctx.Done():
			return fmt.Errorf("%s does not answer: %w (last attempt: %w)%s", filepath.Base(cmd.Path), ctx.Err(), last, p.logTail())
		case <-poll:
			attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
			err := p.Ready(attempt, port, cmd.Process.Pid)
			cancel()
			if err == nil {
				return nil
			}
			if !errors.Is(err, context.DeadlineExceeded) || last == errNoAttempt { // the end of the time would hide the cause
				last = err
			}
		}
	}
}

// logTail formats the end of the log as the end of an error message.
func (p *Process) logTail() string {
	const most = 2048
	log, err := os.ReadFile(p.Log())
	if err != nil || len(bytes.TrimSpace(log)) == 0 {
		if err := os.WriteFile(p.Log(), []byte("\n"), 0o600); err != nil { // a full disk
			return "; its log cannot be written: " + err.Error()
		}
		return "; its log is empty"
	}
	return "; the end of its log:\n" + string(bytes.TrimSpace(log[max(0, len(log)-most):]))
}

// Close stops the server and removes its folder. The cleanup process does the work. If that was killed, Close does the
// rest itself.
func (p *Process) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closeLocked()
}

// closeLocked is Close for a caller that holds mu, or that has not shared p yet.
func (p *Process) closeLocked() error {
	if p.closed {
		return nil
	}
	p.closed = true
	cleanupErr := p.cleanup.finish()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	err := errors.Join(cleanupErr, p.killAll(ctx), os.RemoveAll(p.Dir))
	if err != nil {
		return fmt.Errorf("backend: %s: close: %w", p.name, err)
	}
	return nil
}

// Loopback returns the address of a port on this machine.
func Loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// Server returns the Server for a started process. exhaust uses up its connections.
func (p *Process) Server(url, description string, exhaust ExhaustFunc) *Server {
	return &Server{
		Name: p.name, Kind: KindProcess, Addr: Loopback(p.Port), Description: description, Version: p.Version,
		Kill: p.Kill, Restart: p.Restart, Pause: p.Pause, Resume: p.Resume, Stop: p.Stop,
		Starve: starve(p.name, exhaust),
		dsn:    url, private: p, close: p.Close,
	}
}

// OwnSession starts a child in a session of its own. Ctrl-C then reaches only this program, which stops its servers
// itself.
func OwnSession() *syscall.SysProcAttr { return sessionOf(nil) }
