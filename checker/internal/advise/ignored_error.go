package advise

import (
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file is for a delivery that met an error, and was acknowledged without its effect.

func adviseOnIgnoredError(by trace, fault deliverylog.Event) Advice {
	later := by.Changes(fault.At, by.Returned+1)
	failed := by.StepHitBy(fault)
	isCommit := strings.HasSuffix(strings.ToUpper(fault.Detail), "COMMIT")
	acknowledgement, _ := by.Last(deliverylog.Acknowledged)
	isWebhook := acknowledgement.Status > 0
	switch {
	case by.triedAgain(fault.At):
		return Shows("The delivery met an error, tried again, and returned nil without the effect.")
	case fault.What == deliverylog.EffectPanics:
		return Shows("The handler recovered from the panic, and returned nil.").So("Turn the panic into an error.")
	case fault.What == deliverylog.EffectFails && messagelog.HTTPRequest.MatchString(fault.Detail):
		return Shows("The provider answered with an error status, and the message was acknowledged.").
			So("Return the error, so that the message comes again. An HTTP client reports a status such as 503 in the response, and not as an error.").
			At(failed)
	case later != nil:
		return Shows("The delivery met an error, sent %s, and returned nil without the effect.", later[0].QuotedRequest()).
			So("Return the error, so that the message comes again. If you keep it as a dead letter, tell the kit with m.PutAside or DeadLetters.").
			At(failed)
	case isWebhook: // the error may be lost at its call, or where errors become responses
		return Shows("The delivery met an error, and answered %d without the effect.", acknowledgement.Status).
			So("Return the error to the sender: answer only after the commit, and with a status that makes it try again. " +
				"Follow the error from its request up to the response.").At(failed)
	case fault.What == deliverylog.ContextEnded && strings.HasPrefix(fault.Detail, deliverylog.AfterReply):
		// The error belongs to the code's next call, which has sent nothing.
		return Shows("The context ended after a reply, and the delivery returned nil without the effect.").
			So("Return the error of the call that follows that reply, also if it is Commit.")
	case isCommit:
		return Shows("The COMMIT failed, and the handler returned nil.").So("Return the error of Commit.").At(failed)
	}
	return Shows("The delivery met an error, and returned nil without the effect.").
		So("Return the error, so that the message comes again.").At(failed)
}

// wroteStatusBefore reports whether a webhook had written its status by then.
func (t trace) wroteStatusBefore(at time.Duration) bool {
	written, found := t.Last(deliverylog.StatusWritten)
	return found && written.At <= at
}

func adviseOnEarlyStatus(by trace) Advice {
	written := messagelog.Last(by.Where(is(deliverylog.StatusWritten)))
	unfinished := "its work was done"
	isCommit := func(e *messagelog.Step) bool { return e.At >= written.At && e.Verb() == "COMMIT" }
	if by.Where(isCommit) != nil {
		unfinished = "the commit"
	}
	return Shows("The status %s was written before %s, so the error could not change it.", written.Detail, unfinished).
		So("Write the status only after the commit.").At(written)
}
