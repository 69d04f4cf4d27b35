package server

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// Kind says how a Server is provided.
type Kind string

// The kinds of server. Without a named image KindDocker is the last choice, because it
// first compiles a separate program with testcontainers.
const (
	KindDSN       Kind = "dsn"       // an existing server from the environment; the package never breaks it
	KindProcess   Kind = "process"   // a private process, started by this package
	KindMiniredis Kind = "miniredis" // a Redis imitation in this process; proves nothing about a real Redis
	KindDocker    Kind = "docker"    // a container, started by this package
)

// Names of the servers, as EFFECTONCE_REQUIRE spells them.
const (
	NamePostgres = "postgres"
	NameRedis    = "redis"
	NameMariaDB  = "mariadb"
	NameRabbitMQ = "rabbitmq"
)

// Options choose the server. The zero value takes a private process.
type Options struct {
	// Force allows only this kind: KindDSN, KindProcess or KindDocker. Empty: an existing server if an address is
	// given, else a container if an image is named, else a process, else a container of the default image.
	Force Kind
	// Require lists the servers whose absence fails a test, or has only the word "none". A test skips without one of the others,
	// and Redis falls back to miniredis. Empty: the list in EFFECTONCE_REQUIRE, or else all servers.
	Require []string
	// PostgresDSN, RedisURL and MariaDBDSN are the addresses of existing servers; empty: there is none. They may hold
	// passwords, so this package keeps them out of every text it makes.
	PostgresDSN string
	RedisURL    string
	MariaDBDSN  string
	// PostgresImage, RedisImage and MariaDBImage come before an installed server. If one gives no container, its server is absent.
	// Empty: postgres:17, redis:8.2 and mariadb:11.8, or the image that ci/image/build makes if the Docker engine has only that.
	// A missing image is pulled.
	PostgresImage string
	RedisImage    string
	MariaDBImage  string
	// RabbitMQURL and RabbitMQImage are the same for package rabbitserver. The default image is rabbitmq:4.0.
	RabbitMQURL, RabbitMQImage string
	// Fsync makes a private Postgres or MariaDB, or a Postgres in a container, write through to the disk. Without it a crash of the
	// server still loses nothing that it acknowledged, because the page cache survives. A crash of the machine may.
	Fsync bool
	// Settings are extra settings for a private server, as "name=value" in the server's own configuration language:
	// "synchronous_commit=off", "max_connections=50", "appendonly=yes", "appendfsync=always". The Description lists
	// them. Only a private process can take them: they are an error with an existing server or a container, and
	// miniredis is not used as a fallback.
	Settings []string
	// StartTimeout bounds the start of one server. Compiling the program for KindDocker and pulling do not count. Zero: 30s.
	StartTimeout time.Duration

	pull    string   // the value of EnvPull
	folders []string // where server binaries are searched; nil: PATH and the usual folders
	_       struct{}
}

// String leaves out the connection strings, because they may hold passwords.
func (o Options) String() string {
	return fmt.Sprintf("backend.Options{Force:%q Require:%q Fsync:%v Settings:%q}", o.Force, o.Require, o.Fsync, o.Settings)
}

// GoString is String, so that %#v hides passwords, too.
func (o Options) GoString() string { return o.String() }

// SearchOnly returns the options with the only folders in which server binaries are searched. Docker is not tried then.
func SearchOnly(o Options, folders ...string) Options {
	o.folders = folders
	return o
}

// Validate checks the options without looking for a server.
func Validate(o Options) error {
	switch o.Force {
	case "", KindDSN, KindProcess, KindDocker:
	default:
		return fmt.Errorf("backend: %s=%q must be dsn, process or docker", EnvBackend, string(o.Force))
	}
	if o.Force == KindDocker && len(o.Settings) > 0 {
		return fmt.Errorf("backend: settings %q need a private process, but %s=%s asks for a container", o.Settings, EnvBackend, o.Force)
	}
	if err := validateRequire(o.required()); err != nil {
		return err
	}
	for variable, image := range map[string]string{EnvPostgresImage: o.PostgresImage, EnvRedisImage: o.RedisImage, EnvMariaDBImage: o.MariaDBImage, EnvRabbitMQImage: o.RabbitMQImage} {
		if strings.ContainsAny(image, ", \t\n") || strings.HasPrefix(image, "-") {
			return fmt.Errorf("backend: %s=%q is not an image name", variable, image)
		}
	}
	if o.pull != "" && o.pull != pullMissing && o.pull != pullNever {
		return fmt.Errorf("backend: %s=%q must be %s or %s", EnvPull, o.pull, pullMissing, pullNever)
	}
	if o.StartTimeout < 0 {
		return fmt.Errorf("backend: StartTimeout %v is negative", o.StartTimeout)
	}
	return nil
}

func validateRequire(names []string) error {
	if slices.Equal(names, []string{requireNone}) {
		return nil
	}
	for _, name := range names {
		if addressVariable(name) == "" {
			return fmt.Errorf("backend: %s names %q; it must be %s, or a list of postgres, redis, mariadb and rabbitmq", EnvRequire, name, requireNone)
		}
	}
	return nil
}

// required returns the list of Options.Require or of the environment. An empty list stands for all servers.
func (o Options) required() []string {
	if len(o.Require) > 0 {
		return o.Require
	}
	return splitList(os.Getenv(EnvRequire))
}

// StartTimeout returns the limit for the start of one server.
func StartTimeout(o Options) time.Duration {
	if o.StartTimeout == 0 {
		return 30 * time.Second
	}
	return o.StartTimeout
}

// refuseSettings returns an error if there are settings, because an existing server cannot take them.
func (o Options) refuseSettings(server, given string) error {
	if len(o.Settings) == 0 {
		return nil
	}
	return fmt.Errorf("backend: %s: settings %q need a private process, but %s names an existing server: set %s=%s", server, o.Settings, given, EnvBackend, KindProcess)
}

// ErrAbsent matches every [Absent] in errors.Is.
var ErrAbsent = errors.New("backend: server absent")

// Absent is the error for a server that is not available. Its text says what to install or to set. A test fails on
// it if Required is set, and skips otherwise.
type Absent struct {
	Server   string // NamePostgres, NameRedis or NameMariaDB
	Required bool   // see Options.Require; by default each server is required
	Remedy   string
}

// cacheAdvice ends the text of each skip, because Go's test cache does not see a new server.
const cacheAdvice = "\nThen run go test with -count=1, because Go may have cached this result."

// skipAdvice ends the text of each failure.
const skipAdvice = "\nTo skip the test instead, set " + EnvRequire + "=" + requireNone + ", or list only the servers that are required there."

// Error names the server and the remedy.
func (a *Absent) Error() string {
	if a.Required {
		return a.cause() + skipAdvice
	}
	return a.cause() + cacheAdvice
}

func (a *Absent) cause() string { return fmt.Sprintf("backend: no %s: %s", a.Server, a.Remedy) }

// Is makes errors.Is(err, ErrAbsent) true.
func (a *Absent) Is(target error) bool { return target == ErrAbsent }

// Missing returns an Absent for a server that cannot be started.
func Missing(o Options, server, remedy string) error {
	required := o.required()
	isRequired := len(required) == 0 || slices.Contains(required, server)
	return &Absent{Server: server, Required: isRequired, Remedy: remedy}
}
