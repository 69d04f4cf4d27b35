// Package kafka runs a Kafka broker inside the test's process and breaks what a consumer sees of it.
//
// A [Broker] speaks the real protocol to real clients, but it is no Kafka: it keeps everything in memory and replicates
// nothing. Each consumer gets a [Connection], a proxy of its own. So the caller can kill one consumer, let its session run
// out, or refuse its commits, while the others go on. The consumer's code needs no hook: it only gets other addresses.
//
// The package makes no random choice: the caller says what breaks when.
//
// Limits:
//   - The broker has neither TLS nor a login.
//   - Offsets that a consumer commits in a transaction pass without a call of [Options.OnCommit].
//   - Consumers join groups by the classic protocol. Clients that prefer the newer one fall back to it.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package kafka
