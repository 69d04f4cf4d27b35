// Package nats runs a NATS server with JetStream inside the test's process and breaks what a consumer sees of it.
//
// It is the real server. Each consumer gets a [Connection], a proxy of its own. So the caller can kill one consumer, lose an
// acknowledgement, or let AckWait run out at once, while the others go on. The consumer's code needs no hook: it only gets
// another address.
//
// The package makes no random choice: the caller says what breaks when.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package nats
