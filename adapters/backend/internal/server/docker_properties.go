package server

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// properties is the text of ~/.testcontainers.properties. This package reads only plain lines, because the library that
// parses the whole format would enter the go.sum of each user.
type properties string

func readProperties() properties {
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	text, _ := os.ReadFile(filepath.Join(home, ".testcontainers.properties")) // the file is optional
	return properties(text)
}

// needsParser reports whether the file has a ${reference}, a Unicode escape or a continued line.
func (p properties) needsParser() bool {
	return regexp.MustCompile(`\$\{|\\[u\r\n]`).MatchString(string(p))
}

// get returns the last value of a key, or "".
func (p properties) get(key string) (value string) {
	line := regexp.MustCompile(`(?m)^\s*` + regexp.QuoteMeta(key) + `[ \t=:]+(\S*)`)
	for _, match := range line.FindAllStringSubmatch(string(p), -1) {
		value = strings.ReplaceAll(match[1], `\`, "") // Java writes tcp\://
	}
	return value
}

// hosts lists the engines that the file names.
func (p properties) hosts() (hosts []string) {
	for _, key := range []string{"tc.host", "docker.host"} {
		if host := p.get(key); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

func (p properties) mirror() Mirror {
	return Mirror(cmp.Or(os.Getenv(MirrorVariable), p.get(MirrorProperty)))
}
