package server

// localImage contains all servers. ci/image/build makes it.
const localImage = "effectonce/servers"

// images lists the images that can run a server, the preferred one first, and the variable that overrides them. A default names the
// series that localImage has, because the kit's own tests run on that. former is the default of earlier releases, which a machine
// without a registry may still hold.
func (o Options) images(name string) (images []string, former, variable string) {
	named, pinned, variable := o.PostgresImage, "postgres:17", EnvPostgresImage
	switch name {
	case NameRedis:
		named, pinned, former, variable = o.RedisImage, "redis:8.0", "redis:8", EnvRedisImage
	case NameMariaDB:
		named, pinned, former, variable = o.MariaDBImage, "mariadb:11.8", "mariadb:11", EnvMariaDBImage
	case NameRabbitMQ:
		named, pinned, former, variable = o.RabbitMQImage, "rabbitmq:4.0", "rabbitmq:3.13", EnvRabbitMQImage
	}
	if named != "" {
		return []string{named}, "", variable
	}
	return []string{pinned, localImage}, former, variable
}

// DefaultImage returns the image that a server's container gets from a registry.
func DefaultImage(name string) string {
	images, _, _ := Options{}.images(name)
	return images[0]
}
