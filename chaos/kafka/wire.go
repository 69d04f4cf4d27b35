package kafka

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	sizeBytes        = 4
	correlationBytes = 4
	maxFrame         = 100 << 20 // the limit of a real broker, socket.request.max.bytes
)

// notKafkaError names the protocol of a client that does not speak Kafka.
type notKafkaError string

func (e notKafkaError) Error() string { return "kafka: the client speaks " + string(e) }

// readFrame reads one request or reply with its size.
func readFrame(r io.Reader) ([]byte, error) {
	size := make([]byte, sizeBytes)
	if _, err := io.ReadFull(r, size); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size)
	if n > maxFrame {
		return nil, notKafkaError(protocolOf(size))
	}
	frame := make([]byte, sizeBytes+int(n))
	copy(frame, size)
	_, err := io.ReadFull(r, frame[sizeBytes:])
	return frame, err
}

// protocolOf guesses a protocol from its first bytes.
func protocolOf(start []byte) string {
	switch {
	case start[0] == 0x16 && start[1] == 3: // a handshake record of TLS
		return "TLS"
	case bytes.HasPrefix(start, []byte("GET ")), bytes.HasPrefix(start, []byte("POST")), bytes.HasPrefix(start, []byte("PRI ")):
		return "HTTP"
	}
	return fmt.Sprintf("a protocol that starts with %q", start[:min(len(start), 8)])
}

// request is one request of a consumer.
type request struct {
	frame   []byte
	body    []byte // the end of the frame, after the header
	message kmsg.Request
}

func parseRequest(frame []byte) (*request, error) {
	r := kbin.Reader{Src: frame[sizeBytes:]}
	key, version := r.Int16(), r.Int16()
	r.Int32()          // correlation id
	r.NullableString() // client id
	message := kmsg.RequestForKey(key)
	if message == nil {
		return nil, notKafkaError(protocolOf(frame))
	}
	message.SetVersion(version)
	if message.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if !r.Ok() {
		return nil, fmt.Errorf("kafka: short header of %s", kmsg.NameForKey(key))
	}
	return &request{frame: frame, body: r.Src, message: message}, nil
}

// decode fills the message from the body.
func (q *request) decode() error {
	if err := q.message.ReadFrom(q.body); err != nil {
		return fmt.Errorf("kafka: %s: %w", kmsg.NameForKey(q.message.Key()), err)
	}
	return nil
}

// encode makes a frame of the changed message.
func (q *request) encode() {
	header := len(q.frame) - len(q.body)
	q.frame = withSize(q.message.AppendTo(q.frame[:header:header]))
	q.body = q.frame[header:]
}

// exchange sends the request and waits for the reply.
func (q *request) exchange(broker io.ReadWriter) ([]byte, error) {
	if _, err := broker.Write(q.frame); err != nil {
		return nil, err
	}
	reply, err := readFrame(broker)
	if err != nil {
		return nil, err
	}
	if len(reply) < sizeBytes+correlationBytes {
		return nil, errors.New("kafka: short reply")
	}
	return reply, nil
}

// decodeReply reads a reply to the request.
func (q *request) decodeReply(reply []byte) (kmsg.Response, error) {
	response := q.message.ResponseKind()
	r := kbin.Reader{Src: reply[sizeBytes+correlationBytes:]}
	if hasTags(response) {
		kmsg.SkipTags(&r)
	}
	if err := response.ReadFrom(r.Src); err != nil {
		return nil, fmt.Errorf("kafka: reply to %s: %w", kmsg.NameForKey(q.message.Key()), err)
	}
	return response, nil
}

// encodeReply makes a frame of a reply to the request.
func (q *request) encodeReply(response kmsg.Response) []byte {
	const correlation = sizeBytes + 2 + 2 // after the request's key and version
	frame := make([]byte, sizeBytes, 256)
	frame = append(frame, q.frame[correlation:correlation+correlationBytes]...)
	if hasTags(response) {
		frame = append(frame, 0)
	}
	return withSize(response.AppendTo(frame))
}

// hasTags says whether the header of a reply has tags. ApiVersions has none in any version, because the client does not
// know yet which versions the broker speaks.
func hasTags(response kmsg.Response) bool {
	return response.IsFlexible() && kmsg.Key(response.Key()) != kmsg.ApiVersions
}

func withSize(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-sizeBytes))
	return frame
}
