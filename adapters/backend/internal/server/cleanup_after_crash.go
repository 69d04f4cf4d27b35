package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"
)

// The cleanup process stops a private server and removes its folder, however the test program ends. Deferred calls are not
// enough: os.Exit, a signal, a panic in another goroutine, the timeout of go test and kill -9 all skip them.
//
// How it notices the end: it reads from a pipe. Only the test program holds the write end, and the kernel closes that with
// the program. End of file therefore means: clean up. Server.Close uses the same way, so every test run exercises it.
//
// Why it is a shell script, and not this binary started again: a user's test binary has a main of its own, which may do
// anything before this package runs.
//
// How it finds the server's processes: by their working directory. The folder is private and has a random name, so every
// process that works in it belongs to the server. The alternatives fail:
//   - A process group: each Postgres backend has a session of its own.
//   - The chain of parents: it breaks if the postmaster dies first. A subreaper would repair it, but would make the
//     orphans children of a program that does not expect them.
//
// Zombies have no working directory. They are ignored.
//
// Why there are two processes: the kernel shows a process's working directory only to the same user and group, or with
// CAP_SYS_PTRACE. Root in a container lacks that capability. It would see none of the server's processes and believe that
// the server is gone. (An undumpable process is hidden from its own user, too, but none of these is undumpable.) So:
//  1. The first process runs as the server's user and ends the server. Then it writes "ended" to the second one.
//  2. The second process runs as this program's user and removes the folder, because the server's user may lack the
//     permission to write to the parent folder.
//
// If the first process is killed early, the folder stays, because Close needs it to find the rest of the server.

// envWithoutProc makes Linux take the way of macOS, so that a test can run it.
const envWithoutProc = "TEST_EFFECTONCE_WITHOUT_PROC"

// hasProc reports whether /proc describes the processes. Otherwise lsof, ps and ipcs do.
func hasProc() bool { return runtime.GOOS == "linux" && os.Getenv(envWithoutProc) == "" }

// findProcessesScript finds the server's processes. If somebody has removed the folder, the system still shows its random name as
// their working directory. Any other name could match a stranger's process, so the script refuses it.
const findProcessesScript = `
dir=$1 data=$1/data proc=$2
has_random_name() {
	printf '%s\n' "${dir##*/}" | grep -q -E '^effectonce-[a-z]+-[A-Z2-7]{26,}$'
}
list_working_directories() {
	if $proc; then
		ls -ld /proc/[0-9]*/cwd | sed -n 's,^[^/]*/proc/\([0-9]*\)/cwd -> ,\1 ,p'
	else
		lsof -n -P -d cwd -F pn | awk '/^p/ { pid = substr($0, 2) } /^n/ { print pid, substr($0, 2) }'
	fi
}
find_in() {
	pids=
	if [ ! -d "$dir" ]; then
		has_random_name || return 1
		listed=$(list_working_directories)
		for folder do
			name=/${dir##*/}${folder#"$dir"}
			for p in $(printf '%s\n' "$listed" | grep -E "$name( [(]deleted[)])?\$" | cut -d ' ' -f 1); do pids="$pids $p"; done
		done
	elif $proc; then
		for p in /proc/[0-9]*; do
			for folder do
				if [ "$p/cwd" -ef "$folder" ]; then pids="$pids ${p#/proc/}"; fi
			done
		done
	else
		for folder do
			if [ -d "$folder" ]; then
				for p in $(lsof -t -n -P -a -d cwd -f -- "$folder"); do pids="$pids $p"; done
			fi
		done
	fi
	[ -n "$pids" ]
}
find_processes() { find_in "$dir" "$data"; }
`

// endServerScript is the first cleanup process.
//
// It first asks Postgres to stop at once (SIGQUIT), because only Postgres itself removes its System V shared memory
// segment. Each kill leaks one, and the machine has room for 4,096. The children of an interrupted initdb are left alone at
// first for the same reason: they end by themselves. If the folder is gone, no file names the postmaster, so each process gets
// the request. After two seconds every process that is left is killed.
//
// Then the script removes a leaked segment by key and id, if the machine has ipcrm. A Server.Kill may have leaked it, too.
//
// The search for processes has to come back empty twice, because a process may fork and end during the first one.
const endServerScript = findProcessesScript + `
trap '' HUP INT QUIT TERM PIPE
while read -r _; do :; done

pause() { sleep 0.02 2>/dev/null || sleep 1; }

read_pid_file() {
	[ -r "$data/postmaster.pid" ] || return 0
	n=0
	while read -r line; do
		n=$((n + 1))
		if [ $n = 1 ]; then postmaster=$line; fi
		if [ $n = 7 ]; then key=${line%% *} id=${line##* }; fi
	done < "$data/postmaster.pid"
}

postmaster= key= id=
read_pid_file
if find_in "$dir"; then kill -KILL $pids; fi
if find_processes; then
	for pid in $pids; do
		if [ "$pid" = "$postmaster" ] || [ ! -d "$dir" ]; then kill -QUIT "$pid"; fi
	done
	kill -CONT $pids
	if $proc; then n=0; else n=90; fi # lsof is slow
	while [ $n -lt 100 ] && find_processes; do n=$((n + 1)); pause; done
fi
n=0 empty=0
while [ $n -lt 500 ] && [ $empty -lt 2 ]; do
	n=$((n + 1))
	if find_processes; then empty=0; kill -KILL $pids; pause; else empty=$((empty + 1)); fi
done
read_pid_file # a child of initdb may have made its segment between the search and the kill
if [ -n "$id" ] && ! $proc; then
	if ipcs -m | grep -w "$id" | grep -qi "$(printf 0x%08x "$key")"; then ipcrm -m "$id" >&2; fi
elif [ -n "$id" ] && [ -r "$data/postmaster.pid" ]; then
	while read -r k i _ _ _ _ attached _; do
		if [ "$k" = "$key" ] && [ "$i" = "$id" ] && [ "$attached" = 0 ]; then ipcrm -m "$id" >&2; fi
	done < /proc/sysvipc/shm
fi
echo ended
`

// removeFolderScript is the second cleanup process.
const removeFolderScript = `
trap '' HUP INT QUIT TERM PIPE
dir=$1
read -r word
if [ "$word" != ended ]; then exit 1; fi
n=0
while [ $n -lt 50 ] && [ -e "$dir" ]; do n=$((n + 1)); rm -rf "$dir" || sleep 0.02 2>/dev/null || sleep 1; done
`

// cleanupTimeout is longer than the scripts ever take: two seconds for SIGQUIT, the kills, and removing the folder.
const cleanupTimeout = 20 * time.Second

// cleanupProcess is the pair of processes that cleans up after one server.
type cleanupProcess struct {
	pipe *os.File // the write end; close-on-exec, so that no child inherits it
	pids [2]int   // of the process that ends the server, and of the one that removes its folder
	done chan struct{}
}

// shellCommand prepares a shell script that gets the folder as $1 and runs as cred; nil: as this program's user.
func shellCommand(ctx context.Context, cred *credential, text, dir string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", text, "effectonce-cleanup", dir, strconv.FormatBool(hasProc()))
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=/usr/bin:/bin:/usr/sbin:/sbin:/usr/local/sbin", "LC_ALL=C"}
	// In a session of its own the cleanup process survives Ctrl-C and a closed terminal.
	cmd.SysProcAttr = sessionOf(cred)
	return cmd
}

// startCleanupProcess starts the cleanup for a folder and for a server that will run as cred. Call it before the folder
// exists, so that a crash at any moment leaves nothing behind.
func startCleanupProcess(dir string, cred *credential) (*cleanupProcess, error) {
	if !hasProc() && shellCommand(context.Background(), nil, "command -v lsof", dir).Run() != nil {
		return nil, errors.New("cleanup process: install lsof, which finds the server's processes")
	}
	programEnded, held, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	defer programEnded.Close()
	serverEnded, word, err := os.Pipe()
	if err != nil {
		held.Close()
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	defer word.Close()
	defer serverEnded.Close()
	ctx := context.Background() // the cleanup has to outlive every context
	end, remove := shellCommand(ctx, cred, endServerScript, dir), shellCommand(ctx, nil, removeFolderScript, dir)
	end.Stdin, end.Stdout, remove.Stdin = programEnded, word, serverEnded
	if err := remove.Start(); err != nil {
		held.Close()
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	if err := end.Start(); err != nil {
		held.Close()
		word.Close()
		_ = remove.Wait() // it ends, because nothing will be written to its input
		return nil, fmt.Errorf("cleanup process: %w", err)
	}
	w := &cleanupProcess{pipe: held, pids: [2]int{end.Process.Pid, remove.Process.Pid}, done: make(chan struct{})}
	go untilClosed(func() {
		defer close(w.done)
		_ = end.Wait() // the exit status is ignored: Close checks the processes and the folder itself
		_ = remove.Wait()
		runtime.KeepAlive(held) // the garbage collector would close it, and so end a server whose caller kept only the DSN
	})
	return w, nil
}

// CleanupProcesses returns the ids of the process that ends the server, and of the one that removes its folder.
func (p *Process) CleanupProcesses() []int { return p.cleanup.pids[:] }

// finish starts the cleanup and waits until it is done.
func (w *cleanupProcess) finish() error {
	if err := w.pipe.Close(); err != nil {
		return fmt.Errorf("cleanup process: %w", err)
	}
	select {
	case <-w.done:
		return nil
	case <-time.After(cleanupTimeout):
		return errors.New("cleanup process: still running after " + cleanupTimeout.String())
	}
}
