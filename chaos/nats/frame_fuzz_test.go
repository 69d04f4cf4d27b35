package nats

import (
	"bufio"
	"bytes"
	"testing"
)

func FuzzFrame(f *testing.F) {
	for _, seed := range []string{"PING\r\n", "PUB a b 2\r\nhi\r\n", "HMSG a 1 b 1 3\r\nxhi\r\n", "PUB a 9223372036854775807\r\n"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, sent []byte) {
		if got, err := readFrame(bufio.NewReader(bytes.NewReader(sent))); err == nil && !bytes.HasPrefix(sent, got.raw) {
			t.Errorf("the proxy would forward %q", got.raw)
		}
	})
}
