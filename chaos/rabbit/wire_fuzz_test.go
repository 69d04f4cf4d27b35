package rabbit

import (
	"bytes"
	"testing"
)

// FuzzCommand checks that the proxy survives any bytes, and reads again what it writes.
func FuzzCommand(f *testing.F) {
	nested := table{{name: "x-death", kind: arrayKind, inner: table{{kind: tableKind, inner: table{{name: "queue", kind: textKind, value: []byte("q")}}}}}}
	f.Add((&command{method: queueDeclare, queue: "q", arguments: nested}).encode())
	f.Add((&command{method: basicPublish, properties: &properties{class: make([]byte, 4), size: 2, headers: nested}, body: [][]byte{{1}, {2}}}).encode())
	f.Fuzz(func(t *testing.T, frames []byte) {
		c, err := newReader(bytes.NewReader(frames)).next()
		if err != nil {
			return
		}
		written := c.encode()
		if again, err := newReader(bytes.NewReader(written)).next(); err != nil || !bytes.Equal(again.encode(), written) {
			t.Errorf("%x is not read back: %v", written, err)
		}
	})
}
