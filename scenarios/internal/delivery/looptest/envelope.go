package looptest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"slices"
)

// forms are the ways in which a text can lie in an envelope, such as the JSON of a dead letter: as it is, as a JSON string, and in base64.
type forms [][]byte

// minForm is the length below which base64 leaves nothing to recognise.
const minForm = 3

// formsOf returns all forms of a text.
func formsOf(text []byte) (all forms) {
	if len(text) < minForm {
		return forms{text}[:min(1, len(text))]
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

// isIn reports whether an envelope holds the text.
func (f forms) isIn(value []byte) bool {
	return slices.ContainsFunc(f, func(form []byte) bool { return bytes.Contains(value, form) })
}
