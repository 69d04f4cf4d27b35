//go:build unix

package child

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// origin asks Linux whether a process of the group has the TCP connection between two ports of this machine.
func (g *group) origin(from, to int) instance.Origin {
	if g.mark == "" {
		return instance.UnknownOrigin
	}
	socket := socketBetween(from, to)
	entries, err := os.ReadDir("/proc")
	if socket == "" || err != nil {
		return instance.UnknownOrigin
	}
	for _, entry := range entries {
		pid, notProcess := strconv.Atoi(entry.Name())
		if notProcess == nil && g.mark.isOn(pid) && hasOpen(pid, socket) {
			return instance.Portless
		}
	}
	return instance.NotPortless
}

// socketBetween returns the name that a socket has among the files of a process; empty: it is closed. A JVM connects to an IPv4
// address with a socket for IPv6.
func socketBetween(from, to int) string {
	if socket := findSocket("/proc/net/tcp", from, to); socket != "" {
		return socket
	}
	return findSocket("/proc/net/tcp6", from, to)
}

// findSocket reads no further than it must, because the kernel writes the table on demand.
func findSocket(table string, from, to int) string {
	const local, remote, inode = 1, 2, 9
	file, err := os.Open(table)
	if err != nil {
		return ""
	}
	defer file.Close()
	localPort, remotePort := fmt.Sprintf(":%04X", from), fmt.Sprintf(":%04X", to)
	for lines := bufio.NewScanner(file); lines.Scan(); {
		row := strings.Fields(lines.Text())
		if len(row) <= inode || row[inode] == "0" {
			continue
		}
		if strings.HasSuffix(row[local], localPort) && strings.HasSuffix(row[remote], remotePort) {
			return "socket:[" + row[inode] + "]"
		}
	}
	return ""
}

func hasOpen(pid int, name string) bool {
	folder := "/proc/" + strconv.Itoa(pid) + "/fd/"
	files, _ := os.ReadDir(folder) // the process may have ended
	return slices.ContainsFunc(files, func(file os.DirEntry) bool {
		target, err := os.Readlink(folder + file.Name())
		return err == nil && target == name
	})
}
