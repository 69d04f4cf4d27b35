package outside_test

import "testing"

// The module testdata/outbox runs watermill's outbox and its RabbitMQ subscriber.
func TestOutboxOfATeam(t *testing.T) { testTeam(t, "testdata/outbox", "EFFECTONCE_PLANS=6", 4) }
