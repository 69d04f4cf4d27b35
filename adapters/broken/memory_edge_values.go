package broken

import (
	"errors"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// Flaws that only an unusual amount shows.
const (
	zeroIsNoEffect  Flaw = "zero-is-no-effect" // an effect with amount 0 is not written
	amountAbsolute  Flaw = "amount-absolute"   // the sign is lost
	amountIsChecked Flaw = "amount-is-checked" // a refund has a negative amount, and is refused
)

// Flaws of comparing two nonces, two tokens or two reasons.
const (
	nonceByPrefix   Flaw = "nonce-by-prefix"
	tokenByPrefix   Flaw = "token-by-prefix"
	tokenIsDouble   Flaw = "token-is-double"   // tokens are large numbers, and a double cannot tell two neighbours apart
	reasonMakesDead Flaw = "reason-makes-dead" // a dead letter without a reason is taken for an unfinished message

	// emptyIsNull is correct: an empty result comes back as none.
	emptyIsNull Flaw = "empty-is-null"
)

var errNotPositive = errors.New("the amount must be positive")

// committed returns the effect as the store writes it; false: it writes none.
func (m *Memory) committed(e model.Effect) (model.Effect, bool) {
	switch m.flaw {
	case zeroIsNoEffect:
		return e, e.Amount != 0
	case amountAbsolute:
		e.Amount = max(e.Amount, -e.Amount)
	}
	return e, true
}

// isCurrent reports whether a token belongs to the record's claim.
func (m *Memory) isCurrent(r *row, token string) bool {
	switch m.flaw {
	case tokenByPrefix:
		return token != "" && strings.HasPrefix(r.token, token)
	case tokenIsDouble:
		kept, _ := strconv.ParseFloat(r.token, 64)
		presented, err := strconv.ParseFloat(token, 64)
		return err == nil && kept == presented
	}
	return r.token == token
}

// firstLargeToken is where tokens begin if their upper digits name a server.
const firstLargeToken = 1 << 60

func (m *Memory) sameNonce(r *row, nonce string) bool {
	return nonce != "" && (nonce == r.nonce || m.flaw == nonceByPrefix && r.nonce != "" && strings.HasPrefix(nonce, r.nonce))
}

// isDead reports whether a record is a dead letter.
func (m *Memory) isDead(r *row) bool {
	return r.state == model.Dead && m.flaw != BuriedTakenOver && (m.flaw != reasonMakesDead || r.reason != "")
}
