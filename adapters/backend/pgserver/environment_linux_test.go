package pgserver

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func setVariablesOfOtherServer(t *testing.T) {
	for name, value := range map[string]string{
		"PGHOST":               t.TempDir(),
		"PGDATABASE":           "shop",
		"PGUSER":               "shop",
		"PGPASSWORD":           "of the shop",
		"PGOPTIONS":            "-c search_path=shop",
		"PGAPPNAME":            "shop",
		"PGTZ":                 "Asia/Tokyo",
		"PGCONNECT_TIMEOUT":    "1",
		"PGTARGETSESSIONATTRS": "standby",
		"PGSSLMODE":            "verify-full",
		"PGSSLROOTCERT":        "system",
		"PGSSLCERT":            "absent.crt",
		"PGSSLCERTMODE":        "require",
		"PGSSLNEGOTIATION":     "direct",
		"PGCHANNELBINDING":     "require",
		"PGREQUIREAUTH":        "scram-sha-256",
		"PGMINPROTOCOLVERSION": "3.2",
		"PGMAXPROTOCOLVERSION": "3.2",
	} {
		t.Setenv(name, value)
	}
}

func setServiceOfOtherServer(t *testing.T) {
	const entry = "[shop]\ndbname=shop\noptions=-c search_path=shop\nsslrootcert=absent.crt\ntarget_session_attrs=standby\n"
	file := filepath.Join(t.TempDir(), "services")
	if err := os.WriteFile(file, []byte(entry), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PGSERVICEFILE", file)
	t.Setenv("PGSERVICE", "shop")
}

func needStarted(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, server.ErrAbsent) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func expectDefaultSession(t *testing.T, dsn string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	for name, want := range map[string]string{"search_path": `"$user", public`, "timezone": "UTC", "application_name": ""} {
		var got string
		err := conn.QueryRow(t.Context(), "SELECT current_setting($1)", name).Scan(&got)
		if err != nil || got != want {
			t.Errorf("%s is %q, %v; want %q", name, got, err, want)
		}
	}
	if timeout := conn.Config().ConnectTimeout; timeout != 0 {
		t.Errorf("connections time out after %v", timeout)
	}
}

func expectDefaultServer(t *testing.T, kind server.Kind) {
	for name, setEnvironment := range map[string]func(*testing.T){"variables": setVariablesOfOtherServer, "service": setServiceOfOtherServer} {
		t.Run(name, func(t *testing.T) {
			setEnvironment(t)
			s, err := Open(t.Context(), Options{Force: kind})
			needStarted(t, err)
			defer s.Close()
			expectDefaultSession(t, s.DSN())
		})
	}
}

func TestProcessIgnoresEnvironment(t *testing.T) {
	testlevel.CI(t, "it starts two servers")
	expectDefaultServer(t, server.KindProcess)
}

func TestContainerIgnoresEnvironment(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	t.Setenv(server.EnvPull, "never")
	expectDefaultServer(t, server.KindDocker)
}

func TestPairIgnoresEnvironment(t *testing.T) {
	testlevel.CI(t, "it starts two servers")
	setVariablesOfOtherServer(t)
	pair, err := StartPair(t.Context(), Options{}, Asynchronous)
	needStarted(t, err)
	defer pair.Close()
	expectDefaultSession(t, pair.DSN())
	if strings.Contains(pair.DSN(), "target_session_attrs=any") {
		t.Error("after a failover, the DSN would lead to the standby")
	}
}

func TestUnknownServiceIsNamed(t *testing.T) {
	setServiceOfOtherServer(t)
	t.Setenv("PGSERVICE", "warehouse")
	_, err := environmentOverrides()
	if err == nil || !strings.Contains(err.Error(), "warehouse") {
		t.Errorf("got %v; want an error that names the service", err)
	}
}
