package processtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

const connectWithEachDriver = `
import asyncio, os, asyncpg, psycopg2, sqlalchemy
from sqlalchemy.ext.asyncio import create_async_engine
url = os.environ["DATABASE_URL"]
async def main():
    async with create_async_engine(url.replace("postgres:", "postgresql+asyncpg:", 1)).connect(): pass
    await asyncpg.connect(url + "&application_name=shop")
asyncio.run(main())
psycopg2.connect(url + "&application_name=shop")
sqlalchemy.create_engine(url.replace("postgres:", "postgresql+psycopg2:", 1)).connect()
`

func TestPythonDriversReadTheURL(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import asyncpg, psycopg2, sqlalchemy").Run() != nil {
		t.Skip("install python3-sqlalchemy, python3-asyncpg and python3-psycopg2; then add -count=1")
	}
	_, dsn := testharness.Connect(t, pgtest.Database[string](t, ""))
	c := Command{Args: []string{python, "-c", connectWithEachDriver}, Env: []string{"DATABASE_URL=" + dsn}}.child()
	cmd := exec.Command(c.Args[0], c.Args[1:]...)
	cmd.Env = c.Env
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestOnlyPythonGetsAnotherURL(t *testing.T) {
	const address = "://u:p@127.0.0.1:5/db?sslmode=disable"
	dir := t.TempDir()
	testharness.Must(t, os.WriteFile(filepath.Join(dir, "serve"), []byte("#!/venv/bin/python3.12\n"), 0o700))
	testharness.Must(t, os.WriteFile(filepath.Join(dir, "start.sh"), []byte("#!/bin/sh\nexec uvicorn app:app\n"), 0o700))
	for _, c := range []struct {
		program, url string
		changes      bool
	}{
		{"./serve", "postgres" + address, true},
		{"./start.sh", "postgres" + address, true},
		{"make", "postgresql+asyncpg" + address, true},
		{os.Args[0], "postgres" + address, false},
		{"python3", "postgres://u:p@db.example:5/db?sslmode=disable", false},
	} {
		env := []string{"URL=" + c.url}
		got := Command{Args: []string{c.program}, Env: env, Dir: dir}.child().Env
		if slices.Equal(got, env) == c.changes {
			t.Errorf("%s gets %q", c.program, got)
		}
	}
}
