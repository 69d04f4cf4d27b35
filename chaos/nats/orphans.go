package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// expire lets AckWait run out for some of the messages that consumers have in their hands.
func (s *Server) expire(which func(delivery) bool) error {
	var subjects []string
	s.mu.Lock()
	inOrder := func(a, b message) int { return cmp.Compare(a.sequence, b.sequence) } // as the server repeats them
	for _, m := range slices.SortedFunc(maps.Keys(s.held), inOrder) {
		if d := s.held[m]; which(d) {
			subjects = append(subjects, d.subject)
		}
	}
	s.mu.Unlock()
	var err error
	for _, subject := range subjects {
		err = errors.Join(err, s.answer(subject, []byte(nak)))
	}
	return err
}

const (
	orphansEvery = 100 * time.Millisecond
	// unreadTicks is for how many of these intervals a message may be on its way to a consumer.
	unreadTicks = 10
)

// expireOrphans lets AckWait run out for messages that the server has sent to a dead consumer. [Connection.Expire] has done that
// already, but for a moment the server still sends such a message to the same address again, where nobody listens.
func (s *Server) expireOrphans(ctx context.Context) {
	unread := map[message]int{} // for how many ticks
	for tick := time.NewTicker(orphansEvery); ; {
		select {
		case <-ctx.Done():
			tick.Stop()
			return
		case <-tick.C:
		}
		// An error means that the consumer is gone.
		_ = s.expire(func(d delivery) bool { return d.to.isCut() })
		for _, c := range s.consumers() {
			_ = s.expireUnread(ctx, c, unread)
		}
	}
}

// consumers returns those that acknowledge their messages.
func (s *Server) consumers() (all []consumer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c, policy := range s.policies {
		if policy != jetstream.AckNonePolicy {
			all = append(all, c)
		}
	}
	return all
}

// expireUnread does the same for messages that no consumer has ever received.
func (s *Server) expireUnread(ctx context.Context, c consumer, unread map[message]int) error {
	info, err := s.info(ctx, c)
	if err != nil || info.NumAckPending == 0 {
		return err
	}
	for sequence := info.AckFloor.Stream + 1; sequence <= info.Delivered.Stream; sequence++ {
		m := message{c, sequence}
		s.mu.Lock()
		_, isHeld := s.held[m]
		isKnown := isHeld || s.isFinished(m)
		s.mu.Unlock()
		if isKnown {
			delete(unread, m)
		} else if unread[m]++; unread[m]%unreadTicks == 0 {
			// The server reads only the two sequence numbers: that of the message, and that of any delivery.
			subject := fmt.Sprintf("%s%s.%s.1.%d.%d.0.0", ackPrefix, c.stream, c.name, sequence, info.Delivered.Consumer)
			if err := s.answer(subject, []byte(nak)); err != nil {
				return err
			}
		}
	}
	return nil
}
