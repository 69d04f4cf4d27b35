package main

import (
	"crypto/rand"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// deriveImage returns the local image with this command. The script is its entrypoint.
func deriveImage(t *testing.T, command, script string) string {
	t.Helper()
	localEngine(t)
	image, entrypoint := "effectonce/test-"+strings.ToLower(rand.Text()), filepath.Join(t.TempDir(), "entrypoint")
	writeFile(t, entrypoint, "#!/bin/bash\n"+script+"\n")
	id := dockerOutput(t, "create", "--pull=never", localImage)
	defer dockerOutput(t, "rm", "-v", id)
	dockerOutput(t, "cp", entrypoint, id+":/entrypoint")
	dockerOutput(t, "commit", "-c", `ENTRYPOINT ["/entrypoint"]`, "-c", `CMD ["`+command+`"]`, id, image)
	t.Cleanup(func() { dockerOutput(t, "rmi", image) })
	t.Setenv(backend.EnvPull, "never")
	return image
}

func needInstalledRedis(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("install redis-server, and run go test with -count=1: ", err)
	}
}

func TestNamedImageComesBeforeInstalledServer(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	localEngine(t)
	needInstalledRedis(t)
	description, _, err := describe(t, backend.RealRedis, backend.Options{RedisImage: localImage})
	if err != nil || !strings.Contains(description, " of "+localImage) {
		t.Errorf("got %q, %v; want a container", description, err)
	}
}

func TestFailedStartIsShownWithItsCauseFirst(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	image := deriveImage(t, "redis-server", "echo the licence has expired; exit 3")
	o := backend.Options{RedisImage: image}
	_, shown, err := openRedis(t, o)
	absent, isSkip := errors.AsType[*backend.Absent](err)
	if !isSkip || !strings.HasPrefix(absent.Remedy, "a container of "+image+" did not start: ") {
		t.Errorf("got %v; want a skip that begins with the start", err)
	}
	for _, want := range []string{"starting a container of " + image, "the licence has expired"} {
		if !strings.Contains(shown, want) {
			t.Errorf("%q is not shown: %q", want, shown)
		}
	}

	needInstalledRedis(t)
	description, _, err := describe(t, backend.RealRedis, o)
	if !errors.Is(err, backend.ErrAbsent) {
		t.Errorf("got %q, %v; want no server in place of the image", description, err)
	}
}

// Debian has no MySQL. This image has the program and the variables of the image mysql, and MariaDB behind them.
func TestImageWithMysqldStarts(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	image := deriveImage(t, "mysqld", `
		[ "$1" = mysqld ] || { echo "$1: not found"; exit 127; }
		for option; do
			case $option in --innodb-log-file-size*) echo "unknown variable $option"; exit 1 ;; esac # MySQL has deprecated it
		done
		MARIADB_ROOT_PASSWORD=$MYSQL_ROOT_PASSWORD MARIADB_DATABASE=$MYSQL_DATABASE exec docker-entrypoint.sh mariadbd "${@:2}"`)
	if _, _, err := describe(t, backend.MariaDB, backend.Options{Force: backend.KindDocker, MariaDBImage: image}); err != nil {
		t.Error(err)
	}
}
