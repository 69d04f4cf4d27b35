// Package rabbitserver gets a RabbitMQ for tests: the one that EFFECTONCE_RABBITMQ_URL names, a private process, or a container.
// Package backend documents the options. It leaves RabbitMQ out, so that only programs that need the client compile it.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package rabbitserver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// Options choose the server. They are those of package backend.
type Options = server.Options

// sharedStartTimeout is long, because a start needs several seconds of CPU time.
const sharedStartTimeout = 3 * time.Minute

// Open returns a server. The error is a backend.Absent if none is available.
func Open(ctx context.Context, o Options) (*server.Server, error) {
	if len(o.Settings) > 0 {
		return nil, errors.New("backend: rabbitmq takes no settings")
	}
	return server.Opener{Name: server.NameRabbitMQ, Connect: connect, Start: start}.Open(ctx, o)
}

// Share returns one server for many tests. The first test that needs it starts it, with the options of the environment.
func Share() *server.Shared {
	return server.Share(func(ctx context.Context, o Options) (*server.Server, error) {
		o.StartTimeout = sharedStartTimeout
		return Open(ctx, o)
	})
}

func dial(url string) (*amqp.Connection, error) {
	return amqp.DialConfig(url, amqp.Config{Dial: amqp.DefaultDial(server.ConnectTimeout)})
}

func connect(_ context.Context, url string) (*server.Server, error) {
	const variable = server.EnvRabbitMQURL
	uri, err := amqp.ParseURI(url)
	// If the password has an unescaped slash, its rest and the @ end up in the virtual host.
	if err != nil || strings.Contains(uri.Vhost, "@") {
		return nil, fmt.Errorf("backend: %s cannot be read (its value is hidden: it may hold a password); "+
			"write amqp://user:password@host:5672/vhost, with special characters percent-encoded", variable)
	}
	if uri.Scheme != "amqp" {
		return nil, fmt.Errorf("backend: %s asks for TLS, but the fault proxy has to read the traffic; use an amqp:// URL", variable)
	}
	addr := net.JoinHostPort(uri.Host, strconv.Itoa(uri.Port))
	conn, err := dial(url)
	if err != nil {
		return nil, fmt.Errorf("backend: %s: log in at %s: %w", variable, addr, err)
	}
	defer conn.Close()
	if err := checkPermissions(conn); err != nil {
		return nil, fmt.Errorf("backend: the user of %s needs the configure, write and read permissions for ^effectonce-: %w", variable, err)
	}
	s := server.New(url, nil)
	s.Name = server.NameRabbitMQ
	s.Kind = server.KindDSN
	s.Addr = addr
	s.Version = versionOf(conn)
	s.Description = fmt.Sprintf("rabbitmq %v at %s, virtual host %q (from %s)", conn.Properties["version"], addr, uri.Vhost, variable)
	return s, nil
}

func versionOf(conn *amqp.Connection) string {
	return server.Version(server.NameRabbitMQ, fmt.Sprint(conn.Properties["version"]))
}

// checkPermissions tries the three permissions and leaves nothing behind. Declaring an exclusive queue needs the
// configure permission. An unbind needs the write and the read permission, and the exchange does not have to exist.
func checkPermissions(conn *amqp.Connection) error {
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	name := "effectonce-" + strings.ToLower(rand.Text())
	if _, err := ch.QueueDeclare(name, false, false, true, false, nil); err != nil {
		return err
	}
	err = ch.QueueUnbind(name, "", name, nil)
	if refusal, ok := errors.AsType[*amqp.Error](err); ok && refusal.Code == amqp.AccessRefused {
		return refusal
	}
	return nil
}
