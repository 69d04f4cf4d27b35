// Package storehandle puts the functions of a store behind the interfaces of the model, so that plans can call them.
package storehandle

import (
	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
	"github.com/effectonce/effectonce/scenarios/internal/store/storeprobe"
)

// StoreOrInbox is a handle. The kit finds its further methods by type assertion.
type StoreOrInbox interface {
	model.Store
	model.Inbox
}

// Worker describes the surroundings of one worker's store.
type Worker struct {
	State  *NamespaceState
	Prefix string             // of each consumer
	Shared bool               // the other workers have the same store
	Clock  adapters.FakeClock // nil: the store lives in real time
}

// New returns the handle of one worker.
func New(f *storefuncs.Functions, o *storeprobe.Observed, w Worker) StoreOrInbox {
	opened := &handle{functions: f, observed: o, state: w.State, prefix: w.Prefix, shared: w.Shared}
	if w.Clock != nil {
		return clockedHandle{opened, w.Clock}
	}
	return opened
}
