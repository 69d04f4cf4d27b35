// Package chaos leads to the packages that inject faults into the tests of stores, handlers, loops and relays:
//   - chaos/proxy breaks single requests between a worker and its server, and the network between them.
//   - chaos/broker is a message broker in memory. It repeats, loses and reorders messages.
//   - chaos/kafka is a Kafka broker in the test's process, with a proxy for each consumer that can be broken.
//   - chaos/nats is a NATS server with JetStream in the test's process, with the same kind of proxy.
//   - chaos/rabbit is such a proxy in front of a real RabbitMQ.
//
// They do exactly what the caller says. They make no random choice; random plans do.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package chaos

// Answer says what happens to a commit or an ack. If a request holds several commits, Kafka's proxy takes the greatest answer.
type Answer int

// The answers.
const (
	Pass      Answer = iota
	LoseReply        // the broker accepts it, and the client sees its connection end
	Refuse           // the broker never sees it
)
