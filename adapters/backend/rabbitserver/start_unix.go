//go:build unix

package rabbitserver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// script starts a node that shares nothing with an installed one. Its epmd is no daemon, because a daemon leaves the working
// directory by which the cleanup finds it. ERL_FLAGS also reaches the helper nodes that RabbitMQ starts.
const script = `
export PATH="$2" RABBITMQ_NODE_PORT="$3" RABBITMQ_DIST_PORT="$4" ERL_EPMD_PORT="$5"
export RABBITMQ_NODENAME=effectonce@localhost RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 ERL_EPMD_ADDRESS=127.0.0.1
export RABBITMQ_CONF_ENV_FILE="$HOME/none" RABBITMQ_CONFIG_FILE="$HOME/rabbitmq.conf" RABBITMQ_CONFIG_FILES="$HOME/none"
export RABBITMQ_ADVANCED_CONFIG_FILE="$HOME/none.config" RABBITMQ_ENABLED_PLUGINS_FILE="$HOME/plugins"
export RABBITMQ_MNESIA_BASE="$HOME/data" RABBITMQ_LOG_BASE="$HOME" RABBITMQ_LOGS=- ERL_CRASH_DUMP_SECONDS=0
export ERL_FLAGS='-start_epmd false -kernel inet_dist_use_interface {127,0,0,1} +S 1 +sbwt none +sbwtdcpu none +sbwtdio none'
export RABBITMQ_SERVER_ERL_ARGS='+P 65536 -ra wal_sync_method none'
epmd &
exec "$1"
`

const settings = `default_user = effectonce
default_pass = %s
log.console.level = error
`

const attempts = 3

func start(ctx context.Context, o Options) (*server.Server, error) {
	path := server.SearchPath(o, append(server.Homebrew("opt/rabbitmq/sbin", "opt/erlang*/bin"), "/usr/sbin", "/usr/bin", "/bin")...)
	at := slices.IndexFunc(path, func(dir string) bool { return server.IsExecutable(filepath.Join(dir, "rabbitmq-server")) })
	if at < 0 {
		return nil, server.Missing(o, server.NameRabbitMQ, "install the Debian package rabbitmq-server, or set "+server.EnvRabbitMQURL)
	}
	bin := filepath.Join(path[at], "rabbitmq-server")
	// The program in sbin is a wrapper that works only for the system's own node.
	if direct := "/usr/lib/rabbitmq/bin/rabbitmq-server"; server.IsExecutable(direct) {
		bin = direct
	}
	for attempt := 1; ; attempt++ {
		p, err := server.NewProcess(server.NameRabbitMQ, "rabbitmq")
		if err != nil {
			return nil, fmt.Errorf("backend: rabbitmq: %w", err)
		}
		if err = launch(ctx, p, bin, strings.Join(path, ":")); err == nil {
			s := p.Server(urlOf(p, p.Port), fmt.Sprintf("%s, a private process on 127.0.0.1:%d (%s)", p.Version, p.Port, bin), nil)
			s.Stop, s.Starve = nil, nil
			return s, nil
		}
		log, _ := os.ReadFile(p.Log()) // without a log, the first error counts
		err = errors.Join(fmt.Errorf("backend: rabbitmq: start: %w", err), p.Close())
		// If net_kernel cannot listen or register, the log has no reason at this level.
		if portTaken := regexp.MustCompile(`eaddrinuse|in use|epmd|net_kernel`).Match(log); !portTaken || attempt == attempts {
			return nil, err
		}
	}
}

func urlOf(p *server.Process, port int) string {
	return "amqp://effectonce:" + p.Password + "@" + server.Loopback(port) + "/"
}

func launch(ctx context.Context, p *server.Process, bin, path string) error {
	for name, text := range map[string]string{"rabbitmq.conf": fmt.Sprintf(settings, p.Password), ".erlang.cookie": rand.Text(), "plugins": "[].\n"} {
		if _, err := p.WriteSecret(name, text); err != nil {
			return err
		}
	}
	distribution, err := server.FreePort()
	epmd, epmdErr := server.FreePort()
	if err = errors.Join(err, epmdErr); err != nil {
		return err
	}
	p.Argv = func(port int) []string {
		return []string{"/bin/sh", "-c", script, "rabbitmq", bin, path, strconv.Itoa(port), strconv.Itoa(distribution), strconv.Itoa(epmd)}
	}
	p.Ready = func(_ context.Context, port, _ int) error {
		conn, err := dial(urlOf(p, port)) // no other server knows the password
		if err != nil {
			return err
		}
		p.Version = versionOf(conn)
		return conn.Close()
	}
	return p.StartOnFreePort(ctx)
}
