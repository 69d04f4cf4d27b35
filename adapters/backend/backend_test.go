package backend

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func TestAbsentServerErrorSaysWhatToInstall(t *testing.T) {
	t.Setenv(EnvRequire, "none")
	nowhere := t.TempDir()
	for _, c := range []struct {
		name string
		get  func(context.Context, Options) (*Server, error)
		o    Options
		want string
	}{
		{NamePostgres, Postgres, server.SearchOnly(Options{}, nowhere), "package postgresql"},
		{NamePostgres, Postgres, Options{Force: KindDSN}, EnvPostgresDSN + " is not set"},
		{NamePostgres, Postgres, server.SearchOnly(Options{Force: KindProcess, PostgresDSN: "postgres://h/d"}, nowhere), "package postgresql"},
		{NameRedis, Redis, server.SearchOnly(Options{Force: KindProcess}, nowhere), "package redis-server"},
		{NameRedis, Redis, Options{Force: KindDSN}, EnvRedisURL + " is not set"},
		{NameRedis, Redis, server.SearchOnly(Options{Require: []string{NameRedis}}, nowhere), "package redis-server"},
		{NameMariaDB, MariaDB, server.SearchOnly(Options{}, nowhere), "package mariadb-server"},
		{NameMariaDB, MariaDB, server.SearchOnly(Options{Require: []string{NameMariaDB}}, nowhere), "package mariadb-server"},
		{NameMariaDB, MariaDB, Options{Force: KindDSN}, EnvMariaDBDSN + " is not set"},
	} {
		s, err := c.get(t.Context(), c.o)
		var absent *Absent
		if !errors.As(err, &absent) || !errors.Is(err, ErrAbsent) {
			t.Errorf("%v: got %v, %v; want an Absent error", c.o, s, err)
			continue
		}
		if absent.Server != c.name || !strings.Contains(err.Error(), c.want) || absent.Required != (len(c.o.Require) > 0) {
			t.Errorf("%v: %+v", c.o, absent)
		}
	}
}

func TestSharedServerReadsEnvironment(t *testing.T) {
	t.Setenv(EnvBackend, "dsn")
	t.Setenv(EnvRedisURL, "")
	if _, err := Share(RealRedis).Get(); !errors.Is(err, ErrAbsent) || !strings.Contains(err.Error(), EnvRedisURL) {
		t.Errorf("error %v", err)
	}
	t.Setenv(EnvBackend, "dokcer")
	if _, err := Share(RealRedis).Get(); err == nil || errors.Is(err, ErrAbsent) || !strings.Contains(err.Error(), "dokcer") {
		t.Errorf("error %v", err)
	}
}

func TestRealRedisIsNeverMiniredis(t *testing.T) {
	s, err := RealRedis(t.Context(), server.SearchOnly(Options{}, t.TempDir()))
	if s != nil || !errors.Is(err, ErrAbsent) {
		t.Errorf("got %v, %v", s, err)
	}
}
