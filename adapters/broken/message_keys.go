package broken

import (
	"strconv"
	"strings"
)

// Flaws of the text under which a store keeps a message: two messages get the same key.
const (
	KeysJoined Flaw = "keys-joined" // consumer and id are joined by a separator that both may contain
	KeysFolded Flaw = "keys-folded" // upper and lower case are the same
	KeysCut    Flaw = "keys-cut"    // ids are cut to the width of the column
)

// messageKey is the key of a [Memory], which can have all three flaws.
func messageKey(flaw Flaw, consumer, id string) string {
	switch flaw {
	case KeysFolded:
		id = strings.ToLower(id)
	case KeysCut:
		id = id[:min(len(id), 255)]
	}
	return joinedKey(flaw, consumer, id)
}

// joinedKey joins a consumer and a message id. The consumer's length keeps the two apart.
func joinedKey(flaw Flaw, consumer, id string) string {
	if flaw == KeysJoined {
		return consumer + ":" + id
	}
	return strconv.Itoa(len(consumer)) + ":" + consumer + id
}
