package testrun

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxReadable is how many bytes of a name its folder shows. File systems allow 255 bytes.
const maxReadable = 80

// Folder is where the runs of a test are filed below the user's folder.
func Folder(out, importPath, test string) string {
	parts := []string{out}
	for element := range strings.SplitSeq(importPath, "/") {
		if element != "" {
			parts = append(parts, FolderName(element))
		}
	}
	return filepath.Join(append(parts, FolderName(test))...)
}

// FolderName turns any text into the name of one folder. Two texts never get the same one, also where upper and lower
// case are the same: every text that is not plain gets its hash. Go cannot download a module if the name of a file has other
// characters than these.
func FolderName(text string) string {
	if isPlain(text) {
		return text
	}
	readable := strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || '0' <= r && r <= '9' || r == '-' {
			return r
		}
		return '_'
	}, text)
	if len(readable) > maxReadable {
		readable = readable[:maxReadable]
		for !utf8.ValidString(readable) { // the cut went through a character
			readable = readable[:len(readable)-1]
		}
	}
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%s@%x", readable, sum[:6])
}

// isPlain reports whether a text names a folder as it is: TestShop, or lower case such as example.com, but not testshop.
func isPlain(text string) bool {
	if len(text) > maxReadable {
		return false
	}
	if strings.HasPrefix(strings.ToLower(text), "test") {
		return regexp.MustCompile(`^Test[A-Z][a-z0-9]*$`).MatchString(text)
	}
	device, _, _ := strings.Cut(text, ".")
	return !slices.Contains(devices(), device) && regexp.MustCompile(`^[a-z0-9]([a-z0-9._-]*[a-z0-9_-])?$`).MatchString(text)
}

// devices are the names that Windows does not allow.
func devices() []string {
	names := []string{"con", "prn", "aux", "nul"}
	for n := range 10 {
		names = append(names, fmt.Sprintf("com%d", n), fmt.Sprintf("lpt%d", n))
	}
	return names
}
