package scenarios

import (
	"net/http"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
)

// Middleware makes a [Handler] of an Idempotency-Key middleware. The kit supplies the endpoint and the requests, and mount puts
// that endpoint behind the middleware, in any router:
//
//	scenarios.Middleware(idem.New(rdb).Wrap)
//
// Each request is a POST to /payments, with a JSON body and the headers Idempotency-Key and Authorization. The functions in edit
// change it before it is sent, for example to copy the key into another header.
//
// The endpoint has an effect outside the store, and answers 201 with JSON. Sometimes it writes no status, which means 200. If its
// work fails, it answers 500. The middleware may save the response up to a second after it has sent it.
//
// The client repeats a request until it gets a 2xx, or the answer that a plain duplicate of a finished request gets. When the kit
// compares such answers, it ignores each word with a digit, because that may be an id.
//
// The kit learns these choices from plain requests, and states them in the result:
//   - If a duplicate gets the first response, each replay must be a 2xx with the same JSON value and media type.
//   - If the middleware keeps only a 200, or only a 201, the endpoint answers with that status.
//   - If the middleware replays a 500, the client goes on with a new key.
//
// Two users with one key must be kept apart, unless the test has [OneUser]. They differ in the header Authorization. If your code reads
// the user elsewhere, copy it there in an edit function. For an endpoint with dedup code of its own, use [Webhook].
func Middleware(mount func(endpoint http.Handler) http.Handler, edit ...func(*http.Request)) Handler {
	return handlertest.Middleware(mount, edit)
}

// Difference is a part in which two requests with one key differ; see [KeepsApart].
type Difference = config.Difference

// The differences.
const (
	OtherBody  = config.OtherBody
	OtherRoute = config.OtherRoute // the path, a parameter in it, the query or the method
	OtherUser  = config.OtherUser  // the header Authorization
)

// KeepsApart says that a [Middleware] tells such requests apart, although they have the same key. The second one must run, or get
// a status other than 2xx. That is the default for OtherUser. For the others, a test without this option only says what happened.
//
// The other routes are /refunds, /payments/1/refunds, /payments/2/refunds, /payments with a query, and PATCH /payments.
func KeepsApart(differences ...Difference) Option {
	return func(c *config.Config) { c.KeptApart = append(c.KeptApart, differences...) }
}

// OneUser says that all callers of a [Middleware] may see each other's responses, as in a service with one client.
func OneUser() Option { return func(c *config.Config) { c.OneUser = true } }
