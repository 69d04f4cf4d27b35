package instance

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A timeout is a variant of another fault: the context ends with DeadlineExceeded, or the client takes the end of its connection for
// a timeout. So the kit need not wait for a timer.

// timerDelay lets each timer for a deadline fire.
const timerDelay = 5 * time.Millisecond

// expiringContext has a deadline that passes when the kit says so. It has to be a root, because the end of a cancelled ancestor
// would reach each child as context.Canceled.
type expiringContext struct {
	context.Context // only for its values
	done            chan struct{}
	endChild        func()
	announced       time.Time // zero: the deadline is unknown until it has passed, so that no plan has to wait for it
	expiredAt       time.Time // set before done is closed
}

// Deadline matters because code may copy it to a context that ignores the cancel.
func (c *expiringContext) Deadline() (time.Time, bool) {
	if !c.announced.IsZero() {
		return c.announced, true
	}
	if c.Err() == nil {
		return time.Time{}, false
	}
	return c.expiredAt, true
}

func (c *expiringContext) Done() <-chan struct{} { return c.done }

func (c *expiringContext) Err() error {
	select {
	case <-c.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

// AfterFunc is how package context links the only child. Without it, that child would end a moment later, on a goroutine.
func (c *expiringContext) AfterFunc(endChild func()) (stop func() bool) {
	c.endChild = endChild
	return func() bool { return true }
}

// withExpiry is [context.WithCancel], with a second function that ends the context as a deadline does. That function
// first waits for the deadline, if the context announces one.
func withExpiry(parent context.Context, announcedAfter time.Duration) (ctx context.Context, cancel, expire func()) {
	root := &expiringContext{Context: context.WithoutCancel(parent), done: make(chan struct{})}
	if announcedAfter > 0 {
		root.announced = time.Now().Add(announcedAfter)
	}
	ctx, cancelChild := context.WithCancel(root)
	unlink := context.AfterFunc(parent, cancelChild)
	cancel = func() {
		unlink()
		cancelChild()
	}
	expire = sync.OnceFunc(func() {
		if announcedAfter > 0 {
			timeout.Pause(parent, time.Until(root.announced)+timerDelay)
		}
		root.expiredAt = time.Now()
		close(root.done)
		root.endChild()
	})
	return ctx, cancel, expire
}

// newContext returns the context of a call. end is for a fault.
func (s *Script) newContext(parent context.Context) (ctx context.Context, cancel, end func()) {
	if s.HasDeadline {
		return withExpiry(parent, s.DeadlineAfter)
	}
	ctx, cancel = context.WithCancel(parent)
	return ctx, cancel, cancel
}

func (s *Script) errorOfEnd() error {
	if s.HasDeadline {
		return context.DeadlineExceeded
	}
	return context.Canceled
}

// WhyNoTimeout completes "not tried where …". It is empty if the kit can make the client of a request see a timeout.
func (s *Stop) WhyNoTimeout() string {
	switch {
	case !s.IsOnKitsClient:
		return "the code opens its own client"
	case s.Request.Protocol == proxy.MySQL && s.Deadline.IsZero(): // its driver shows only the end of a context
		return "the driver hides it"
	}
	return ""
}

// LongestDeadlineWait is the usual value of [Stop.AwaitsDeadlineFor].
const LongestDeadlineWait = 2 * time.Second

// maxResends is how often go-redis sends a request again after a timeout.
const maxResends = 3

// timeOutRequest takes effect when the proxy ends the connection of the request.
func (s *Stop) timeOutRequest() {
	if c := s.connection(); c != nil {
		c.timedOut.Store(s)
	}
	if s.Request.Protocol == proxy.Redis && s.resends < maxResends {
		s.Call.Instance.host.timedOut.Store(s)
	}
}

// faultOfResend lets the driver's own retries time out, too, because the code would see no error otherwise.
func (s *Stop) faultOfResend() plan.Fault {
	h := s.Call.Instance.host
	earlier := h.timedOut.Load()
	if earlier == nil || earlier.Call != s.Call || earlier.text() != s.text() {
		return plan.NoFault
	}
	if !h.timedOut.CompareAndSwap(earlier, nil) {
		return plan.NoFault
	}
	s.timesOut = earlier.timesOut
	s.resends = earlier.resends + 1
	return s.timesOut
}

// AfterRequest is for the hook that calls [BeforeRequest], if its driver retries by itself. err is the driver's final result.
func AfterRequest(alive, request context.Context, err error) {
	isTimeout := errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
	if h := hostOfRequest(alive, request); h != nil && isTimeout {
		h.timedOut.Store(nil)
	}
}

// ErrorOfRequest is for the hook of a driver that hides the error of its socket. It returns what that driver gives at the deadline
// of a request, if the kit has let the request time out.
func ErrorOfRequest(alive, request context.Context, err error) error {
	if h := hostOfRequest(alive, request); h != nil && err != nil && h.hidesTimeout.Swap(false) {
		return context.DeadlineExceeded
	}
	return err
}

// hostOfRequest is nil outside a call. The client of a store outlives its instances, so only the request knows the current one.
func hostOfRequest(alive, request context.Context) *Host {
	return cmp.Or(HostOf(alive), HostOf(request))
}

// timeoutError first lets a near deadline pass, because code may ask its context instead of the error.
func (c *connection) timeoutError(s *Stop) error {
	s.Call.Instance.host.hidesTimeout.Store(s.Request.Protocol == proxy.MySQL && !s.Deadline.IsZero())
	if !s.Deadline.IsZero() && time.Until(s.Deadline) < s.AwaitsDeadlineFor {
		timeout.Pause(s.ofRequest, s.AwaitsDeadlineFor)
	}
	var cause error = injectedTimeout{}
	// The ReadTimeout of go-redis is an error of the socket alone, and only after that one does it send its request again.
	if s.Request.Protocol == proxy.Redis && s.timesOut == plan.ReplyLost && s.Deadline.IsZero() {
		cause = os.ErrDeadlineExceeded
	}
	return &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: cause}
}

// injectedTimeout matches both errors that a driver can return at a deadline.
type injectedTimeout struct{}

func (injectedTimeout) Error() string   { return "i/o timeout (injected by effectonce)" }
func (injectedTimeout) Timeout() bool   { return true }
func (injectedTimeout) Temporary() bool { return true }

func (injectedTimeout) Is(target error) bool {
	return target == os.ErrDeadlineExceeded || target == context.DeadlineExceeded
}
