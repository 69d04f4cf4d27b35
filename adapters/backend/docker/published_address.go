package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
)

// containerHost is the machine on which a container's port is published.
type containerHost struct {
	name      string     // what this machine dials
	published netip.Addr // the address that the engine binds; zero: all addresses
}

func onLoopback(ip netip.Addr) containerHost { return containerHost{name: ip.String(), published: ip} }

func localhost() containerHost { return onLoopback(netip.AddrFrom4([4]byte{127, 0, 0, 1})) }

const hostOverride = "TESTCONTAINERS_HOST_OVERRIDE"

// isLocal reports whether the engine listens on a Unix socket and shares our host name or our network. testcontainers
// cannot tell: inside a container it assumes that the engine is outside, and may name the machine's router as its host.
func (e *engine) isLocal(ctx context.Context) bool {
	docker := e.provider.Client()
	if !strings.HasPrefix(docker.DaemonHost(), "unix:") {
		return false
	}
	name, _ := os.Hostname()
	if system, err := docker.Info(ctx, client.InfoOptions{}); err == nil && system.Info.Name == name {
		return true
	}
	bridge, err := docker.NetworkInspect(ctx, "bridge", client.NetworkInspectOptions{})
	if err != nil {
		return false
	}
	_, err = net.InterfaceByName(bridge.Network.Options["com.docker.network.bridge.name"])
	return err == nil
}

// findContainerHost asks testcontainers, which knows remote engines, engines outside of this container, and [hostOverride].
func (e *engine) findContainerHost(ctx context.Context) (containerHost, error) {
	if os.Getenv(hostOverride) == "" && e.isLocal(ctx) {
		return localhost(), nil
	}
	host, err := e.provider.DaemonHost(ctx)
	if err != nil {
		return containerHost{}, fmt.Errorf("find the host of the containers: %w", err)
	}
	if host == "localhost" || host == "" {
		return localhost(), nil
	}
	addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return containerHost{}, fmt.Errorf("find the host of the containers; %s can name it: %w", hostOverride, err)
	}
	own, _ := net.InterfaceAddrs() // without them the host counts as another machine, which works for this one, too
	return containerHostAt(host, addresses, own), nil
}

// containerHostAt keeps the port on loopback if the host is this machine. Another machine publishes the port on all its
// addresses, because behind NAT the address that we dial is not one of its own.
func containerHostAt(host string, addresses []netip.Addr, own []net.Addr) containerHost {
	for _, ip := range addresses {
		isOwn := func(a net.Addr) bool {
			prefix, err := netip.ParsePrefix(a.String())
			return err == nil && prefix.Addr() == ip.Unmap()
		}
		switch {
		case ip.IsLoopback() && ip.Unmap().Is4():
			return onLoopback(ip.Unmap())
		case ip.IsLoopback() || slices.ContainsFunc(own, isOwn):
			return localhost()
		}
	}
	return containerHost{name: host}
}

func (h containerHost) addr(port int) string { return net.JoinHostPort(h.name, strconv.Itoa(port)) }

// publish returns the option that makes containerPort reachable at hostPort.
func (h containerHost) publish(containerPort string, hostPort int) testcontainers.CustomizeRequestOption {
	return func(r *testcontainers.GenericContainerRequest) error {
		exposed, err := network.ParsePort(containerPort)
		if err != nil {
			return err
		}
		published := []network.PortBinding{{HostIP: h.published, HostPort: strconv.Itoa(hostPort)}}
		expose := testcontainers.WithExposedPorts(containerPort)
		bind := testcontainers.WithHostConfigModifier(func(config *container.HostConfig) {
			config.PortBindings = network.PortMap{exposed: published}
		})
		return errors.Join(expose(r), bind(r))
	}
}
