package messagelog

import "github.com/effectonce/effectonce/model/deliverylog"

// afterWindow follows a log with [deliverylog.ResultsShared], in which several messages change the same watched data. Once the dedup window
// of one message is over, that message may repeat, and the data cannot tell whose repeat it shows.
type afterWindow struct {
	isShared    bool
	isOver      bool // the results are shared, and the window of some message is over
	mayBeUndone bool // a forgotten event came again, and may have undone a later one
}

// excuses reports whether the event is a wrong result that proves nothing. It has to see each event before [Message.note] does.
func (w *afterWindow) excuses(m *Message, e *deliverylog.Event) bool {
	switch e.What {
	case deliverylog.WindowOver:
		w.isOver = w.isShared
	case deliverylog.Acknowledged:
		isForgottenEvent := m.Kind != "" && m.Forgotten != Never
		if w.isOver && isForgottenEvent && m.acks > 0 {
			w.mayBeUndone = true
		}
	case deliverylog.ResultBeyond:
		return w.isOver
	case deliverylog.ResultShort:
		return w.mayBeUndone
	}
	return false
}
