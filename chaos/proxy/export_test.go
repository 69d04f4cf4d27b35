package proxy

// KnowPostgres stands for the first login, from which the pool learns that a server is a Postgres.
func (p *SessionPool) KnowPostgres(upstream string) { p.postgres.Store(upstream, true) }
