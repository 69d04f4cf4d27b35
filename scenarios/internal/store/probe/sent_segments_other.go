//go:build !linux

package probe

// sentSegments is known only on Linux.
func sentSegments() map[string]uint64 { return nil }
