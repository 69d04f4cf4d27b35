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

// kitFolder returns the folder of the kit's version that the user's module requires. The kit's docker command is
// compiled there, because the user's go.sum and vendor folder lack testcontainers.
func kitFolder(ctx context.Context) (string, error) {
	list := []string{"list", "-mod=readonly", "-m", "-f", "{{.Dir}}", kitModule}
	folder, err := runGo(ctx, list...)
	if err != nil || folder != "" {
		return folder, err
	}
	// A vendored module is not in the module cache, so it has no folder yet.
	if _, err := runGo(ctx, "mod", "download", kitModule); err != nil {
		return "", err
	}
	return runGo(ctx, list...)
}

// runGo runs the go command and returns its output.
func runGo(ctx context.Context, args ...string) (string, error) {
	var stderr outputTail
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w%s", strings.Join(args, " "), err, stderr.String())
	}
	return strings.TrimSpace(string(out)), nil
}

// mayPull reports whether a missing image is pulled. By default it is, except for the tests inside the kit's own folder.
func mayPull(o Options, kit string) bool {
	policy := cmp.Or(o.pull, os.Getenv(EnvPull)) // o.pull is empty unless FromEnv made the Options
	if policy != "" {
		return policy == pullMissing
	}
	root, err := os.Stat(kit)
	if err != nil {
		return false
	}
	dir, err := os.Getwd()
	if err != nil {
		return false
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && os.SameFile(info, root) {
			return false
		}
	}
	return true
}
