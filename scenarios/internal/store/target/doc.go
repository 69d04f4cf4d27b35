// Package target describes the store under test: how to open it, which operations it offers, and what its contract
// allows. The generator draws only plans that fit this description.
package target
