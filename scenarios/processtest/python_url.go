package processtest

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// No Postgres URL suits all drivers. Several in Go demand TLS unless it has sslmode=disable. SQLAlchemy passes each
// parameter on to asyncpg or pg8000, which refuse that one. So Python gets the setting as PGSSLMODE.

// environment returns Env, with sslmode=disable moved from the kit's URLs to PGSSLMODE if Python reads them. A service may append
// "&name=value" to its URL, so the query must not become empty: a parameter that repeats the port takes the place of sslmode.
func (c Command) environment() []string {
	const disabled = "PGSSLMODE=disable"
	hasOwnMode := func(variable string) bool { return strings.HasPrefix(variable, "PGSSLMODE=") && variable != disabled }
	if slices.ContainsFunc(c.Env, hasOwnMode) {
		return c.Env
	}
	kitURL := regexp.MustCompile(`(=postgres(?:ql)?(?P<driver>\+\w+)?://[^/]*@127\.0\.0\.1:(?P<port>\d+)/\S*[?&])sslmode=disable\b`)
	env := slices.Clone(c.Env)
	for i, variable := range env {
		parts := kitURL.FindStringSubmatch(variable)
		if parts == nil {
			continue
		}
		namesDriver := parts[kitURL.SubexpIndex("driver")] != "" // as in SQLAlchemy's postgresql+asyncpg://
		if namesDriver || c.runsPython() {
			env[i] = kitURL.ReplaceAllString(variable, "${1}port=${port}")
		}
	}
	if slices.Equal(env, c.Env) {
		return env
	}
	return append(env, disabled)
}

func (c Command) runsPython() bool {
	if len(c.Args) == 0 {
		return false
	}
	python := regexp.MustCompile(`(^|[\s/])(python[\d.]*|uv|poetry|uvicorn|gunicorn|hypercorn|celery|\S+\.py)(\s|$)`)
	return python.MatchString(strings.Join(c.Args, " ")) || python.MatchString(c.script())
}

func (c Command) script() string {
	const maxBytes = 8 << 10
	path := c.Args[0]
	if !strings.Contains(path, "/") {
		path, _ = exec.LookPath(path)
	} else if !filepath.IsAbs(path) {
		path = filepath.Join(c.Dir, path)
	}
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	start, _ := io.ReadAll(io.LimitReader(file, maxBytes))
	if !strings.HasPrefix(string(start), "#!") {
		return ""
	}
	return string(start)
}
