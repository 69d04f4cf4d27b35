package server

import (
	"os"
	"strings"
)

// The environment variables that FromEnv reads.
const (
	EnvBackend       = "EFFECTONCE_BACKEND"        // dsn, process or docker: allow only this kind of server
	EnvRequire       = "EFFECTONCE_REQUIRE"        // none, or the only servers whose absence fails a test, separated by commas
	EnvPostgresDSN   = "EFFECTONCE_POSTGRES_DSN"   // address of an existing Postgres, as pgx reads it
	EnvRedisURL      = "EFFECTONCE_REDIS_URL"      // address of an existing Redis, redis:// or rediss://
	EnvMariaDBDSN    = "EFFECTONCE_MARIADB_DSN"    // address of an existing MariaDB or MySQL, as go-sql-driver reads it
	EnvPostgresImage = "EFFECTONCE_POSTGRES_IMAGE" // an image, which comes before an installed server
	EnvRedisImage    = "EFFECTONCE_REDIS_IMAGE"    // the same for Redis
	EnvMariaDBImage  = "EFFECTONCE_MARIADB_IMAGE"  // the same for MariaDB
	EnvRabbitMQImage = "EFFECTONCE_RABBITMQ_IMAGE" // the same for RabbitMQ
	EnvRabbitMQURL   = "EFFECTONCE_RABBITMQ_URL"   // address of an existing RabbitMQ, amqp://
)

// requireNone is the value of EnvRequire that lets each test skip if its server is missing.
const requireNone = "none"

// EnvPull says whether a missing image is pulled, in the words of docker run --pull.
const (
	EnvPull     = "EFFECTONCE_PULL"
	pullMissing = "missing"
	pullNever   = "never"
)

// Env returns environment variables with which another process on this machine reaches the same server through FromEnv.
// Never print them: they may hold a password.
func (s *Server) Env() []string {
	return []string{EnvBackend + "=" + string(KindDSN), EnvRequire + "=" + requireNone, addressVariable(s.Name) + "=" + s.dsn}
}

// source says where one server can come from.
type source struct {
	address, addressVariable string // of an existing server
	image, imageVariable     string // the image that the user has named, or ""
	defaultImage             string // the major version that localImage has, because the kit's own tests run on that
}

// sourceOf returns the zero value for an unknown name.
func (o Options) sourceOf(name string) source {
	return map[string]source{
		NamePostgres: {o.PostgresDSN, EnvPostgresDSN, o.PostgresImage, EnvPostgresImage, "postgres:17"},
		NameRedis:    {o.RedisURL, EnvRedisURL, o.RedisImage, EnvRedisImage, "redis:8.2"},
		NameMariaDB:  {o.MariaDBDSN, EnvMariaDBDSN, o.MariaDBImage, EnvMariaDBImage, "mariadb:11.8"},
		NameRabbitMQ: {o.RabbitMQURL, EnvRabbitMQURL, o.RabbitMQImage, EnvRabbitMQImage, "rabbitmq:4.0"},
	}[name]
}

// addressVariable names the variable with the address of an existing server.
func addressVariable(name string) string { return Options{}.sourceOf(name).addressVariable }

// FromEnv reads Options from the environment. An invalid value is an error that names the variable and the value, so that
// a misspelled EFFECTONCE_REQUIRE cannot turn a failure into a skip. A connection string is checked when its server is opened,
// because that needs the driver.
func FromEnv() (Options, error) { return fromEnv(os.Getenv) }

func fromEnv(getenv func(string) string) (Options, error) {
	o := Options{
		Force:         Kind(getenv(EnvBackend)),
		Require:       splitList(getenv(EnvRequire)),
		PostgresDSN:   getenv(EnvPostgresDSN),
		RedisURL:      getenv(EnvRedisURL),
		MariaDBDSN:    getenv(EnvMariaDBDSN),
		PostgresImage: getenv(EnvPostgresImage),
		RedisImage:    getenv(EnvRedisImage),
		MariaDBImage:  getenv(EnvMariaDBImage),
		RabbitMQURL:   getenv(EnvRabbitMQURL),
		RabbitMQImage: getenv(EnvRabbitMQImage),
		pull:          getenv(EnvPull),
	}
	if err := Validate(o); err != nil {
		return Options{}, err
	}
	return o, nil
}

func splitList(list string) (names []string) {
	if list == "" {
		return nil
	}
	for name := range strings.SplitSeq(list, ",") {
		names = append(names, strings.TrimSpace(name))
	}
	return names
}
