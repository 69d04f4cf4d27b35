package looptest

import (
	"bytes"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// A loop may keep its claims in its broker, as in a key-value bucket of NATS. The log then needs those requests, as it needs
// those to a database: they show when a delivery began, and how long it was at work.

// bucketWatcher is an [adapters.BrokerProxy] whose broker has such buckets.
type bucketWatcher interface {
	OnBucketReply(tell func(name, reply string, content []byte))
}

func (x *execution) logBucketRequest(c *consumer, name, reply string, content []byte) {
	if c.Client.Received() == "" || c.IsDead() { // it still starts
		return
	}
	x.lockPublished()
	defer x.Mu.Unlock()
	c.usesBucket = true
	e := deliverylog.Event{Worker: c.Env.Worker, What: deliverylog.Statement, Detail: name + " → " + reply, IsUnowned: true}
	isInRequest := func(id []byte) bool { return bytes.Contains(content, id) }
	for _, m := range x.published() {
		if slices.ContainsFunc(m.onWire, isInRequest) {
			e = x.deliveryAt(c, m, name).event(e.What, e.Detail)
			break
		}
	}
	x.Add(e)
}

// noteCutBucket is for a fault that ends the consumer's connection. The other messages that it has at work may then be unable to
// save their effects. The caller holds x.Mu.
func (x *execution) noteCutBucket(c *consumer, hit *message) {
	hasOthersAtWork := slices.ContainsFunc(x.messages, func(m *message) bool {
		d := c.latest[m]
		return m != hit && d != nil && !d.ended
	})
	if c.usesBucket && hasOthersAtWork {
		x.Add(deliverylog.Event{Message: hit.number, Worker: c.Env.Worker, What: deliverylog.NetworkBroken})
	}
}
