package server

// localImage contains all servers. ci/image/build makes it.
const localImage = "effectonce/servers"

// imageDefaults says which image runs a server if the user names none.
type imageDefaults struct {
	pinned   string // the major version that localImage has, because the kit's own tests run on that
	variable string // the environment variable that names another image
}

func imageDefaultsOf(name string) imageDefaults {
	switch name {
	case NameRedis:
		return imageDefaults{pinned: "redis:8.2", variable: EnvRedisImage}
	case NameMariaDB:
		return imageDefaults{pinned: "mariadb:11.8", variable: EnvMariaDBImage}
	case NameRabbitMQ:
		return imageDefaults{pinned: "rabbitmq:4.0", variable: EnvRabbitMQImage}
	}
	return imageDefaults{pinned: "postgres:17", variable: EnvPostgresImage}
}

// images returns the images that can run a server. An image that the user has named has no fallback.
func (o Options) images(name string) ImageSearch {
	if named := o.namedImage(name); named != "" {
		return ImageSearch{Images: []string{named}}
	}
	return ImageSearch{Images: []string{DefaultImage(name), localImage}}
}

// namedImage returns the image that the user has named for a server, or "".
func (o Options) namedImage(name string) string {
	switch name {
	case NamePostgres:
		return o.PostgresImage
	case NameRedis:
		return o.RedisImage
	case NameMariaDB:
		return o.MariaDBImage
	case NameRabbitMQ:
		return o.RabbitMQImage
	}
	return ""
}

// DefaultImage returns the image that a server's container gets from a registry.
func DefaultImage(name string) string {
	return imageDefaultsOf(name).pinned
}
