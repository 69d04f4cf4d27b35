// Package report holds the result of a test: [Report] and its parts, their JSON format, and the text of a failure.
// [Report.Assess] decides whether a pass is complete.
//
// Package checker has the same names, so a program needs only that import.
package report
