package kafka

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func FuzzRequestHeader(f *testing.F) {
	for _, version := range []int16{0, 12} {
		f.Add(new(kmsg.RequestFormatter).AppendRequest(nil, &kmsg.MetadataRequest{Version: version}, 1)[sizeBytes:])
	}
	f.Fuzz(func(t *testing.T, sent []byte) {
		frame := withSize(append(make([]byte, sizeBytes), sent...))
		if q, err := parseRequest(frame); err == nil && !bytes.HasSuffix(sent, q.body) {
			t.Errorf("the body is %q", q.body)
		}
	})
}
