//go:build unix && !linux

package child

// isOn is false, because only Linux shows the limits of another process.
func (mark) isOn(int) bool { return false }
