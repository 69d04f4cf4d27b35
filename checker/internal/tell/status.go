package tell

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// tellStatus sets the text for the end of a delivery over HTTP. It takes the status out of the detail, which leaves the body.
func tellStatus(e *messagelog.Step, isOfMiddleware bool) {
	words := fmt.Sprintf("answered %d", e.Status)
	isSuccess := e.Status/100 == 2
	body, isOfWebhook := strings.CutPrefix(e.Detail, fmt.Sprintf("status %d: ", e.Status))
	cause, isUnanswered := strings.CutPrefix(body, "no response: ")
	switch {
	case e.What == deliverylog.Acknowledged:
		if !isSuccess {
			words += ", which acknowledges"
		}
	case !isOfWebhook && isOfMiddleware:
		words += ", which the client misses"
		body = ""
	case !isOfWebhook:
		words += ", but the handler returns an error"
	case isUnanswered && e.Status == http.StatusBadGateway: // the kit has made this status up
		words = "gave no response"
		body = cause
	case isSuccess:
		words += ", which does not acknowledge"
	}
	e.Detail = body
	e.Text = tell(&e.Event, map[deliverylog.Step]string{e.What: words})
}
