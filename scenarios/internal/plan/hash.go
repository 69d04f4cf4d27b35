package plan

// Hash tells plans apart by their steps. Keys do not count, because they carry the plan's number. It is the same on every
// machine, so that plans of several shards can be compared. Package hash/maphash would give each process other values.
func (p *Plan) Hash() uint64 {
	h := mixed(0, uint64(len(p.Zones)))
	for i := range p.Steps {
		h = p.Steps[i].mixInto(h)
	}
	return h
}

func (s *Step) mixInto(h uint64) uint64 {
	var flags uint64
	for bit, isSet := range [...]bool{
		s.Cancelled, s.TimedOut, s.Shared, s.OtherPayload, s.SkipsIncidental,
		s.Lockstep, s.HitsRetries, s.InRealTime, s.HoldsNext, s.Stepwise,
	} {
		if isSet {
			flags |= 1 << bit
		}
	}
	h = mixed(h, flags)
	for _, n := range [...]int{
		s.Worker, s.Key, s.Batch, s.Delivery, s.Nonce, s.Request, s.Commands, s.Held,
		s.Round, s.Rounds, s.Partition, s.Messages, s.Statement, s.FailedEffect,
	} {
		h = mixed(h, uint64(n))
	}
	h = mixed(mixed(mixed(h, uint64(s.Lease)), uint64(s.By)), uint64(s.Effect))
	for _, word := range [...]string{
		string(s.Verb), string(s.Claim), string(s.Reason), string(s.Result), string(s.Fault),
		string(s.Point), string(s.Guard), string(s.When), string(s.Renewal), s.Sent.String(),
	} {
		h = HashText(h, word)
	}
	return h
}

// HashText adds a text to a hash, which may be zero at first.
func HashText(h uint64, text string) uint64 {
	h = mixed(h, uint64(len(text)))
	for i := range len(text) {
		h = mixed(h, uint64(text[i]))
	}
	return h
}

// mixed adds a number to a hash. The product moves its bits up, and the shift brings them down again.
func mixed(h, n uint64) uint64 {
	h = (h ^ n) * 0x9e3779b97f4a7c15
	return h ^ h>>32
}
