package nats

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go/jetstream"
)

// OnBucketReply tells a function of each request to a key-value bucket, right before the client gets its reply. A name reads as
// "CREATE sent", and a reply as "OK" or "nil". content has the key.
func (c *Connection) OnBucketReply(tell func(name, reply string, content []byte)) {
	c.onBucketReply.Store(&tell)
}

// bucketRequest waits for its reply.
type bucketRequest struct {
	name    string
	isRead  bool
	content []byte
}

// noteBucketRequest ignores any other frame of the client.
func (l *link) noteBucketRequest(f frame) {
	if f.reply == "" {
		return
	}
	for _, prefix := range []string{apiPrefix + "DIRECT.GET.KV_", apiPrefix + "STREAM.MSG.GET.KV_", "$KV."} {
		rest, isOfBucket := strings.CutPrefix(f.subject, prefix)
		if !isOfBucket {
			continue
		}
		bucket, _, _ := strings.Cut(rest, ".")
		r := bucketRequest{name: "GET " + bucket, isRead: strings.HasPrefix(prefix, apiPrefix), content: f.raw}
		if !r.isRead {
			r.name = nameOfWrite(bucket, f.headers)
		}
		l.bucketRequests.Store(f.reply, r)
	}
}

// Each of these headers says that the key of a bucket is gone.
const (
	OperationHeader = "KV-Operation"       // a client has deleted it
	MarkerHeader    = "Nats-Marker-Reason" // it has expired
)

func nameOfWrite(bucket string, headers []byte) string {
	const expectedRevision = "Nats-Expected-Last-Subject-Sequence: "
	switch {
	case bytes.Contains(headers, []byte(OperationHeader)):
		return "DEL " + bucket
	case bytes.Contains(headers, []byte(expectedRevision+"0"+newline)):
		return "CREATE " + bucket
	case bytes.Contains(headers, []byte(expectedRevision)):
		return "PUT " + bucket + " IF REVISION ?"
	}
	return "PUT " + bucket
}

// noteBucketReply ignores any other frame of the server.
func (l *link) noteBucketReply(f frame) {
	waiting, isReply := l.bucketRequests.LoadAndDelete(f.subject)
	tell := l.onBucketReply.Load()
	if isReply && tell != nil {
		r := waiting.(bucketRequest)
		(*tell)(r.name, r.summarize(f), r.content)
	}
}

// summarize shows none of the user's data. A direct read has its status in the first line of its headers, and any other reply is JSON.
func (r bucketRequest) summarize(reply frame) string {
	var answer struct {
		Type  string
		Error *jetstream.APIError
	}
	isJSON := json.Unmarshal(reply.payload, &answer) == nil
	isOfAPI := !r.isRead || strings.HasPrefix(answer.Type, "io.nats.jetstream")
	isGone := bytes.Contains(reply.headers, []byte(OperationHeader)) || bytes.Contains(reply.headers, []byte(MarkerHeader))
	switch {
	case bytes.HasPrefix(reply.headers, []byte("NATS/1.0 404")), isGone:
		return "nil"
	case bytes.HasPrefix(reply.headers, []byte("NATS/1.0 503")):
		return "error 503: no responders"
	case isJSON && isOfAPI && answer.Error != nil:
		return fmt.Sprintf("error %d: %s", answer.Error.Code, answer.Error.Description)
	case r.isRead:
		return "a value"
	}
	return "OK"
}
