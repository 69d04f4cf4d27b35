package advise

import (
	"fmt"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/internal/deliveries"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Explainer implements [deliveries.Explainer].
type Explainer struct{}

// explanation returns the advice for one kind of violation, and the sentence that completes "When …, ".
type explanation func(*deliveries.Violation) (sentence string, a Advice)

func explanations() [deliveries.Kinds]explanation {
	return [...]explanation{
		deliveries.SurplusInData:    explainSurplus,
		deliveries.RepeatedEffect:   explainRepeat,
		deliveries.RefusedDuplicate: explainRefusedDuplicate,
		deliveries.AckWithoutEffect: explainEarlyAck,
		deliveries.Hang:             explainHang,
		deliveries.EndlessRefusal:   explainRefusal,
		deliveries.MissingAck:       explainMissingAck,
		deliveries.WrongResult:      explainWrongResult,

		deliveries.RepeatAfterStop:       inLoop((*Loop).explainStop),
		deliveries.RepeatedDeadLetter:    inLoop((*Loop).explainDeadLetters),
		deliveries.NoAckAtAll:            inLoop((*Loop).explainNoAck),
		deliveries.AsideAtShutdown:       inLoop((*Loop).explainAsideAtShutdown),
		deliveries.AsideWithoutFailure:   inLoop((*Loop).explainNeedlessAside),
		deliveries.CommitWithoutEffect:   inLoop((*Loop).explainLoss),
		deliveries.DroppedByBroker:       inLoop((*Loop).explainDrop),
		deliveries.MissingWithoutCommits: inLoop((*Loop).explainMissing),
		deliveries.FatalPanic:            inLoop((*Loop).explainPanic),
		deliveries.StalledLoop:           inLoop((*Loop).explainStall),
		deliveries.EndlessPoison:         inLoop((*Loop).explainPoison),
		deliveries.NeverHandled:          inLoop((*Loop).explainNeverHandled),
		deliveries.EffectsOutOfOrder:     explainOrderOfEffects,

		deliveries.PhantomEvent:       explainPhantom,
		deliveries.NewEventID:         explainNewID,
		deliveries.KeyInTwoPartitions: explainSpreadKey,
		deliveries.OvertakenEvent:     explainOvertaking,
		deliveries.UnpublishedEvent:   explainUnpublished,
		deliveries.StalledRelay:       explainStalledRelay,
		deliveries.EndlessPublish:     explainEndlessPublish,
	}
}

func inLoop(explain func(*Loop, *messagelog.Message) (string, Advice)) explanation {
	return func(v *deliveries.Violation) (string, Advice) {
		loop := NewLoop(messagelog.LoopOf(v.Log, v.Messages))
		return explain(&loop, v.Of)
	}
}

// Explain says what has happened, and adds the cause and the fix if the log shows them.
func (Explainer) Explain(v *deliveries.Violation) checker.Reason {
	sentence, a := explanations()[v.Kind](v)
	if v.Of.HasUnusualKey {
		a = OnUnusualKey(a, v.Log)
	}
	sentence = "When " + v.Log.Scene + ", " + sentence + "."
	if v.Log.Has(deliverylog.OfMiddleware) && !v.Log.OfRelay() {
		sentence = tell.InWordsOfHTTP(sentence)
		a = OnMiddleware(a, v.Of, v.Invariant)
	}
	isBlamed := a.Line != ""
	a = a.Complete(v.Log, v.Of, v.Invariant)
	if v.Log.Has(deliverylog.TimesOut) && !a.isGeneral {
		a.Remedy += " Treat a timeout like any other error."
	}
	return checker.Reason{
		Sentence:        sentence,
		Shows:           a.Facts,
		Advice:          a.Remedy,
		AdviceIsGeneral: a.isGeneral,
		NeedsRecipe:     a.needsRecipe,
		Source:          a.Line,
		SourceIsGeneral: a.Line != "" && !isBlamed,
	}
}

// DrawStory has one column for each worker.
func (Explainer) DrawStory(l *deliverylog.Log, r *checker.Reason) string {
	return tell.DrawStory(l, &tell.Violation{Invariant: r.Invariant, MessageID: r.MessageID, Shows: r.Shows, Advice: r.Advice, Source: r.Source})
}

// UnclearPlace uses the broker's word for a topic.
func (Explainer) UnclearPlace(l *deliverylog.Log, topic string) string {
	return fmt.Sprintf("your loop wrote to the %s %s, but no message of this test can be found in it; if it is for dead letters, call env.PutAside",
		tell.TermsOf(l).Topic, topic)
}
