package rabbitserver

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func wantRefused(t *testing.T, url, password, want string) {
	t.Helper()
	_, err := Open(t.Context(), Options{RabbitMQURL: url})
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), password) {
		t.Errorf("error %v, want %q and no password", err, want)
	}
}

func TestPrivateServer(t *testing.T) {
	testlevel.Long(t, "it starts RabbitMQ several times")
	t.Setenv(server.EnvBackend, string(server.KindProcess))
	shared := Share()
	s := shared.Need(t)
	defer shared.Close()
	p := server.ProcessOf(s)
	argv := p.Argv(p.Port)
	bin, ports := argv[4], argv[len(argv)-3:]
	for _, port := range ports {
		if open, all := listeners(t, port); all == 0 || open > 0 {
			t.Errorf("port %s has %d listeners, %d of them beyond loopback", port, all, open)
		}
	}

	wantRefused(t, strings.Replace(s.DSN(), "amqp:", "amqps:", 1), p.Password, "asks for TLS")
	wantRefused(t, "amqp://user:top secret@"+s.Addr, "secret", "cannot be read")
	wantRefused(t, "amqp://guest:guest@"+s.Addr, "guest:", "username or password not allowed")
	wantRefused(t, s.DSN()+"other", p.Password, "vhost") // the rest depends on the version of the driver
	allow := func(read string) {
		err := p.Run(t.Context(), "/usr/bin/env", "ERL_EPMD_PORT="+ports[2], "ERL_FLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
			filepath.Join(filepath.Dir(bin), "rabbitmqctl"), "-n", "effectonce@localhost", "set_permissions", "effectonce", "^effectonce-", "^effectonce-", read)
		if err != nil {
			t.Fatal(err)
		}
	}
	allow("^orders$")
	wantRefused(t, s.DSN(), p.Password, "needs the configure, write and read permissions")
	allow("^effectonce-")
	if _, err := Open(t.Context(), Options{RabbitMQURL: s.DSN()}); err != nil {
		t.Error(err)
	}

	if err := shared.Close(); err != nil {
		t.Fatal(err)
	}
	for _, port := range ports {
		if _, all := listeners(t, port); all > 0 {
			t.Errorf("port %s is still open", port)
		}
	}
}

// listeners reads the kernel's tables, which spell addresses in the machine's byte order.
func listeners(t *testing.T, port string) (beyondLoopback, all int) {
	number, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	for table, loopback := range map[string]string{"/proc/net/tcp": "0100007F", "/proc/net/tcp6": strings.Repeat("0", 2*net.IPv6len-8) + "01000000"} {
		text, _ := os.ReadFile(table) // a kernel may lack IPv6
		for line := range strings.Lines(string(text)) {
			const listens = "0A"
			fields := strings.Fields(line)
			if host, is := strings.CutSuffix(fields[1], fmt.Sprintf(":%04X", number)); is && fields[3] == listens {
				if all++; host != loopback {
					beyondLoopback++
				}
			}
		}
	}
	return beyondLoopback, all
}
