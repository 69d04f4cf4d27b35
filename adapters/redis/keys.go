package redis

import (
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

const (
	keyPrefix          = "effectonce:"
	maxNamespace       = 128
	maxMicro     int64 = 1 << 53 // Redis compares doubles, which are exact for integers up to here
)

// slot has the keys of one partition. records is a prefix.
type slot struct {
	records, done, counter, ledger string
	number                         string
}

// namespacePrefix returns the start of every key of a namespace. The length marks the end of the name, so no other
// namespace has the same prefix.
func namespacePrefix(namespace string) string {
	return keyPrefix + "{" + strconv.Itoa(len(namespace)) + ":" + namespace + ":"
}

func layoutKey(namespace string) string { return namespacePrefix(namespace) + "layout}" }

func newSlots(namespace string, partitions int) []slot {
	slots := make([]slot, partitions)
	for p := range slots {
		number := strconv.Itoa(p)
		base := namespacePrefix(namespace) + number + "}:"
		slots[p] = slot{records: base + "r:", done: base + "d", counter: base + "c", ledger: base + "l", number: number}
	}
	return slots
}

// recordKey returns the partition of a message and the key of its record.
func (s *Store) recordKey(consumer, messageID string) (*slot, string) {
	name := strconv.Itoa(len(consumer)) + ":" + consumer + messageID
	p := &s.slots[crc32.ChecksumIEEE([]byte(name))%uint32(len(s.slots))]
	return p, p.records + name
}

// checkNamespace allows only characters that are safe in a client name, in a MATCH pattern and in a hash tag.
func checkNamespace(namespace string) error {
	if namespace == "" {
		return errors.New("the namespace is empty")
	}
	if len(namespace) > maxNamespace {
		return fmt.Errorf("the namespace is longer than %d bytes", maxNamespace)
	}
	for _, c := range []byte(namespace) {
		letter := c|0x20 >= 'a' && c|0x20 <= 'z'
		digit := c >= '0' && c <= '9'
		if !letter && !digit && !strings.ContainsRune("._-:/@+=,#", rune(c)) {
			return fmt.Errorf("the namespace %q contains %q; allowed are letters, digits and ._-:/@+=,#", namespace, c)
		}
	}
	return nil
}

// checkTime returns a time in the form that the scripts expect.
func checkTime(op, what string, t time.Time) (string, error) {
	if t.IsZero() {
		return "", errs.Refused(op, what+" is zero")
	}
	micro, ok := microseconds(t)
	if !ok {
		return "", errs.Refused(op, what+" is "+t.UTC().Format(time.RFC3339)+", more than 2^53 µs away from 1970")
	}
	return strconv.FormatInt(micro, 10), nil
}

// checkLease returns the end of a lease in the form that the scripts expect.
func checkLease(op string, now time.Time, lease time.Duration) (string, error) {
	if lease < time.Microsecond {
		return "", errs.Refused(op, "the lease "+lease.String()+" is shorter than 1µs")
	}
	return checkTime(op, "the end of the lease", now.Add(lease))
}

// microseconds rounds down. It returns false if a double cannot hold the result exactly.
func microseconds(t time.Time) (int64, bool) {
	if t.Before(time.UnixMicro(-maxMicro)) || t.After(time.UnixMicro(maxMicro)) {
		return 0, false
	}
	return t.UnixMicro(), true
}

// cutOff returns the limit of a Prune. A time outside the range of records is replaced by one before or after all of
// them, because it selects the same records.
func cutOff(before time.Time) string {
	micro, ok := microseconds(before)
	switch {
	case ok:
	case before.Before(time.Unix(0, 0)):
		micro = -maxMicro
	default:
		micro = 2 * maxMicro
	}
	return strconv.FormatInt(micro, 10)
}

// encodeRow joins fields into one row of the ledger. Each field follows its length, because it can contain any byte.
func encodeRow(fields ...string) string {
	var b strings.Builder
	for _, f := range fields {
		b.WriteString(strconv.Itoa(len(f)))
		b.WriteByte(':')
		b.WriteString(f)
	}
	return b.String()
}

func decodeRow(row string, fields ...*string) error {
	for _, f := range fields {
		length, rest, found := strings.Cut(row, ":")
		n, err := strconv.Atoi(length)
		if !found || err != nil || n < 0 || n > len(rest) {
			return fmt.Errorf("ledger row: invalid field at %q", row)
		}
		*f, row = rest[:n], rest[n:]
	}
	if row != "" {
		return fmt.Errorf("ledger row: unexpected %q after the last field", row)
	}
	return nil
}

func effectRow(consumer, messageID string, e model.Effect) string {
	return encodeRow(consumer, messageID, e.ID, e.Account, strconv.FormatInt(e.Amount, 10))
}

func parseEffectRow(row string) (model.Applied, error) {
	var a model.Applied
	var amount string
	if err := decodeRow(row, &a.Consumer, &a.MessageID, &a.Effect.ID, &a.Effect.Account, &amount); err != nil {
		return model.Applied{}, err
	}
	n, err := strconv.ParseInt(amount, 10, 64)
	if err != nil {
		return model.Applied{}, fmt.Errorf("ledger row: amount: %w", err)
	}
	a.Effect.Amount = n
	return a, nil
}
