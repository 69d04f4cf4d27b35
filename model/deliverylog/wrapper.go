package deliverylog

// The steps that only the log of a wrapper has.
const (
	// WrapperReturned comes before the acknowledgement of its delivery. Its Detail is [ResultOfDelivery] and a number, or says
	// what else the wrapper has returned.
	WrapperReturned Step = "result-returned"
	// UnusualKey says that some stores confuse the message's key with another one. The wrapper may refuse such a key, unless
	// Detail is [PlainKey].
	UnusualKey Step = "unusual-key"
	// OfMiddleware says that the wrapper is an Idempotency-Key middleware, and that each delivery is a client's request.
	// Detail is [InSameProcess] if one server receives all requests.
	OfMiddleware Step = "of-middleware"
	// KeyReplaced says that the middleware has replayed a failure, so that the client goes on with a new key.
	KeyReplaced Step = "key-replaced"
	// ReusedKey says that the request has the key of another one. Detail is the part in which they differ, such as "body". The
	// middleware may refuse such a request.
	ReusedKey Step = "reused-key"
)

// ResultOfDelivery begins the detail of a result that the work of the same message has made.
const ResultOfDelivery = "that of delivery "

// PlainKey is the detail of a key that is a UUID. Only the other key of its plan is unusual.
const PlainKey = "plain"
