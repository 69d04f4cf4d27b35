package adapters

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/chaos"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Loop is a team's own consume loop or outbox relay, and its broker. The packages kafkatest, natstest and rabbittest below
// scenarios fill it in.
type Loop struct {
	// Broker starts a broker with one topic and one group of consumers. Plans run side by side, and each has its own broker.
	Broker func(ctx context.Context, partitions int) (Broker, error)
	// Run is one instance of the team's program. It runs until ctx ends. If it returns earlier, the kit starts it again.
	Run func(ctx context.Context, env LoopEnv) error
	// OpenWriter is set if Run is an outbox relay, see scenarios.Database.Relay. It opens one process that writes events.
	OpenWriter func(env LoopEnv) (Writer, error)
	// Body makes the body of a message. nil: the body is JSON with the fields id, customer and amount.
	Body func(id string) []byte
	// Key and Headers make the rest of a message; nil: the kit chooses the key, and there are no headers. One of Body, Key and
	// Headers must depend on the id.
	Key     func(id string) []byte
	Headers func(id string) map[string]string
	// Topic and Group are the names that the team's program uses; empty: the broker chooses them.
	Topic, Group string

	// Acks says that the broker acknowledges single messages, as NATS JetStream does. Kafka commits offsets.
	Acks bool
	// Declares says that a message reaches the loop only once the loop has declared its queue or consumer. The kit then
	// publishes when [BrokerProxy].Trouble of an instance is empty, and not before the first instance starts.
	Declares bool
	// Faults are the ways in which the broker breaks.
	Faults []BrokerFault
	Words  deliverylog.BrokerWords
	_      struct{}
}

// BodyOf returns the body of a message.
func (l *Loop) BodyOf(id string) []byte {
	if l.Body != nil {
		return l.Body(id)
	}
	return fmt.Appendf(nil, `{"id": %q, "customer": "c1", "amount": 1}`, id)
}

// LoopEnv is what the kit passes to [Loop].Run: the surroundings of one instance.
type LoopEnv struct {
	Env                // Addr is the proxy of the instance in front of its database; empty if the harness has no Upstream
	Client BrokerProxy // what [Broker].Connect has returned
	// Message returns the message that the loop has read. value is its body, its key, a header, or any text with the id.
	Message func(value []byte) Message
	_       struct{}
}

// Broker is a message broker that the kit can break, with one topic and one group of consumers. Each message has an offset in its
// partition. A stream of NATS JetStream is one partition, and its sequence numbers are the offsets.
type Broker interface {
	// Send appends a message to a partition and returns its offset. A broker that drops a duplicate returns that of the first copy.
	Send(ctx context.Context, m Outgoing) (offset int64, err error)
	// Published returns all messages, in the order of each partition. It consumes none.
	Published(ctx context.Context) ([]Publication, error)
	// Committed returns how far the group has come in each partition. The answer must be exact only if no instance
	// is connected.
	Committed(ctx context.Context) ([]Progress, error)
	// Elsewhere returns the bodies that lie in other topics, such as a retry topic.
	Elsewhere(ctx context.Context) ([]Elsewhere, error)
	// Connect opens a proxy for one instance.
	Connect(ctx context.Context, hooks CommitHooks) (BrokerProxy, error)
	// Lease names the deadline after which another consumer gets a message. It completes "the lease is …".
	Lease(context.Context) string
	// Rewind moves the group back to an offset. No instance is connected.
	Rewind(ctx context.Context, partition int, offset int64) error
	Close() error
}

// Skipper is implemented by a [Broker] whose partitions can begin later than at the offset 0. All plans share the loop's
// database, and a loop may remember a message there by its offset. So no two plans may use the same one.
type Skipper interface {
	// SkipTo lets all partitions begin at an offset. They are empty, and no instance is connected.
	SkipTo(ctx context.Context, offset int64) error
}

// Disturbance names a [BrokerFault].
type Disturbance string

// Elsewhere is a message in another topic.
type Elsewhere struct {
	Topic  string
	Body   []byte
	Labels []byte // the key and the values of the headers, which may hold the id
	IsRead bool   // the loop will get it again, as from its own topic
	// Reader names the other consumers that get it, in the same way in each plan; empty: there are none. The kit finds out
	// whether they try the effect. ReadAt is when the first of them got the message; zero: none has.
	Reader string
	ReadAt time.Time
	Passed bool // nobody will get it any more
	// ExpiresAfter is when the broker deletes it without passing it on; zero: never, as far as the loop has declared.
	ExpiresAfter time.Duration
	_            struct{}
}

// Progress is how far a group has come in one partition. Nobody reads the messages again for which [Progress.Has] is true.
type Progress struct {
	Next    int64          // the group has finished all messages before it
	Single  map[int64]bool // single messages behind it that are acknowledged
	GivenUp map[int64]int  // messages that the broker delivers no more, because they came too often; with the number of deliveries
}

// Has reports whether the message at an offset is finished or given up.
func (p Progress) Has(offset int64) bool {
	return offset < p.Next || p.Single[offset] || p.GivenUp[offset] > 0
}

// Add notes a commit.
func (p *Progress) Add(c Commit) {
	if !c.Single {
		p.Next = c.Next
		return
	}
	if p.Single == nil {
		p.Single = map[int64]bool{}
	}
	p.Single[c.Next-1] = true
}

// Commit says that a group has finished all messages of a partition before Next. If Single, it has acknowledged only the last of
// them.
type Commit struct {
	Partition int
	Next      int64
	Single    bool
	Detail    string // for people: how a message was ended, if not by an ack
}

// Has reports whether the commit covers the message at an offset.
func (c Commit) Has(offset int64) bool { return offset == c.Next-1 || offset < c.Next && !c.Single }

// CommitAnswer is what happens to a commit.
type CommitAnswer = chaos.Answer

// The answers.
const (
	PassCommit      = chaos.Pass
	RefuseCommit    = chaos.Refuse
	LoseCommitReply = chaos.LoseReply
)

// CommitHooks are called for the commits of one instance. A request can hold several commits, and is refused or loses its reply
// as a whole.
type CommitHooks struct {
	// Before decides what happens to a commit before the broker has seen it.
	Before func(Commit) CommitAnswer
	// After is called once the broker has accepted a commit, before the client knows.
	After func(Commit)
}

// BrokerProxy stands between one instance and the broker.
type BrokerProxy interface {
	// Cut ends all connections at once, as when the process dies. The broker then takes the instance for dead.
	Cut(ctx context.Context)
	// Expire makes the broker take the instance for dead, and the instance does not know it.
	Expire(ctx context.Context) error
	// Trouble says in a sentence why the instance may not have received any message; empty: it has joined the group.
	Trouble() string
	// Received names the first message that the instance has got, such as "offset 0"; empty: none.
	Received() string
	// IsConsuming reports whether the instance is a member of the group, or subscribed, right now.
	IsConsuming() bool
	// Seen describes the instance in the failure of a loop that has stopped: "is no member of the group; last fetch 12s ago".
	Seen() string
	// OnRequest lets decide break each request, apart from the commits of the plan's own messages. A name reads as "publish to
	// orders-dead", and is the same in each plan.
	OnRequest(decide func(name string, hasReply bool) (refuse, loseReply bool))
	OnPublish(PublishHook)
	// PublishTrouble says in a sentence why the broker may have no message of the instance; empty: the proxy knows no reason.
	PublishTrouble() string
	Close() error
}
