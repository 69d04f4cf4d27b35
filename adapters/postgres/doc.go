// Package postgres is a message-dedup store on PostgreSQL 15 or later, over pgx.
//
// Only two calls apply an effect exactly once:
//
//   - [Store.CommitTx] commits the business write and DONE in one transaction. The consumer claims the message first,
//     with [Store.Begin] or with [Store.BeginAs], which survives a lost reply.
//   - [Inbox.ApplyTx] commits the message's mark and the business write in one transaction, without a claim. It fits if
//     the whole effect is written to this database.
//
// [New] makes a store over the caller's pool, [Open] makes one with a small pool of its own. [Store.Migrate] creates
// the tables.
//
// # What an owner does with its claim
//
//   - [Store.Extend] prolongs the lease: a heartbeat.
//   - [Store.Release] gives the claim back, for a fast retry.
//   - [Store.Bury] makes a poison message a dead letter. [Store.Replay] reopens it after the fix.
//   - [Store.CompleteResult] completes the message and keeps a result for duplicates.
//
// All but Replay present the record that Begin returned. The store compares its token with the stored one, under the
// record's lock:
//
//	record                      CompleteClaim, CommitTx,  Release       Extend        Bury
//	                            CommitEffect, -Result
//	current claim, even if its  ok                        ok            ok            ok
//	   lease has expired
//	released by this claim      ErrFenced                 ok, replaces  ErrFenced     ErrFenced
//	                                                      the first
//	DONE by this claim          ok, nothing changes       ErrFenced     ErrFenced     ErrFenced
//	DEAD by this claim          ErrFenced                 ErrFenced     ErrFenced     ok, nothing changes
//	anything else               ErrFenced                 ErrFenced     ErrFenced     ErrFenced
//
// If the record was pruned, CommitTx and CommitEffect return ErrNotFound instead. A heartbeat that arrives after a
// completion, a release or a takeover changes nothing: its ErrFenced tells the worker to stop.
//
// [Store.Complete] presents no claim. It completes any message that is PROCESSING, even a released one, and refuses a
// dead letter.
//
// Extend keeps UpdatedAt; Release, Bury and Replay set it to their now. A record keeps its last reason until it is
// DONE; from then on it has its result.
//
// # Time
//
// Only the caller's now counts. Package consume passes the time of the server; see [Store.ServerTime].
//
// Postgres stores microseconds: a call's now is rounded down, the end of a lease is rounded up. So no claim is taken
// over early, not even by a nanosecond, and no lease is empty. Time zones have no influence, neither
// a time's location nor the TimeZone setting.
//
// # Round trips
//
// Most calls are one pipeline: the statements travel together, end in one Sync, and form one implicit transaction.
// The exceptions:
//
//   - CommitTx takes one round trip to begin and to check the claim, those of the caller's function, and one to commit.
//   - ApplyTx does the same with the mark instead of the claim.
//   - Prune takes one round trip for each batch.
//
// Statements are prepared. So the first use of a statement on a connection costs one more round trip, which parses it
// and executes nothing. How to avoid that:
//
//   - A handle made by [Open] prepares its statements when it connects, unless PrepareOnFirstUse is set. It also
//     looks at the socket to detect a dead connection, instead of pinging. So each call is exactly one round trip.
//   - Over a caller's pool, [Store.Warm] prepares the statements on the idle connections. On the others pgx's statement
//     cache (QueryExecModeCacheStatement, its default) does it at the first call. The pool pings a connection that was
//     idle for a second.
//
// All other exec modes work, even the simple protocol. The package never retries a call or a statement.
//
// # Behind a pooler
//
// [Open] and [OpenInbox] detect a pooler such as pgbouncer, and switch to pgx's mode cache_describe. It needs no
// prepared statements, and encodes the arguments of your statements as a direct connection does. For a pool of your
// own, put default_query_exec_mode=cache_describe into the DSN.
//
// If the DSN names exec or simple_protocol, that mode stays. Then pass JSON as a string, because pgx sends each []byte
// as bytea: a jsonb column refuses it, and a text column stores its hex digits.
//
// # Failover
//
// The pool replaces lost connections by itself. Put target_session_attrs=read-write into the DSN, so that it never
// connects to a standby.
//
// A failover loses the commits that the standby had not received, and a lost claim's token may be given again. A
// synchronous standby leaves one gap. If a call's context ends while its commit waits for the standby, the call fails,
// but the commit can become visible on the primary. The next delivery is then a duplicate, and is acknowledged. If the
// primary fails before the standby has caught up, that message is lost together with its effect.
//
// # Concurrency
//
// Each call sets READ COMMITTED for its own transaction, whatever the session's default is. Under a stricter level
// contention would end in serialization failures instead of "not claimed".
//
// Begin works in three steps:
//
//  1. It reads the record from the statement's snapshot. A record that is DONE or has a live lease refuses the claim,
//     without a lock and without a write.
//  2. Otherwise it inserts a record or, on conflict, takes over one whose lease has expired.
//  3. If another worker was faster, Begin keeps the row's lock, and the next statement of the pipeline reads the row.
//     Its snapshot is newer than the lock, so it sees the record that refused the claim.
//
// A token is a number of the table's identity sequence. Tokens increase per key, across takeovers, Prune and restarts,
// so they can fence writes to other systems. Two details guarantee it:
//
//   - A takeover draws its token under the row's lock. A first claim has no row to lock: it takes an advisory lock on a
//     64-bit hash of schema, table and key, for that one transaction. Without it, two first claims could insert in
//     another order than they drew their tokens, if the faster record was completed and pruned in between.
//   - The sequence must keep CACHE 1.
//
// CommitTx holds the row's lock while the caller's function runs, so a takeover of that key waits. ApplyTx holds its
// mark, so a second call for the same message waits. Options.CommitIdleTimeout limits how long a worker that hangs or vanishes
// in its function can block them.
//
// # Errors
//
// Errors match the sentinels of package model with errors.Is. An error is NotApplied for model.OutcomeOf if it proves
// that nothing changed: refused input, no connection, or an ERROR from the server, which rolls back. A connection lost
// in mid-call stays Unknown, and so does a deadline, because the server may have done the work. No error contains a
// password.
//
// # Schema and privileges
//
// The files under migrations/ define the schema. [MigrationSQL] renders them for a migration tool. A migration of a
// table in use adds to it without reading its rows, and the statements of the previous version keep working. So workers
// can be replaced one by one after the migration. Until the last old worker is gone, its completions ignore dead
// letters.
//
// At run time a role needs these privileges:
//
//   - USAGE on the schema.
//   - SELECT, INSERT, UPDATE and DELETE on the dedup table.
//   - SELECT, INSERT and DELETE on the inbox table, and UPDATE for Prune's row locks.
//   - SELECT on the sequence of each table that is pruned.
//   - INSERT on the ledger for CommitEffect or ApplyOnce.
//
// The database's encoding must be UTF8.
package postgres
