package relaytest_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestEventHasToSurviveBroker(t *testing.T) {
	testlevel.Long(t, "it plays plans against a broker")
	t.Parallel()
	for name, c := range (cases{
		"NoAcks":            {onKafka, outbox{variant: noAcks}, `inconclusive … doubts: the relay publishes to the topic "orders" without acks=all`},
		"LeaderAck":         {onKafka, outbox{variant: leaderAck}, `inconclusive … doubts: the relay publishes to the topic "orders" without acks=all`},
		"AllAcks":           {onKafka, outbox{}, "pass"},
		"TransientQueue":    {onRabbitMQ, outbox{variant: transientQueue}, `inconclusive … doubts: the queue "billing" is not durable`},
		"TransientMessages": {onRabbitMQ, outbox{variant: transientMessages}, `inconclusive … doubts: the relay publishes transient messages to the queue "billing"`},
		"TransientToQuorum": {onRabbitMQ, outbox{variant: transientToQuorum}, "pass"},
		"Persistent":        {onRabbitMQ, outbox{}, "pass"},
	}) {
		t.Run(name, func(t *testing.T) {
			if c.variant == noAcks {
				testlevel.Long(t, "its plans take most of a minute")
			}
			t.Parallel()
			r, err := testharness.Run(t, c.on(t, c.outbox), testharness.OnlyScenes("^several events waited"))
			testharness.WantOutcome(t, c.want, r, err)
			if c.want == "pass" && len(r.Doubts) > 0 {
				t.Errorf("a right relay has the doubts %q", r.Doubts)
			}
		})
	}
}
