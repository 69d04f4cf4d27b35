package target

// Gaps says what is not checked because a field of the harness is not set, one sentence for each field. What a missing
// function of Server means stands in the guarantee matrix, and what a missing Control means beside EveryCallReturns.
func (t Target) Gaps() []string {
	onServer := t.Upstream != ""
	var gaps []string
	for _, g := range []struct {
		is   bool
		says string
	}{
		{!onServer, "Upstream is not set: the store is taken for one in this process, so no request was lost and no connection or server broken"},
		{onServer && t.Settled == nil, "Settled is not set: a request without a reply may take effect at any later time, so what the store answers after it is hardly checked"},
		{t.Drop == nil && (onServer || t.Prepare != nil), "Drop is not set: the namespaces of this run are not removed"},
	} {
		if g.is {
			gaps = append(gaps, g.says)
		}
	}
	return gaps
}

// CompletesByClaim names the interface with which a store refuses the completion of a late owner. It is empty if the
// store has none: then a completion names the message, but not the claim.
func (t Target) CompletesByClaim(found *Capabilities) string {
	switch {
	case found.Fencer != nil:
		return "Fencer"
	case found.Committer != nil:
		return "EffectCommitter"
	case found.Keeper != nil:
		return "ResultKeeper"
	}
	return ""
}

// HasLateOwners reports whether a worker can come back after another one has taken its message over. An inbox has no
// claims, the kit cannot see those of a consumer, and some stores let a message be claimed only once.
func (t Target) HasLateOwners(found *Capabilities) bool {
	once := (t.Contract.NoLease || t.Contract.MaxAttempts == 1) && (found.Releaser == nil || t.Contract.ReleasesByKey) && found.DeadLetterer == nil
	return t.OneCall() == "" && !once
}
