// Package checker holds the result of a test: [Report] and its parts, their JSON format, and the text of a failure.
// [Report.Assess] decides whether a pass is complete. The judges are in the packages below.
package checker
