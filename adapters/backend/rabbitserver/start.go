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

// portAttempts limits the starts that fail because another process has taken a port.
const portAttempts = 3

func start(ctx context.Context, o Options) (*server.Server, error) {
	usual := append(server.Homebrew("opt/rabbitmq/sbin", "opt/erlang*/bin"), "/usr/sbin", "/usr/bin", "/bin")
	path := server.SearchPath(o, usual...)
	bin := findProgram(path)
	if bin == "" {
		return nil, server.Missing(o, server.NameRabbitMQ, "install the Debian package rabbitmq-server, or set "+server.EnvRabbitMQURL)
	}
	for attempt := 1; ; attempt++ {
		p, err := server.NewProcess(server.NameRabbitMQ, "rabbitmq")
		if err != nil {
			return nil, fmt.Errorf("backend: rabbitmq: %w", err)
		}
		err = launch(ctx, p, bin, strings.Join(path, ":"))
		if err == nil {
			description := fmt.Sprintf("%s, a private process on 127.0.0.1:%d (%s)", p.Version, p.Port, bin)
			s := p.Server(urlOf(p, p.Port), description, nil)
			s.Stop, s.Starve = nil, nil
			return s, nil
		}
		log, _ := os.ReadFile(p.Log()) // without a log there is no retry
		err = errors.Join(fmt.Errorf("backend: rabbitmq: start: %w", err), p.Close())
		if !showsPortTaken(log) || attempt == portAttempts {
			return nil, err
		}
	}
}

// findProgram returns the program that starts a node, or "" if no folder of the path has RabbitMQ.
func findProgram(path []string) string {
	const name = "rabbitmq-server"
	i := slices.IndexFunc(path, func(dir string) bool { return server.IsExecutable(filepath.Join(dir, name)) })
	if i < 0 {
		return ""
	}
	// The program in sbin is a wrapper that works only for the system's own node.
	const unwrapped = "/usr/lib/rabbitmq/bin/rabbitmq-server"
	if server.IsExecutable(unwrapped) {
		return unwrapped
	}
	return filepath.Join(path[i], name)
}

// showsPortTaken counts every failure of net_kernel. If net_kernel cannot listen or register, the log gives no reason at
// the level "error".
func showsPortTaken(log []byte) bool {
	return regexp.MustCompile(`eaddrinuse|in use|epmd|net_kernel`).Match(log)
}

func urlOf(p *server.Process, port int) string {
	return "amqp://effectonce:" + p.Password + "@" + server.Loopback(port) + "/"
}

func launch(ctx context.Context, p *server.Process, bin, path string) error {
	files := map[string]string{
		"rabbitmq.conf":  fmt.Sprintf(settings, p.Password),
		".erlang.cookie": rand.Text(),
		"plugins":        "[].\n",
	}
	for name, text := range files {
		if _, err := p.WriteSecret(name, text); err != nil {
			return err
		}
	}
	distPort, distErr := server.FreePort()
	epmdPort, epmdErr := server.FreePort()
	if err := errors.Join(distErr, epmdErr); err != nil {
		return err
	}
	p.Argv = func(port int) []string {
		return []string{"/bin/sh", "-c", script, "rabbitmq", bin, path, strconv.Itoa(port), strconv.Itoa(distPort), strconv.Itoa(epmdPort)}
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
