//go:build !unix

package server

// Process is empty: killing a server with all its descendants needs a Unix shell and signals.
type Process struct{}

// NeedUnix returns the error of a private server on this system.
func NeedUnix(o Options, name string) error {
	return Missing(o, name, "private processes need Linux or macOS; set "+addressVariable(name))
}
