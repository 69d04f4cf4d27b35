// Package redisttl is a message-dedup store on Redis that keeps one key per message. A claim is a SET NX PX, and Redis
// deletes old records by itself. Many teams build their store this way; this one avoids the usual bugs.
//
// Choose it if you want a simple store and can accept its limits, which are listed below. The package redis has none of
// these limits, but it needs a hash, an index and a regular Prune. Both run on Redis 7 and later, on a single server or
// a cluster, and on miniredis.
//
// # Keys
//
//	effectonce:{<len>:<namespace>:t:<len>:<consumer><id>
//
//	p:<token>            PROCESSING, expires with the lease
//	d:<token>            DONE, expires at the end of the dedup window
//	r:<token>:<reason>   released, expires when the message can be claimed again
//
// <len> is the length of the next part in bytes. Without it, two different pairs of consumer and message ID could give
// the same key. Every call is one command or one script on one key, so it works on a cluster, even while that
// reshards. During a failover of the cluster a completion waits for the new master; see [redis.Script.RunCompletion].
//
// # Bugs that this store avoids
//
//   - SETNX followed by EXPIRE: after a crash between the two, the claim never ends. Here one SET does both.
//   - A constant value, or a plain DEL: a stale owner can complete or release the claim of the next owner. Here the
//     value is a random token, and a script compares it first.
//   - GET after a refused SET: the key may have expired in between. Here SET NX GET returns the old value in the same
//     step.
//   - One TTL for the claim and for DONE: if it is long, a crash blocks the message for days; if it is short,
//     duplicates pass after seconds. Here the lease and the dedup window are separate, and the window starts at the
//     completion.
//   - Retries by the driver: after a lost reply, the retry meets its own claim and returns "not claimed". Here retries
//     are off.
//
// # Time
//
// The server's clock decides. A lease and a window are countdowns in milliseconds, rounded up. The store ignores the
// now of a call, and so the skew of the caller's clock. Only Release uses it: the message can be claimed after
// visibleAt minus now. Both come from the same clock, so its skew cancels out.
//
// # Limits
//
//   - Attempts is always 1, because an expired claim leaves no record. So the store cannot recognise a poison message,
//     and MaxAttempts has no effect.
//   - Records have no times, because Redis keeps only countdowns.
//   - Tokens are random, so other systems cannot use them as fencing tokens.
//
// The store does not implement these optional interfaces:
//
//   - Rebeginner: after a lost reply to Begin, the caller must wait for the end of the lease.
//   - EffectCommitter: the store keeps no effects. Protect yours with a unique key.
//   - ResultKeeper: a result would use memory for the whole window, and then be lost.
//   - DeadLetterer: a dead letter must stay until a person looks at it, but here every record expires.
//
// # Server settings
//
// The store checks its server as package redis does. All keys here have a TTL, so with a memory limit, maxmemory-policy must be
// noeviction. adapters/README.md lists the losses that no store can prevent.
package redisttl
