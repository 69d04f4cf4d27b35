//go:build !unix

package shortage

// RemoveAtExit needs a Unix shell. Here only the caller removes the folder.
func RemoveAtExit(string) (removeNow func()) { return func() {} }
