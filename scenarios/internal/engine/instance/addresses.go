package instance

import (
	"bytes"
	"slices"
)

// AddAddress tells the host of an address that only its worker was given, in each form that a request may carry.
func (h *Host) AddAddress(forms [][]byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addresses = append(h.addresses, forms...)
}

// HasReadAddressOf reports whether a server has sent this instance an address that only the other instance was given.
func (i *Instance) HasReadAddressOf(other *Instance) bool {
	_, has := i.readAddresses.Load(other.host)
	return has
}

// ReadReply searches a reply for the addresses of the other instances of the plan.
func (g gate) ReadReply(reply []byte) {
	group := g.group.Load()
	if group == nil || g.host.allAddresses() == nil {
		return
	}
	for _, c := range group.allCalls() {
		owner := c.Instance.host
		if slices.ContainsFunc(owner.allAddresses(), func(address []byte) bool { return bytes.Contains(reply, address) }) {
			g.readAddresses.Store(owner, true)
		}
	}
}

func (h *Host) allAddresses() [][]byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.addresses
}

// MayStillCall reports whether the code of a call runs on in the test's process, as it can after a crash.
func (i *Instance) MayStillCall() bool {
	return !i.HasProcesses() && slices.ContainsFunc(i.running(), func(c *Call) bool { return c.script.Background == nil })
}
