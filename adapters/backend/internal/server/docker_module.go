package server

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const kitModule = "github.com/effectonce/effectonce"

// kitFolder returns the folder of the kit's version that the user's module requires. The command docker is compiled there, because
// the user's go.sum and vendor folder lack testcontainers.
func kitFolder(ctx context.Context) (string, error) {
	run := func(args ...string) (string, error) {
		var stderr outputTail
		cmd := exec.CommandContext(ctx, "go", args...)
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("go %s: %w%s", strings.Join(args, " "), err, stderr.String())
		}
		return strings.TrimSpace(string(out)), nil
	}
	list := []string{"list", "-mod=readonly", "-m", "-f", "{{.Dir}}", kitModule}
	if folder, err := run(list...); err != nil || folder != "" {
		return folder, err
	}
	if _, err := run("mod", "download", kitModule); err != nil { // a vendored module is not in the cache
		return "", err
	}
	return run(list...)
}

// mayPull reports whether a missing image is pulled. By default it is, except for the tests inside the kit's own folder.
func mayPull(o Options, kit string) bool {
	if policy := cmp.Or(o.pull, os.Getenv(EnvPull)); policy != "" { // also for Options that FromEnv did not make
		return policy == pullMissing
	}
	root, err := os.Stat(kit)
	if err != nil {
		return false
	}
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && os.SameFile(info, root) {
			return false
		}
	}
	return err == nil
}
