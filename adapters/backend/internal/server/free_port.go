package server

import (
	"math/rand/v2"
	"net"
)

// Servers get ports below those that the kernel hands out. The kit's proxies ask it for thousands, and would take a server's port
// while that starts or is down.
const firstPort, ports, portTries = 20_000, 10_000, 20

// FreePort finds a free loopback port. Another process may take the port before the server does, so the caller has to retry.
func FreePort() (int, error) {
	for range portTries {
		if port, err := tryPort(firstPort + rand.IntN(ports)); err == nil {
			return port, nil
		}
	}
	return tryPort(0)
}

func tryPort(port int) (int, error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return 0, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}
