package server

import "testing"

func TestVersionNamesTheProduct(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Version(NamePostgres, "17.2 (Debian 17.2-1.pgdg120+1)"), "postgres 17.2"},
		{Version(NamePostgres, "18beta1"), "postgres 18beta1"},
		{MariaDBVersion("5.5.5-10.11.6-MariaDB-0+deb12u1"), "mariadb 10.11.6"},
		{MariaDBVersion("11.8.2-MariaDB-ubu2404"), "mariadb 11.8.2"},
		{MariaDBVersion("8.4.3"), "mysql 8.4.3"},
		{RedisVersion("# Server\r\nredis_version:8.0.2\r\nos:Linux\r\n"), "redis 8.0.2"},
		{RedisVersion("redis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:8.1.1\r\n"), "valkey 8.1.1"},
		{RedisVersion(""), "redis of unknown version"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
