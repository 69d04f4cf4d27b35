package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// boundaryConn is one connection through the boundary of a space.
type boundaryConn struct {
	*space
	inside, node net.Conn
	isKafkaGo    bool // see [boundaryConn.placeholderTopics]
}

// insideEnd is the Broker's end of a boundaryConn.
type insideEnd struct {
	net.Conn
	node net.Conn
}

// Close stops the wait for a reply. A request that was written before still reaches the node.
func (e insideEnd) Close() error {
	_ = e.node.SetReadDeadline(time.Now()) // it fails if the boundaryConn has ended
	return e.Conn.Close()
}

// DialContext connects to a node through the boundary.
func (s *space) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	node, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		node.Close()
		return nil, net.ErrClosed
	}
	brokerEnd, boundaryEnd := net.Pipe()
	c := &boundaryConn{space: s, inside: boundaryEnd, node: node}
	s.running.Go(c.serve)
	return insideEnd{brokerEnd, node}, nil
}

func (c *boundaryConn) serve() {
	closeBoth := func() {
		c.inside.Close()
		c.node.Close()
	}
	defer closeBoth()
	stop := context.AfterFunc(c.ctx, closeBoth)
	defer stop()
	for {
		if err := c.next(); err != nil {
			return
		}
	}
}

// next reads one request and answers it.
func (c *boundaryConn) next() error {
	frame, err := readFrame(c.inside)
	if err != nil {
		return err
	}
	q, err := parseRequest(frame)
	if err != nil {
		return err
	}
	reply, err := c.answer(q)
	if err != nil || reply == nil {
		return err
	}
	_, err = c.inside.Write(reply)
	return err
}

// answer returns the reply to a request, nil if the client expects none.
func (c *boundaryConn) answer(q *request) ([]byte, error) {
	key := kmsg.Key(q.message.Key())
	switch {
	case key == kmsg.ApiVersions: // it names nothing, and a client may try any version
		c.isKafkaGo = q.message.GetVersion() == 0
		return q.exchange(c.node)
	case !isConfined(key):
		return c.refuse(q, errors.New("it could reach what belongs to others")), nil
	case q.message.GetVersion() > q.message.MaxVersion():
		return nil, c.recordRefusal(q, fmt.Errorf("its version %d is too new to be read", q.message.GetVersion()))
	}
	if err := q.decode(); err != nil {
		return nil, err
	}
	topics, err := c.toCluster(q.message)
	if err != nil {
		return c.refuse(q, err), nil
	}
	q.encode()
	reply, err := c.send(q, topics)
	if err != nil || !expectsReply(q.message) {
		return nil, err
	}
	response, err := q.decodeReply(reply)
	if err != nil {
		return nil, err
	}
	placeholders := c.placeholderTopics(q.message, response)
	c.toClient(response)
	if listing, ok := response.(*kmsg.MetadataResponse); ok {
		listing.Topics = append(listing.Topics, placeholders...)
	}
	return q.encodeReply(response), nil
}

// send passes on a translated request.
func (c *boundaryConn) send(q *request, topics []string) ([]byte, error) {
	reply, isSent, err := c.copyMissingTopics(q, topics)
	if isSent || err != nil {
		return reply, err
	}
	if !expectsReply(q.message) {
		_, err := c.node.Write(q.frame)
		return nil, err
	}
	return q.exchange(c.node)
}

func expectsReply(message kmsg.Request) bool {
	produce, isProduce := message.(*kmsg.ProduceRequest)
	return !isProduce || produce.Acks != 0
}

// recordRefusal returns the error for a refused request, and keeps it for Topics and Close.
func (c *boundaryConn) recordRefusal(q *request, why error) error {
	err := fmt.Errorf("kafka: your code has sent the request %s, which is refused on an existing cluster because %w; leave it out of the test, or use the broker in the test's process",
		kmsg.NameForKey(q.message.Key()), why)
	c.fail(err)
	return err
}

// refuse answers in place of the cluster.
func (c *boundaryConn) refuse(q *request, why error) []byte {
	err := c.recordRefusal(q, why)
	if !expectsReply(q.message) {
		return nil
	}
	response := q.message.ResponseKind()
	setError(reflect.ValueOf(response).Elem(), err.Error())
	return q.encodeReply(response)
}

// setError puts an error into each field of a reply that can hold one, and reports whether there is such a field. A list
// whose elements can hold an error gets one element.
func setError(v reflect.Value, text string) (isSet bool) {
	for f, value := range v.Fields() {
		switch {
		case f.Name == "ErrorCode":
			value.SetInt(int64(kerr.ClusterAuthorizationFailed.Code))
			isSet = true
		case f.Name == "ErrorMessage" && value.Kind() == reflect.Pointer:
			value.Set(reflect.ValueOf(&text))
		case value.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
			list := reflect.MakeSlice(f.Type, 1, 1)
			if setError(list.Index(0), text) {
				value.Set(list)
				isSet = true
			}
		}
	}
	return isSet
}
