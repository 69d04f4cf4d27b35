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

// MariaDBVersion reads the result of VERSION(), or the version in the server's greeting. In the greeting, MariaDB 10 puts
// the number of an old MySQL before its own.
func MariaDBVersion(reported string) string {
	if !strings.Contains(reported, "MariaDB") {
		return Version("mysql", reported)
	}
	return Version(NameMariaDB, strings.TrimPrefix(reported, "5.5.5-"))
}

// RedisVersion reads the answer to INFO. Valkey is tried first, because it also reports a redis_version.
func RedisVersion(info string) string {
	for _, product := range []string{"valkey", NameRedis} {
		versionLine := regexp.MustCompile(`(?m)^` + product + `_version:(\S+)`)
		if found := versionLine.FindStringSubmatch(info); found != nil {
			return Version(product, found[1])
		}
	}
	return "redis of unknown version"
}
