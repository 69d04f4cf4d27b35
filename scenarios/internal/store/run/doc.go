// Package run runs one plan in a sandbox and records its history. It has one way to make a call, for all tiers: see
// [Execution.Call].
package run
