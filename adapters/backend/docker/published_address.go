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

// place is where a container's port is published, and where this machine reaches it.
type place struct {
	host      string
	published netip.Addr
}

func onLoopback(ip netip.Addr) place { return place{ip.String(), ip} }

func localhost() place { return onLoopback(netip.AddrFrom4([4]byte{127, 0, 0, 1})) }

const hostOverride = "TESTCONTAINERS_HOST_OVERRIDE"

// runsBesideUs reports whether the engine behind a socket has our host name or our network. Inside a container, testcontainers
// assumes that the engine is outside, and may name the machine's router as its host.
func (e *engine) runsBesideUs(ctx context.Context) bool {
	docker := e.provider.Client()
	if !strings.HasPrefix(docker.DaemonHost(), "unix:") {
		return false
	}
	name, _ := os.Hostname()
	if about, err := docker.Info(ctx, client.InfoOptions{}); err == nil && about.Info.Name == name {
		return true
	}
	bridge, err := docker.NetworkInspect(ctx, "bridge", client.NetworkInspectOptions{})
	if err == nil {
		_, err = net.InterfaceByName(bridge.Network.Options["com.docker.network.bridge.name"])
	}
	return err == nil
}

// findPlace asks testcontainers, which knows remote engines, engines outside of this container, and [hostOverride].
func (e *engine) findPlace(ctx context.Context) (place, error) {
	if os.Getenv(hostOverride) == "" && e.runsBesideUs(ctx) {
		return localhost(), nil
	}
	host, err := e.provider.DaemonHost(ctx)
	if err != nil {
		return place{}, fmt.Errorf("find the host of the containers: %w", err)
	}
	if host == "localhost" || host == "" {
		return localhost(), nil
	}
	addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return place{}, fmt.Errorf("find the host of the containers; %s can name it: %w", hostOverride, err)
	}
	own, _ := net.InterfaceAddrs() // without them the host counts as another machine, which works for this one, too
	return placeAt(host, addresses, own), nil
}

// placeAt keeps the port on loopback if the host is this machine. Another machine publishes it on all its addresses, because it may
// know the one that we dial only through NAT.
func placeAt(host string, addresses []netip.Addr, own []net.Addr) place {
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
	return place{host: host}
}

func (p place) addr(port int) string { return net.JoinHostPort(p.host, strconv.Itoa(port)) }

// publish publishes a container's port.
func (p place) publish(inside string, port int) testcontainers.CustomizeRequestOption {
	return func(r *testcontainers.GenericContainerRequest) error {
		exposed, err := network.ParsePort(inside)
		if err != nil {
			return err
		}
		published := []network.PortBinding{{HostIP: p.published, HostPort: strconv.Itoa(port)}}
		return errors.Join(testcontainers.WithExposedPorts(inside)(r), testcontainers.WithHostConfigModifier(func(h *container.HostConfig) {
			h.PortBindings = network.PortMap{exposed: published}
		})(r))
	}
}
