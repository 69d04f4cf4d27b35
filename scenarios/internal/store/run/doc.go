// Package run runs one plan in a sandbox and records its history. Every call of every tier is recorded in the same way: see
// [Execution.Call].
package run
