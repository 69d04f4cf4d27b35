// Package testrun decides where a test's files go below the folder EFFECTONCE_OUT, and records skipped tests there. It is
// for the kit itself: a user's test does not need it. It cannot be an internal package, because both the servers and
// package scenarios use it.
package testrun
