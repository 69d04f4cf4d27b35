package instance

import (
	"slices"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// AddAddress tells the host of an address that only its worker was given, in each form that a request may carry.
func (h *Host) AddAddress(forms [][]byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addresses = append(h.addresses, forms...)
}

// HasStoredAddress reports whether such an address has gone to a server, where other workers can read it.
func (i *Instance) HasStoredAddress() bool { return i.host.hasStored.Load() }

func (h *Host) noticeAddress(r *proxy.Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.ContainsFunc(h.addresses, func(address []byte) bool { return r.Index(address) >= 0 }) {
		h.hasStored.Store(true)
	}
}
