// Package page turns a report into a web page that shows what went wrong.
//
// The page is one file. It needs no network, so it can be opened from a disk or from the artifacts of a CI run. Whatever comes
// from a message, a store or an error is text there: the template escapes it, the script builds no markup from it, and the
// Content-Security-Policy allows only the page's own script and style.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package page
