package outside_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The module testdata/outbox runs watermill's outbox and its RabbitMQ subscriber.
func TestOutboxOfATeam(t *testing.T) {
	testlevel.Long(t, "it compiles a module with many libraries")
	testTeam(t, "testdata/outbox", "EFFECTONCE_PLANS=6", 4)
}
