package looptest

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// message is one message of a plan. The mutex of the execution guards what changes.
type message struct {
	adapters.Outgoing
	number int
	names  forms    // by which a text refers to it: its id, and whatever the team derives from the id
	whole  forms    // of its body
	onWire [][]byte // its id as a driver may send it
	defect string   // why no loop can handle it; empty: it is good
	faults []*fault

	copies     []copyAt
	deliveries int
	applied    []string // the names of its effects outside the loop's database
	aside      bool     // the loop has said so
	// As of the last [execution.look]:
	stored    []int // the deliveries whose effect is committed
	isRetried bool  // it waits in another topic that the loop reads
}

// copyAt is where a copy of a message lies.
type copyAt struct {
	partition int
	offset    int64
}

// outgoing builds a message in the team's format.
func outgoing(l *adapters.Loop, id, key string) adapters.Outgoing {
	out := adapters.Outgoing{ID: id, Key: []byte(key), Body: l.BodyOf(id)}
	if l.Key != nil {
		out.Key = l.Key(id)
	}
	if l.Headers != nil {
		out.Headers = l.Headers(id)
	}
	return out
}

// newMessage adds a message to the plan. Until it is published, nobody waits for it.
func (x *execution) newMessage(key string, faults ...*fault) *message {
	m := &message{Outgoing: outgoing(x.suite.Loop, playscenes.NewID(), key), faults: faults}
	for _, f := range faults {
		if f.spoil != nil {
			f.spoil(m)
		}
	}
	m.names, m.whole, m.onWire = formsOf([]byte(m.ID)), formsOf(m.Body), wireForms(m.ID)
	m.names = append(m.names, m.onWire[1:]...)
	if x.suite.bodyHasID {
		m.names = append(m.names, m.whole...)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.messages = append(x.messages, m)
	m.number = len(x.messages)
	return m
}

// wireForms returns an id as text, and in the binary forms of a UUID or an integer.
func wireForms(id string) [][]byte {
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

func (x *execution) publish(ctx context.Context, m *message, partition int) error {
	x.publishing.Lock()
	defer x.publishing.Unlock()
	offset, err := x.send(ctx, m.Outgoing, partition)
	if err != nil {
		return fmt.Errorf("scenarios: %s: publish a message: %w", x.suite.Name, err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if slices.Contains(m.copies, copyAt{partition, offset}) {
		x.suite.gaps.add("a message that is published twice, because the broker drops the second copy")
		return nil
	}
	m.copies = append(m.copies, copyAt{partition, offset})
	x.add(model.DeliveryEvent{Message: m.number, What: model.Published, Partition: partition, Offset: offset, Detail: string(m.Key)})
	if m.defect != "" {
		x.add(model.DeliveryEvent{Message: m.number, What: model.NeverWorks, Detail: m.defect})
	}
	if x.committed[partition].Has(offset) {
		x.add(model.DeliveryEvent{Message: m.number, What: model.CommittedEarly, Partition: partition, Offset: offset})
	}
	return nil
}

func (x *execution) send(ctx context.Context, out adapters.Outgoing, partition int) (int64, error) {
	if sender, is := x.broker.(adapters.Sender); is {
		out.Partition = partition
		return sender.Send(ctx, out)
	}
	if len(out.Headers) > 0 {
		return 0, errors.New("this broker takes no headers")
	}
	return x.broker.Publish(ctx, partition, out.Key, out.Body)
}

// find returns the message that a value belongs to; nil: there is none. The caller holds x.mu.
func (x *execution) find(value []byte) *message {
	at := slices.IndexFunc(x.messages, func(m *message) bool { return m.names.isIn(value) })
	if at < 0 { // a loop that ignores the error of its decoder is left with nothing
		at = slices.IndexFunc(x.messages, func(m *message) bool { return len(value) == 0 && m.defect != "" })
	}
	if at < 0 || len(x.messages[at].copies) == 0 {
		return nil
	}
	return x.messages[at]
}

// isBefore reports whether every copy of the message is committed. A shorter plan may publish no copy.
func (m *message) isBefore(committed []adapters.Progress) bool {
	return !slices.ContainsFunc(m.copies, func(at copyAt) bool { return !committed[at.partition].Has(at.offset) })
}

func (m *message) hasEffect() bool { return len(m.applied) > 0 || len(m.stored) > 0 }

// isOpen reports whether the loop still owes the message its effect.
func (m *message) isOpen() bool { return len(m.copies) > 0 && !m.hasEffect() && !m.aside }
