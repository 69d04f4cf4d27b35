package nats

import "testing"

func TestKeyThatIsGoneHasNoValue(t *testing.T) {
	for header, want := range map[string]string{
		"Nats-Sequence: 3":           "a value",
		"KV-Operation: DEL":          "nil",
		"Nats-Marker-Reason: MaxAge": "nil",
	} {
		reply := frame{headers: []byte("NATS/1.0" + newline + header + newline + newline)}
		if got := (bucketRequest{isRead: true}).summarize(reply); got != want {
			t.Errorf("%s: got %q, want %q", header, got, want)
		}
	}
}
