//go:build !unix

package nats

// removeAtExit needs a Unix shell. Here only Close removes the folder.
func removeAtExit(string) (removeNow func()) { return func() {} }
