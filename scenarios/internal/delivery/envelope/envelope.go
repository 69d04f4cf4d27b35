// Package envelope finds an id or a body inside a message or a request, in whatever encoding.
package envelope

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// Forms are the ways in which a text can lie in an envelope, such as the JSON of a dead letter: as it is, as a JSON string, and in base64.
type Forms [][]byte

// minForm is the length below which base64 leaves nothing to recognise.
const minForm = 3

// Of returns all forms of a text.
func Of(text []byte) (all Forms) {
	if len(text) < minForm {
		return Forms{text}[:min(1, len(text))]
	}
	texts := [][]byte{text}
	if inside, err := json.Marshal(json.RawMessage(text)); err == nil && !bytes.Equal(inside, text) {
		texts = append(texts, inside) // JSON inside JSON loses its spaces
	}
	for _, t := range texts {
		quoted, _ := json.Marshal(string(t)) // a string has no error
		all = append(all, t, quoted[1:len(quoted)-1])
		for before := range 3 {
			all = append(all, inBase64(t, before, base64.RawStdEncoding), inBase64(t, before, base64.RawURLEncoding))
		}
	}
	return all
}

// inBase64 encodes a text that begins after some other bytes. It leaves out the characters that also depend on its neighbours.
func inBase64(text []byte, before int, e *base64.Encoding) []byte {
	const bitsOfByte, bitsOfCharacter = 8, 6
	coded := e.EncodeToString(append(make([]byte, before), text...))
	first := (before*bitsOfByte + bitsOfCharacter - 1) / bitsOfCharacter
	return []byte(coded[first : (before+len(text))*bitsOfByte/bitsOfCharacter])
}

// IsIn reports whether an envelope holds the text.
func (f Forms) IsIn(value []byte) bool {
	return slices.ContainsFunc(f, func(form []byte) bool { return bytes.Contains(value, form) })
}

// OnWire returns an id as text, and in the binary forms of a UUID or an integer.
func OnWire(id string) [][]byte {
	all := [][]byte{[]byte(id)}
	if n, err := strconv.ParseUint(id, 10, 64); err == nil {
		big, little := binary.BigEndian.AppendUint64(nil, n), binary.LittleEndian.AppendUint64(nil, n)
		return append(all, big[4:], little[:4]) // the low half, which also fits an int4
	}
	digits := strings.ReplaceAll(id, "-", "")
	if uuid, err := hex.DecodeString(digits); err == nil {
		all = append(all, uuid, []byte(digits))
	}
	return all
}
