package probe

import (
	"net/netip"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// sentSegments counts the TCP segments with data that this process has sent to each server that it is connected to.
func sentSegments() map[string]uint64 {
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return nil
	}
	var fds []int
	listens := map[uint16]bool{} // ports on which this process is the server
	for _, f := range files {
		fd, err := strconv.Atoi(f.Name())
		if err != nil {
			continue
		}
		fds = append(fds, fd)
		if accepts, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN); err == nil && accepts == 1 {
			if local, err := unix.Getsockname(fd); err == nil {
				listens[addrPort(local).Port()] = true
			}
		}
	}
	sent := map[string]uint64{}
	for _, fd := range fds {
		local, err := unix.Getsockname(fd)
		if err != nil || listens[addrPort(local).Port()] {
			continue
		}
		server, err := unix.Getpeername(fd)
		if err != nil || !addrPort(server).IsValid() {
			continue
		}
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			sent[addrPort(server).String()] += uint64(info.Data_segs_out)
		}
	}
	return sent
}

// addrPort returns the zero AddrPort for a socket that is not TCP or UDP.
func addrPort(a unix.Sockaddr) netip.AddrPort {
	switch a := a.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port))
	}
	return netip.AddrPort{}
}
