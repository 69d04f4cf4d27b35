package deliveries_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

func judgedRelay(t *testing.T, events string) checker.Report {
	t.Helper()
	return judgedLoop(t, loopFact("relay-tested")+events)
}

// Worker 2 writes the events, and worker 1 is the relay.
func relayBegins(m int, key string) string {
	return fmt.Sprintf("m%d delivery=1 w2 delivered %q; ", m, key)
}

func relayCommits(m int) string { return fmt.Sprintf("m%d delivery=1 w2 event-committed; ", m) }

func relayWrites(m int, key string) string { return relayBegins(m, key) + relayCommits(m) }

func relayCopy(m int, place, topic string) string {
	return fmt.Sprintf("m%d delivery=0 w0 ends-published %s %q; ", m, place, topic)
}

func TestRelayPublicationRules(t *testing.T) {
	one, first, again := relayWrites(1, "a"), relayCopy(1, "0/0", "t"), relayCopy(1, "0/1", "t")
	as := func(id string) string { return fmt.Sprintf("m1 delivery=0 w0 published-as %q; ", id) }
	checkRules(t, judgedRelay, []ruleCase{
		{"committed and published", one + first, rulePass},
		{"rolled back", relayBegins(1, "a"), rulePass},
		{"rolled back and published", relayBegins(1, "a") + first, rulePhantom},
		{"published after a restart", one + loopStalls + first, ruleStuck},
		{"duplicate with the same ids", one + first + as("id=x") + as("trace=y") + again + as("id=x") + as("trace=y"), ruleForgiven},
		{"second id changes", one + first + as("id=x") + as("trace=y") + again + as("id=x") + as("trace=z"), ruleNewID},
		{"duplicate lacks the id", one + first + as("id=x") + again, ruleNewID},
		{"third copy has a new id", one + first + as("id=x") + again + as("id=x") + relayCopy(1, "0/2", "t") + as("id=y"), ruleNewID},
		{"another id in another topic", one + first + as("id=x") + relayCopy(1, "0/0", "u") + as("id=y"), rulePass},
		{"id without a copy", one + as("id=x") + first + as("id=y"), rulePass},
		{"other step is no id", one + first + `m1 delivery=0 w1 publish-sent "id=x"; ` + again, ruleForgiven},
		{"phantom outranks a missing event", one + loopStalls + relayBegins(2, "b") + relayCopy(2, "0/0", "t"), rulePhantom},
		{"missing event outranks a late one", one + loopStalls + first + relayWrites(2, "b") + `m2 delivery=0 w0 loop-stalled "1s"`, ruleMissing},
	})
}

func TestRelayKeyOrderRules(t *testing.T) {
	two, ordered := relayWrites(1, "a")+relayWrites(2, "a"), loopFact("keeps-order")
	overlapping := relayBegins(1, "a") + relayBegins(2, "a") + relayCommits(1) + relayCommits(2)
	inOrder, swapped := relayCopy(1, "0/0", "t")+relayCopy(2, "0/1", "t"), relayCopy(1, "0/1", "t")+relayCopy(2, "0/0", "t")
	spread := relayCopy(1, "0/0", "t") + relayCopy(2, "1/1", "t")
	checkRules(t, judgedRelay, []ruleCase{
		{"in order", two + inOrder + ordered, rulePass},
		{"swapped", two + swapped + ordered, ruleOutOfOrder},
		{"swapped without the option", two + swapped, rulePass},
		{"swapped with another key", relayWrites(1, "a") + relayWrites(2, "b") + swapped + ordered, rulePass},
		{"swapped and overlapping", overlapping + swapped + ordered, rulePass},
		{"written in the swapped order", relayWrites(2, "a") + relayWrites(1, "a") + swapped + ordered, rulePass},
		{"two partitions", two + spread + ordered, ruleOutOfOrder},
		{"two partitions and overlapping", overlapping + spread + ordered, rulePass},
		{"two topics", two + relayCopy(1, "0/1", "t") + relayCopy(2, "0/0", "u") + ordered, rulePass},
		{"swapped in the second topic", two + inOrder + relayCopy(1, "0/1", "u") + relayCopy(2, "0/0", "u") + ordered, ruleOutOfOrder},
		{"late duplicate", two + inOrder + relayCopy(1, "0/2", "t") + ordered, ruleForgiven},
	})
}

// An unpublished event is LOST only if a later row overtook it and nothing else explains it. Otherwise it is MISSING.
func TestRelayLostEventRules(t *testing.T) {
	unpublished := relayBegins(1, "a") + relayWrites(2, "b") + relayCommits(1) + loopStalls
	second := relayCopy(2, "0/0", "t")
	overtaken := unpublished + second
	checkRules(t, judgedRelay, []ruleCase{
		{"overtaken", overtaken, ruleLost},
		{"later row is unpublished too", unpublished, ruleMissing},
		{"later row committed later", relayWrites(1, "a") + relayWrites(2, "b") + loopStalls + second, ruleMissing},
		{"other row began earlier", relayWrites(2, "b") + relayWrites(1, "a") + loopStalls + second, ruleMissing},
		{"relay sent the later row", overtaken + "m2 delivery=0 w1 publish-sent", ruleLost},
		{"writer sent the later row", overtaken + "m2 delivery=0 w2 publish-sent", ruleMissing},
		{"relay sent the event", overtaken + "m1 delivery=0 w1 publish-sent", ruleMissing},
		{"broker refused the event", overtaken + "m1 delivery=0 w1 publish-refused", ruleMissing},
		{"writer crashed", overtaken + "m1 delivery=0 w2 worker-crashed", ruleMissing},
		{"relay crashed", overtaken + "m1 delivery=0 w1 worker-crashed", ruleMissing},
	})
}
