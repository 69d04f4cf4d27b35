//go:build !unix

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
)

// cleanupProcess is this program itself, because there is no Unix shell. It outlives a killed test, but if it is killed too,
// its container stays.
type cleanupProcess struct{ label, cli, host string }

func startCleanupProcess(cli, host string) (*cleanupProcess, error) {
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // Ctrl-C ends the test, which ends the input
	return &cleanupProcess{rand.Text(), cli, host}, nil
}

func (w *cleanupProcess) finish(bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	found, err := exec.CommandContext(ctx, w.cli, "-H", w.host, "ps", "-aq", "--filter", "label="+runLabel+"="+w.label).Output()
	if ids := strings.Fields(string(found)); err == nil && len(ids) > 0 {
		err = exec.CommandContext(ctx, w.cli, append([]string{"-H", w.host, "rm", "-f", "-v"}, ids...)...).Run()
	}
	if err != nil {
		return fmt.Errorf("containers with the label %s=%s may be left: %w", runLabel, w.label, err)
	}
	return nil
}
