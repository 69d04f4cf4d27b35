//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package runfolder

import (
	"errors"
	"os"
)

// lock never gets a lock here. So no run reports a dead one. The gate still does.
func lock(*os.File) (taken bool, err error) { return false, nil }

func mapFile(*os.File, int) ([]byte, error) { return nil, errors.ErrUnsupported }

func unmapFile([]byte) error { return nil }
