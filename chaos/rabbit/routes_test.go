package rabbit

import (
	"testing"
	"time"
)

// Each client library chooses its own kind of integer, and some choose by the value.
func TestLimitsAreReadFromEachKindOfInteger(t *testing.T) {
	for kind, hundred := range map[byte][]byte{
		'b': {100},
		'B': {100},
		's': {0, 100},
		'u': {0, 100},
		'I': {0, 0, 0, 100},
		'i': {0, 0, 0, 100},
		'l': {0, 0, 0, 0, 0, 0, 0, 100},
		'L': {0, 0, 0, 0, 0, 0, 0, 100},
	} {
		l := limitsOf(table{
			{name: "x-message-ttl", kind: kind, value: hundred},
			{name: "x-delivery-limit", kind: kind, value: hundred},
		})
		if l.ttl != 100*time.Millisecond || l.deliveries != 100 {
			t.Errorf("kind %c: TTL %v, %d deliveries", kind, l.ttl, l.deliveries)
		}
	}
}

func TestUnsignedTTLHasNoSign(t *testing.T) {
	minute := []byte{0xea, 0x60} // 60,000 has the highest bit set
	if l := limitsOf(table{{name: "x-message-ttl", kind: 'u', value: minute}}); l.ttl != time.Minute {
		t.Errorf("TTL %v", l.ttl)
	}
}
