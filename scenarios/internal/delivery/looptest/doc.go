// Package looptest tests a team's own consume loop. It runs several instances of it on a broker of its own, breaks things at
// single messages, and counts the effects. It knows no broker: [adapters.Loop] brings one, with its faults and words.
//
// A message is lost if it has no effect, although the group will never read it again. No timeout decides that. At the end of
// a plan, no instance holds a message in memory, and the broker says which messages are still to come. A message is stuck if the
// running loop leaves it waiting for the recovery time.
package looptest
