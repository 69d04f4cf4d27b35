// Package redis is a message-dedup store on Redis. Every change of a record is one script, so it is atomic. The store
// never repeats a command that may have run, and it takes all times from the callers. It runs on Redis 7 and later, on a
// single server or a cluster, and on miniredis.
//
// # Keys
//
//	effectonce:{<len>:<namespace>:<p>}:r:<len>:<consumer><id>   hash    one record
//	effectonce:{<len>:<namespace>:<p>}:d                        zset    DONE records by time of completion
//	effectonce:{<len>:<namespace>:<p>}:c                        string  token counter
//	effectonce:{<len>:<namespace>:<p>}:l                        list    ledger of committed effects
//	effectonce:{<len>:<namespace>:layout}                       string  number of partitions
//
// <len> is the length of the next part in bytes. Without it, two different pairs of consumer and message ID could give
// the same key.
//
// <p> is the partition. A namespace has 16 partitions by default. All keys of a partition have the same hash tag, so a
// cluster keeps them on one node, where one script can use them together. The partition is the CRC-32 (IEEE) of the
// text after "r:", modulo the number of partitions.
//
// The number of partitions is fixed when the namespace is created. [Store.Warm] returns an error if a worker has
// another number, because such workers would not see each other's claims.
//
// A record has the fields state, attempts, lease, updated, token and nonce. A release adds released and reason, until
// the next claim. A burial adds reason, until Replay. [Store.CompleteResult] adds result. Prune never deletes DEAD
// records; they stay until Replay.
//
// # Lifetime of a claim
//
// A claim stays current until another worker takes over, even if its lease has ended. Until then its owner can
// complete, extend, release or bury the message.
//
//   - Complete and Bury end the claim. The owner can repeat them safely.
//   - After Release the owner can only release again.
//   - Replay makes every earlier claim stale.
//
// A refused call returns [model.ErrFenced], or [model.ErrNotFound] if there is no record.
//
// # Tokens
//
// The token of a claim is counter × partitions + partition, as a decimal uint64. Tokens of a message always increase,
// even after Prune, and after a restart that keeps the data. No two claims of a namespace have the same token. So you
// can use it as a fencing token in other systems.
//
// A failover breaks both rules if the replica has missed claims, because its counter is then behind. Two owners of a
// message can get the same token, and each can complete or release the other's claim.
//
// # Resharding and failover of a cluster
//
// While the slot of a partition moves:
//
//   - Complete, CompleteClaim and CompleteResult work. If such a call finds the message DONE, the record may be pruned as
//     late as if that call had completed it.
//   - CommitEffect may have to wait for the end of the move, because it writes three keys in one step.
//   - Begin, Replay and Prune can fail with TRYAGAIN or ASK. Call them again later.
//
// If a master is unreachable, completions wait for its replica, and other calls fail. A completion waits until
// its context ends, or 5 s without a deadline. So set FinishWithin of package consume above the time of a failover,
// which is cluster-node-timeout and a few seconds. That package also retries a completion that got no reply.
//
// # Time
//
// All times come from the callers, and no key expires. Package consume passes the time of the server; see [Store.ServerTime].
//
// Times are stored in whole microseconds since 1970, rounded down. Redis compares numbers as doubles, which are exact
// for microseconds until the year 2255, but not for nanoseconds. Because of the rounding a claim can be taken over up
// to 1µs early. The shortest lease is 1µs.
//
// # Server settings
//
// [Open] and [Store.Warm] ask each master with INFO, and return an error if it may lose records. A store that nobody has warmed does
// that before its first Begin. A server that hides its settings is accepted.
//
//   - appendonly must be yes, unless you set Options.AllowLossOnCrash.
//   - With a memory limit, maxmemory-policy must not be an allkeys policy, unless you set Options.AllowEviction. The volatile
//     policies spare keys without a TTL.
//
// A full server refuses new claims. Open and Prune still work there, if the namespace exists. adapters/README.md lists the losses
// that no store can prevent.
//
// # Build your own store
//
// You can use the parts of this store for your own one: [NewClient], [WarmOrClose], [Script], [Send] and [Outcome]. [Drop],
// [Settled] and [Control] serve as functions of its test harness; [Harness] fills them in. The package redisttl is an
// example.
package redis
