// Package looptest tests a team's own consume loop. It runs several instances of it on a broker of its own, breaks things at
// single messages, and counts the effects. It knows no Kafka: package kafkatest brings the broker.
//
// A message is lost if it has no effect, although the group will never read it again. No timeout decides that. At the end of
// a plan, no instance holds a message in memory, and the committed offsets say which messages are still to come.
package looptest
