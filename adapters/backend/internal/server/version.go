package server

import (
	"regexp"
	"strings"
)

// Version returns a [Server.Version]. It leaves out what a packager has added to the number.
func Version(product, reported string) string {
	if end := strings.IndexAny(reported, " -+"); end >= 0 {
		reported = reported[:end]
	}
	return product + " " + reported
}

// MariaDBVersion reads VERSION() or a greeting, in which MariaDB 10 begins with the number of an old MySQL.
func MariaDBVersion(reported string) string {
	if !strings.Contains(reported, "MariaDB") {
		return Version("mysql", reported)
	}
	return Version(NameMariaDB, strings.TrimPrefix(reported, "5.5.5-"))
}

// RedisVersion reads the answer to INFO. Valkey also names the Redis that it imitates.
func RedisVersion(info string) string {
	for _, product := range []string{"valkey", NameRedis} {
		if found := regexp.MustCompile(`(?m)^` + product + `_version:(\S+)`).FindStringSubmatch(info); found != nil {
			return Version(product, found[1])
		}
	}
	return "redis of unknown version"
}
