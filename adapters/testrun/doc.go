// Package testrun decides where a test's files go below the folder EFFECTONCE_OUT, and records skipped tests there.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package testrun
