package rows

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A path is what the code does for a new message, for a duplicate, after failed work, or in a takeover. A place is a request or an
// effect on a path. Each kind of test learns its places from runs, and gets its scenes from the table in this file.

// Row is a cause, with the faults that stand for it.
type Row struct {
	Cause model.Cause
	When  string // completes "when …"
	// OverHTTP stands for When in the test of a middleware; empty: the words are the same.
	OverHTTP string
	// Tags are those of the row's scenes. A row without any appears only beside a harm.
	Tags   []Tag
	Faults []Fault
}

// Fault is one way to break each place of a kind.
type Fault struct {
	Name  plan.Fault
	At    Moment
	Title string // with {place} for the name of the place
	Then  Sequel
	Tag   Tag // empty: the first of its row
	// IsVariant says that another fault of the row meets the same place in a similar way. Where a plan takes seconds, only the
	// path of a new message gets the variants.
	IsVariant bool
	// TimesOut says that the code sees a timeout, in place of a cancellation or a broken connection.
	TimesOut bool
	// AnnouncesDeadline says that the code can read the deadline from the start. The plan has to wait for it then.
	AnnouncesDeadline bool
	// HoldsSecond says that the worker stands at the place until a second message has come. It is for workers that read ahead.
	HoldsSecond bool
}

// IsDeadline reports whether the fault needs a caller, whose deadline ends the context.
func (f Fault) IsDeadline() bool { return f.TimesOut && f.Name == plan.ContextCancelled }

// IsAboutRetries reports whether a rival comes while or after the driver repeats the broken request.
func (f Fault) IsAboutRetries() bool {
	return f.Then == RivalBeforeRetry || f.Then == RivalAfterRetries
}

// Moment says when a fault meets which kind of place. Its value completes "not tried …".
type Moment string

// The moments.
const (
	BeforeEffect Moment = "before an effect"
	InCall       Moment = "during a provider's call"
	AfterEffect  Moment = "right after an effect"
	AtRequest    Moment = "at a request"
	AfterReply   Moment = "between two requests"

	// WithTimeout only counts the timeouts at a request apart from its other faults.
	WithTimeout Moment = "with a timeout"
)

// NoCall is why a fault in a provider's call cannot happen at an effect. The effect then has no such moment. Message.Apply stands for
// such a call.
const NoCall = "that effect is no request to a provider"

// IsAtEffect reports whether the moment is one of an effect, and not of a request.
func (m Moment) IsAtEffect() bool { return m != AtRequest && m != AfterReply }

// Sequel is what happens between a fault and the redelivery. The zero value is nothing.
type Sequel int

// The sequels.
const (
	LeaseThenRival    Sequel = iota + 1 // the lease ends, a rival gets the message, and the worker goes on
	RivalThenLease                      // the same in the other order
	RivalBeforeRetry                    // a rival gets the message before the worker's next request
	RivalAfterRetries                   // the same, but first the fault outlasts the driver's retries
)

// Tag is the kind of fault that a scene is about. It decides to which row the scene belongs.
type Tag string

// The tags, in the words of a pass.
const (
	Duplicates    Tag = "duplicates"
	Races         Tag = "races"
	Crashes       Tag = "crashes"
	Shutdowns     Tag = "shutdowns"
	Stalls        Tag = "stalls"
	FailedEffects Tag = "failed effects"
	LostRequests  Tag = "lost requests"
	LostReplies   Tag = "lost replies"
	ServerErrors  Tag = "server errors"
	Timeouts      Tag = "timeouts"
	Outages       Tag = "outages"
	BrokerFaults  Tag = "broker faults"
	LateCommits   Tag = "late commits"
	SimilarKeys   Tag = "similar keys"
	SlowWork      Tag = "slow work"
	ReusedKeys    Tag = "reused keys"
	ServerCrash   Tag = "a server crash"
)

// All returns the rows in the order in which a result shows them.
func All() []Row {
	return []Row{
		{Cause: Redelivery, When: "the message comes again", OverHTTP: "a request comes again", Tags: []Tag{Duplicates}},
		{Cause: model.Race, When: "two workers race", OverHTTP: "two requests race", Tags: []Tag{Races}},
		failedWork(),
		shutdown(),
		{Cause: SlowEndpoint, When: "the work is slow", OverHTTP: "the endpoint is slow", Tags: []Tag{SlowWork}},
		crash(),
		storeError(),
		expiredLease(),
		{Cause: BrokerFault, When: "the broker fails", Tags: []Tag{BrokerFaults}},
		{Cause: LateCommit, When: "a writer commits late", Tags: []Tag{LateCommits}},
		{Cause: UnusualKey, When: "two keys look alike", Tags: []Tag{SimilarKeys}},
		{Cause: ReusedKey, When: "a key has another request", Tags: []Tag{ReusedKeys}},
		{Cause: Delay, When: "the message comes again later", OverHTTP: "a request comes again later"},
		{Cause: OtherMessage, When: "another message comes", OverHTTP: "another request comes"},
		{Cause: DeferredRelease, When: "a worker releases after DONE"},
		{Cause: CleanUp, When: "the clean-up runs"},
		{Cause: WrongClock, When: "a clock is wrong"},
	}
}

func failedWork() Row {
	return Row{Cause: model.FailedWork, When: "the work fails", OverHTTP: "the endpoint fails or panics", Tags: []Tag{FailedEffects}, Faults: []Fault{
		{Name: plan.EffectRequestLost, At: BeforeEffect, Title: "{place} failed at first"},
		{Name: plan.EffectReplyLost, At: BeforeEffect, Title: "the provider's response to {place} was lost"},
	}}
}

// shutdown has both moments of a request, because pgx gives a request up when its context ends, and go-redis does not.
func shutdown() Row {
	const ends = plan.ContextCancelled
	return Row{Cause: model.Shutdown, When: "the service shuts down", OverHTTP: "the client gives up", Tags: []Tag{Shutdowns}, Faults: []Fault{
		{Name: ends, At: BeforeEffect, Title: "the program shut down right before {place}"},
		{Name: ends, At: AfterEffect, Title: "the program shut down right after {place}"},
		{Name: ends, At: InCall, Title: "the program shut down during {place}"},
		{Name: ends, At: AfterReply, Title: "the program shut down right after {place}", IsVariant: true},
		{Name: ends, At: AtRequest, Title: "the program shut down during {place}"},
		{Name: ends, At: BeforeEffect, TimesOut: true, Title: "the caller's deadline passed right before {place}"},
		{Name: ends, At: AfterEffect, TimesOut: true, Title: "the caller's deadline passed right after {place}"},
		{Name: ends, At: InCall, TimesOut: true, Title: "the caller's deadline passed during {place}"},
		{Name: ends, At: AtRequest, TimesOut: true, Title: "the caller's deadline passed during {place}", IsVariant: true},
		{Name: ends, At: AfterEffect, TimesOut: true, AnnouncesDeadline: true, Title: "the caller's deadline passed as announced, right after {place}"},
		{Name: ends, At: BeforeEffect, HoldsSecond: true, Title: "a worker held a second message, and shut down right before {place}"},
		{Name: ends, At: AtRequest, HoldsSecond: true, Title: "a worker held a second message, and shut down during {place}"},
	}}
}

func crash() Row {
	return Row{Cause: model.CrashedWorker, When: "a worker crashes", OverHTTP: "a server crashes", Tags: []Tag{Crashes}, Faults: []Fault{
		{Name: plan.Crash, At: BeforeEffect, Title: "a worker crashed right before {place}"},
		{Name: plan.Crash, At: AfterEffect, Title: "a worker crashed right after {place}"},
		{Name: plan.Panic, At: BeforeEffect, Title: "{place} panicked", IsVariant: true},
		{Name: plan.Crash, At: AtRequest, Title: "a worker crashed right before {place}"},
		{Name: plan.Crash, At: BeforeEffect, HoldsSecond: true, Title: "a worker held a second message, and crashed right before {place}"},
		{Name: plan.Crash, At: AtRequest, HoldsSecond: true, Title: "a worker held a second message, and crashed right before {place}"},
	}}
}

func storeError() Row {
	tags := []Tag{LostRequests, LostReplies, ServerErrors, Timeouts, Outages, ServerCrash}
	return Row{Cause: model.StoreError, When: "the store fails", Tags: tags, Faults: []Fault{
		{Name: plan.RequestLost, At: AtRequest, Title: "the request {place} was lost", IsVariant: true},
		{Name: plan.ReplyLost, At: AtRequest, Tag: LostReplies, Title: "the reply to {place} was lost"},
		{Name: plan.ServerError, At: AtRequest, Tag: ServerErrors, Title: "the server failed {place}"},
		{Name: plan.Conflict, At: AtRequest, Tag: ServerErrors, Title: "a serialization failure hit {place}", IsVariant: true},
		{Name: plan.ServerError, At: AtRequest, Tag: ServerErrors, TimesOut: true, Title: "the server cancelled {place} at a timeout", IsVariant: true},
		{Name: plan.RequestLost, At: AtRequest, Tag: Timeouts, TimesOut: true, Title: "{place} timed out before the server had it"},
		{Name: plan.ReplyLost, At: AtRequest, Tag: Timeouts, TimesOut: true, Title: "{place} timed out after the server had it", IsVariant: true},
		{Name: plan.Outage, At: AtRequest, Tag: Outages, Title: "an outage began at {place}"},
		{Name: plan.ReplyLost, At: AtRequest, Tag: LostReplies, Then: RivalBeforeRetry, Title: "the reply to {place} was lost, and a rival came"},
		{Name: plan.ReplyLost, At: AtRequest, Tag: LostReplies, Then: RivalAfterRetries, Title: "each reply to {place} was lost, and a rival came"},
	}}
}

// expiredLease has the pause after a reply before the held request, because only the latter can run into the client's timeout.
func expiredLease() Row {
	const standsStill = "a worker stood still for longer than its lease, "
	return Row{Cause: model.ExpiredLease, When: "a worker outlasts its lease", OverHTTP: "a lease ends", Tags: []Tag{Stalls}, Faults: []Fault{
		{Name: plan.Stall, At: BeforeEffect, Then: LeaseThenRival, Title: standsStill + "right before {place}"},
		{Name: plan.Stall, At: AfterEffect, Then: LeaseThenRival, Title: standsStill + "right after {place}"},
		{Name: plan.Stall, At: AfterReply, Then: LeaseThenRival, Title: standsStill + "right after {place}"},
		{Name: plan.Stall, At: AfterReply, Then: RivalThenLease, Title: "a worker stood still right after {place}, until a rival had come and the lease was over", IsVariant: true},
		{Name: plan.Stall, At: AtRequest, Then: LeaseThenRival, Title: "the request {place} came later than the lease"},
	}}
}
