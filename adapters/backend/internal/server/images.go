package server

// localImage contains all servers. ci/image/build makes it.
const localImage = "effectonce/servers"

// images lists the images that can run a server, the preferred one first, and the variable that overrides them. A default names the
// series that localImage has, because the kit's own tests run on that. former is the default of earlier releases, which a machine
// without a registry may still hold.
func (o Options) images(name string) (images []string, former, variable string) {
	pinned, variable := "postgres:17", EnvPostgresImage
	switch name {
	case NameRedis:
		pinned, former, variable = "redis:8.0", "redis:8", EnvRedisImage
	case NameMariaDB:
		pinned, former, variable = "mariadb:11.8", "mariadb:11", EnvMariaDBImage
	case NameRabbitMQ:
		pinned, former, variable = "rabbitmq:4.0", "rabbitmq:3.13", EnvRabbitMQImage
	}
	if named := o.namedImage(name); named != "" {
		return []string{named}, "", variable
	}
	return []string{pinned, localImage}, former, variable
}

// namedImage returns the image that the user has named for a server, or "".
func (o Options) namedImage(name string) string {
	return map[string]string{NamePostgres: o.PostgresImage, NameRedis: o.RedisImage, NameMariaDB: o.MariaDBImage, NameRabbitMQ: o.RabbitMQImage}[name]
}

// DefaultImage returns the image that a server's container gets from a registry.
func DefaultImage(name string) string {
	images, _, _ := Options{}.images(name)
	return images[0]
}
