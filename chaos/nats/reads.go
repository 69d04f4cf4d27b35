package nats

import (
	"maps"
	"time"
)

// Read is the first delivery of a message to any consumer. It keeps the content, because a work queue deletes the
// message after its ack.
type Read struct {
	At            time.Time
	Subject       string
	Headers, Data []byte
	_             struct{}
}

// Reads returns the reads of a stream, by sequence number.
func (s *Server) Reads(stream string) map[uint64]Read {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.reads[stream])
}

func (s *Server) noteRead(m message, f frame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reads[m.stream] == nil {
		s.reads[m.stream] = map[uint64]Read{}
	}
	if _, isKnown := s.reads[m.stream][m.sequence]; !isKnown {
		s.reads[m.stream][m.sequence] = Read{At: time.Now(), Subject: f.subject, Headers: f.headers, Data: f.payload}
	}
}
