package postgres

// LockSeed returns the seed of the default table's advisory locks in a schema.
func LockSeed(schema string) int64 { return Options{Schema: schema}.withDefaults().lockSeed() }

// ClaimSQL returns the statement of Begin for the default table in a schema.
func ClaimSQL(schema string) string {
	return storeStatements(Options{Schema: schema}.withDefaults())[claimSQL]
}

// PruneSQL returns the statement of Store.Prune for the default table in a schema.
func PruneSQL(schema string) string {
	return storeStatements(Options{Schema: schema}.withDefaults())[pruneSQL]
}

// PruneInboxSQL returns the statement of Inbox.Prune for the default table in a schema.
func PruneInboxSQL(schema string) string {
	return inboxStatements(Options{Schema: schema}.withDefaults())[pruneInboxSQL]
}

// BeginCompleteStatements returns the statements of Begin and Complete, in order.
func BeginCompleteStatements(o Options) []string {
	s := storeStatements(o.withDefaults())
	return []string{isolationSQL, s[claimSQL], s[rereadSQL], isolationSQL, s[completeSQL]}
}
