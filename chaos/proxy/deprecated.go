package proxy

// Batches returns how many requests had several commands.
//
// Deprecated: Use [Proxy.Cuts].
func (p *Proxy) Batches() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.batches
}
