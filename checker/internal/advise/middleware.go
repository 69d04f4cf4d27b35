package advise

import (
	"cmp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// A middleware cannot put the effect into its transaction, and it answers with a status. So it has remedies of its own.

// OnMiddleware takes the advice that a handler would get.
func OnMiddleware(a Advice, m *messagelog.Message, violated model.InvariantID) Advice {
	l := m.Facts.Log
	if l.Has(deliverylog.ReusedKey) {
		return adviseOnReusedKey(l)
	}
	if repeats, _ := m.Repeats(l.Lease); violated == model.AtMostOneEffect && repeats != nil {
		if found, explains := adviseOnMissingSave(m, repeats[0]); explains {
			return found
		}
	}
	if violated == model.NoLostEffect && slices.ContainsFunc(tracesOf(m), trace.isAcknowledgedByRefusal) {
		return Advice{Facts: "An unfinished request got the same answer as a finished one, so the client could not tell them apart.", Line: a.Line}.
			So("Give these two different answers. Release the key if the endpoint fails, and give the claim a short lease.").withSafeClaim()
	}
	if violated == model.EveryMessageEnds && slices.ContainsFunc(tracesOf(m), func(t trace) bool { return t.Acknowledged }) {
		if len(messagelog.CausesIn(l)) == 0 {
			return Shows("The endpoint has succeeded and nothing was broken, but these duplicates do not get its response.").
				So("Answer a finished duplicate with the saved response, or with 409. A client retries each 5xx.")
		}
		return Shows("The endpoint has succeeded, but these duplicates do not get its response.").
			So("Save each success with context.WithoutCancel, and give the claim a short lease in case that fails.")
	}
	if a.Remedy == remedyFailsOpen {
		a.Remedy = "If the dedup check returns an error, answer 503, and do not call the endpoint."
	}
	a.Facts = tell.InWordsOfHTTP(a.Facts)
	a.Remedy = tell.InWordsOfHTTP(a.Remedy)
	if a.Remedy == "" && violated == model.DoneStaysDone {
		return a.So("Save the status, the Content-Type and all bytes of the body in one write, under the whole key. Until then, answer 409 to a duplicate.")
	}
	return a
}

// adviseOnReusedKey blames the request at which a request with a known key leaves the way of the first one.
func adviseOnReusedKey(l *deliverylog.Log) Advice {
	var traces []trace
	for _, m := range messagelog.Read(l) {
		traces = append(traces, tracesOf(m)...)
	}
	slices.SortFunc(traces, func(a, b trace) int { return cmp.Compare(a.Begun, b.Begun) })
	reuse := l.Events[slices.IndexFunc(l.Events, func(e deliverylog.Event) bool { return e.What == deliverylog.ReusedKey })]
	var hit messagelog.Step
	for _, t := range traces[1:] {
		if !isStep(hit) {
			hit = t.firstOtherReply(traces[0])
		}
	}
	found := Remedy("Let a request meet only the records of its own " + reuse.Detail + ", by their key or by a condition.")
	if reuse.Detail == "body" {
		found = Remedy("Compare a hash of the body with the saved one, and answer 422 if they differ.")
	}
	if !isStep(hit) {
		return found
	}
	return found.And(hit.QuotedRequest() + " met the record of the other " + reuse.Detail + ".").At(hit)
}

func (t trace) isAcknowledgedByRefusal() bool {
	answer, isAcknowledged := t.Last(deliverylog.Acknowledged)
	return isAcknowledged && answer.Status/100 != 2
}

// adviseOnMissingSave is for a request that has ended before its duplicate came, and has left no record.
func adviseOnMissingSave(m *messagelog.Message, r messagelog.Repeat) (found Advice, explains bool) {
	traces := tracesOf(m)
	a := traceOf(traces, m.Deliveries[r.First.Of])
	b := traceOf(traces, m.Deliveries[r.Second.Of])
	if a.Returned > b.Begun {
		return Advice{}, false
	}
	save := first(b.Changes(r.Second.At, messagelog.Never))
	lacksSave := isStep(save) && !slices.ContainsFunc(a.Changes(r.First.At, messagelog.Never), save.HasSameRequest)
	isInMemory := a.Requests() == nil && b.Requests() == nil
	isPlainDuplicate := len(messagelog.CausesIn(m.Facts.Log)) == 0 && !m.Facts.Has(deliverylog.TimePasses)
	release := first(slices.DeleteFunc(a.Changes(r.First.At, messagelog.Never), func(e messagelog.Step) bool {
		return slices.ContainsFunc(b.Requests(), e.HasSameRequest) // a success sends that, too
	}))
	mayLackSave := lacksSave || isInMemory
	switch {
	case a.Has(deliverylog.ContextEnded) && lacksSave && isStep(release):
		return Shows("The client gave up, and %s took the place of the save, although the effect had happened.", release.QuotedRequest()).
			So("Wait for the endpoint, and release the key only if that has failed. Save with context.WithoutCancel.").At(release), true
	case a.Has(deliverylog.ContextEnded) && b.isClean() && mayLackSave:
		return Shows("The client gave up, and the response was not saved.").So("Save it with context.WithoutCancel.").At(save), true
	case a.Has(deliverylog.StandsBefore) && a.isClean() && lacksSave:
		return Shows("The endpoint was slow, and its response was not saved.").So("Start the timeout of the save after the endpoint has returned.").At(save), true
	case isPlainDuplicate && (!isInMemory || hasOneServer(m.Facts.Log)):
		return adviseOnMissingRecord(a, b), true
	case isInMemory && m.Facts.Crashes() != nil:
		return Shows("The crash has erased the record.").So("Keep the records in a store that outlives the process."), true
	case isPlainDuplicate && a.Worker != b.Worker && b.Events[0].Detail != deliverylog.InSameProcess:
		return Shows("The duplicate came to another worker, which did not know the key.").
			So("Remember each key in a store that all servers share."), true
	}
	return Advice{}, false
}

func hasOneServer(l *deliverylog.Log) bool {
	return slices.ContainsFunc(l.Events, func(e deliverylog.Event) bool {
		return e.What == deliverylog.OfMiddleware && e.Detail == deliverylog.InSameProcess
	})
}

// adviseOnMissingRecord is for a duplicate that has run, although the first request had succeeded without a fault.
func adviseOnMissingRecord(original, duplicate trace) Advice {
	const saveSuccess = "Save each 2xx, also one without a body. A response without WriteHeader has the status 200."
	changes := original.Changes(0, messagelog.Never)
	write := messagelog.Last(changes)
	if isOnlyRelease := write.IsDeletion() && len(changes) == 2; isOnlyRelease {
		return Shows("The first request has succeeded, and %s took the place of its save.", write.QuotedRequest()).So(saveSuccess).At(write)
	}
	found := Shows("The first request has succeeded, and left no record that its duplicate found.").So(saveSuccess).At(write)
	lookUp := first(original.Requests())
	showsSameKey := lookUp.HasSameRequest(first(duplicate.Requests())) && strings.Contains(lookUp.Request(), "<m")
	if !showsSameKey {
		found.Remedy += " Check that a duplicate has the same key. A retry has a new port in RemoteAddr; if your service overwrites " +
			"that field, do so in the test, too."
	}
	return found
}
