// Package looptest tests a team's own consume loop. It runs several instances of it on a broker of its own, breaks things at
// single messages, and counts the effects. It knows no broker: [adapters.Loop] brings one, with its faults and words.
//
// A message is lost if it has no effect, although the group will never read it again. No timeout decides that. At the end of
// a plan, no instance holds a message in memory, and the broker says which messages are still to come. A message is stuck if the
// running loop leaves it waiting for the recovery time.
//
// [suite.play] lists the phases of a plan, and is the place to start reading. The package uses these terms:
//
//   - The first plan has no faults. The suite learns from it what the loop does for a message.
//   - A clean delivery is one without faults.
//   - A commit passes a message if it covers the message's offset. An ack counts as a commit.
//   - A message is open while it is published, and has neither its effect nor been put aside as a dead letter.
//   - A loop is quiet while it makes no progress, see [execution.noteProgress].
//   - A probe is an extra message that shows whether the loop still works.
//   - A look reads the state of the messages from the broker and the database.
package looptest
