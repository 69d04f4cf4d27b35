package main

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func TestPortStaysOnLoopbackUnlessTheEngineIsElsewhere(t *testing.T) {
	own := []net.Addr{&net.IPNet{IP: net.IPv4(192, 0, 2, 1), Mask: net.CIDRMask(24, 32)}}
	for _, c := range []struct {
		host, address, dialled, published string
	}{
		{"127.0.0.2", "127.0.0.2", "127.0.0.2:1", "127.0.0.2"},
		{"this-machine", "::1", "127.0.0.1:1", "127.0.0.1"},
		{"192.0.2.1", "::ffff:192.0.2.1", "127.0.0.1:1", "127.0.0.1"},
		{"docker", "192.0.2.7", "docker:1", netip.Addr{}.String()},
		{"2001:db8::1", "2001:db8::1", "[2001:db8::1]:1", netip.Addr{}.String()},
	} {
		got := containerHostAt(c.host, []netip.Addr{netip.MustParseAddr(c.address)}, own)
		if got.addr(1) != c.dialled || got.published.String() != c.published {
			t.Errorf("%s: dialled at %s, published on %v", c.host, got.addr(1), got.published)
		}
	}
}

// This dials nothing. The local image is built only where the engine is on this machine, which may itself be a container.
func TestEngineBesideUsIsReachedOnLoopback(t *testing.T) {
	testlevel.Long(t, "it needs Docker and the local image")
	e, _ := localEngine(t)
	t.Setenv(hostOverride, "")
	if err := os.Unsetenv(hostOverride); err != nil {
		t.Fatal(err)
	}
	if at, err := e.findContainerHost(t.Context()); at != localhost() || err != nil {
		t.Errorf("got %+v, %v; want loopback", at, err)
	}
}

func TestContainerIsDialledAtTheHostOfTestcontainers(t *testing.T) {
	testlevel.Long(t, "it needs Docker and the local image")
	localEngine(t)
	t.Setenv(hostOverride, "127.0.0.2")
	s, err := backend.Redis(t.Context(), backend.Options{Force: backend.KindDocker, RedisImage: localImage, StartTimeout: commandTimeout})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if !strings.HasPrefix(s.Addr, "127.0.0.2:") || !strings.Contains(s.DSN(), s.Addr) || !strings.HasPrefix(s.Version, "redis 8.") {
		t.Errorf("got %q, version %q; want Redis 8 on 127.0.0.2", s, s.Version)
	}
	for _, step := range []func(context.Context) error{s.Kill, s.Restart} { // a restart waits for an answer there
		if err := step(t.Context()); err != nil {
			t.Error(err)
		}
	}
}
