package envelope

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"testing"
)

func TestMessageIsFoundInEnvelope(t *testing.T) {
	body, other := []byte(`{"id": "4d1c-é>?", "customer": "c1"}`), []byte(`{"id": "5e2d-é>?", "customer": "c1"}`)
	inJSON := func(payload func([]byte) any) func([]byte) []byte {
		return func(b []byte) []byte {
			envelope, err := json.Marshal(map[string]any{"error": "no", "payload": payload(b)})
			if err != nil {
				t.Fatal(err)
			}
			return envelope
		}
	}
	envelopes := map[string]func([]byte) []byte{
		"as it was":  func(b []byte) []byte { return b },
		"bytes":      inJSON(func(b []byte) any { return b }),
		"text":       inJSON(func(b []byte) any { return string(b) }),
		"raw JSON":   inJSON(func(b []byte) any { return json.RawMessage(b) }),
		"two layers": inJSON(func(b []byte) any { return inJSON(func(b []byte) any { return json.RawMessage(b) })(b) }),
	}
	for before := range 4 {
		for name, e := range map[string]*base64.Encoding{"standard": base64.StdEncoding, "URL": base64.RawURLEncoding} {
			envelopes[fmt.Sprintf("base64, %s alphabet, after %d bytes", name, before)] = func(b []byte) []byte {
				return []byte(e.EncodeToString(append(bytes.Repeat([]byte("x"), before), append(b, "yz"...)...)))
			}
		}
	}
	forms := Of(body)
	for name, envelope := range envelopes {
		if !forms.IsIn(envelope(body)) {
			t.Errorf("%s: the message is not found in %s", name, envelope(body))
		}
		if forms.IsIn(envelope(other)) {
			t.Errorf("%s: another message is taken for it in %s", name, envelope(other))
		}
	}
}
