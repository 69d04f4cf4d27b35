package checker

import "github.com/effectonce/effectonce/model"

// afterWindow follows a log with [model.ResultsShared]. Once one message may repeat, the data cannot tell whose repeat
// it shows.
type afterWindow struct {
	isShared, isOver bool
	mayBeUndone      bool // by a forgotten event that came again
}

// allows takes each event before its message does. It reports whether the event is a wrong result that proves nothing.
func (w *afterWindow) allows(m *message, e *model.DeliveryEvent) bool {
	switch e.What {
	case model.WindowOver:
		w.isOver = w.isShared
	case model.Acknowledged:
		w.mayBeUndone = w.mayBeUndone || w.isOver && m.kind != "" && m.forgotten != never && m.acks > 0
	case model.ResultBeyond:
		return w.isOver
	case model.ResultShort:
		return w.mayBeUndone
	}
	return false
}
