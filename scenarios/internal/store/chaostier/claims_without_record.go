package chaostier

// If Begin returns no record, a refusal does not tell whether the message is DONE or another worker has it. The loop then
// tries again later. Once every claim of a crashed worker is over, the loop knows which messages are claimed.

// claimsAreOver notes that no claim of a crashed worker is left.
func (c *chaosRun) claimsAreOver() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.claimed = map[int]bool{}
}

// setClaimed notes whether a worker may hold a message from now on.
func (c *chaosRun) setClaimed(key int, is bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.claimed != nil {
		c.claimed[key] = is
	}
}

// mustBeDone reports whether a refused message is DONE because no worker holds it.
func (c *chaosRun) mustBeDone(key int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.claimed != nil && !c.claimed[key]
}
