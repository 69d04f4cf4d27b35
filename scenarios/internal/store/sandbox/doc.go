// Package sandbox is where plans run: a namespace of the store under test, a handle and a proxy for each worker, and a
// place for external effects. A sandbox serves one plan after the other.
package sandbox
