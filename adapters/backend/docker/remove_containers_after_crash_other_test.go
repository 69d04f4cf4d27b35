//go:build !linux

package main

import (
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	prefix := configure()
	if os.Getenv(cleanupVariable) != "" { // the cleanup process is this program again
		os.Exit(command(nil, prefix))
	}
	m.Run()
}
