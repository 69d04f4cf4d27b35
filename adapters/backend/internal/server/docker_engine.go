package server

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const engineTimeout = 20 * time.Second

// hasEngine reports whether a Docker engine seems to run. That is quicker than compiling testcontainers only to find none.
func hasEngine(ctx context.Context, o Options) bool {
	if o.folders != nil { // see SearchOnly
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	if exec.CommandContext(ctx, "docker", "version").Run() == nil {
		return true
	}
	// Podman, and a socket that is mounted into the container of a CI job, come without the docker command.
	return slices.ContainsFunc(engineHosts(), func(host string) bool { return acceptsConnection(ctx, host) })
}

// engineHosts lists the addresses at which testcontainers looks for an engine.
func engineHosts() []string {
	if host := os.Getenv("DOCKER_HOST"); host != "" {
		return []string{host}
	}
	hosts := []string{"unix:///var/run/docker.sock"}
	if folder := os.Getenv("XDG_RUNTIME_DIR"); folder != "" {
		hosts = append(hosts, "unix://"+filepath.Join(folder, "docker.sock"))
	}
	return append(hosts, readDockerSettings().hosts...)
}

func acceptsConnection(ctx context.Context, host string) bool {
	network, address, _ := strings.Cut(host, "://")
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}
