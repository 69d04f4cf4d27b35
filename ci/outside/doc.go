// Package outside tests effectonce as a new user sees it, from another Go module: the examples of README.md and
// scenarios/manual, a copy of the template, a program without go test, and the listings of the release. The tests
// are slow because they compile these modules.
package outside
