// Package goexit notices that code under test has ended a goroutine of the kit. t.Fatal, t.Skip and everything else that
// calls [runtime.Goexit] do that: the function never returns, and whoever waits for it would wait for ever.
package goexit
