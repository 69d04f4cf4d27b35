// Package testrun files what a test leaves below the folder EFFECTONCE_OUT. Both the servers and package scenarios write there,
// so Go's rule for internal packages cannot hide it. It is for the kit itself: a user's test does not need it.
package testrun
