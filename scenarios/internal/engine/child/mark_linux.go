package child

import (
	"bytes"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// isOn runs for each process of the machine whenever a worker connects, so it takes one system call if it can. That call needs
// the right to change the limit, while anyone may read the file.
func (m mark) isOn(pid int) bool {
	var limit unix.Rlimit
	if unix.Prlimit(pid, unix.RLIMIT_LOCKS, nil, &limit) == nil {
		return strconv.FormatUint(limit.Cur, 10) == string(m)
	}
	limits, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/limits")
	return err == nil && bytes.Contains(limits, []byte(m))
}
