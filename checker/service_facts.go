package checker

// ServiceFact names a line of a test that states what no run can observe, and so turns off a default check. A failure that such a
// fact would excuse prints its line, and the gate's flag -forbid-risk takes its name.
type ServiceFact string

// The facts. Each has the name of its option, or of its field in a store.
const (
	AllowPartial     ServiceFact = "AllowPartial"
	OneAtATime       ServiceFact = "OneAtATime"
	OneInstance      ServiceFact = "OneInstance"
	DiesOnPanic      ServiceFact = "DiesOnPanic"
	OneUser          ServiceFact = "OneUser"
	IDs              ServiceFact = "IDs"
	AcceptsKey       ServiceFact = "AcceptsKey"
	RedeliveryWindow ServiceFact = "RedeliveryWindow" // only a window below an hour turns a check off
	LogsDeliveries   ServiceFact = "LogsDeliveries"
	OnlyFirstChanges ServiceFact = "OnlyFirstChanges"
)

// ServiceFacts lists all facts that a test can state.
func ServiceFacts() []ServiceFact {
	return []ServiceFact{
		AllowPartial, OneAtATime, OneInstance, DiesOnPanic, OneUser, IDs, AcceptsKey, RedeliveryWindow, LogsDeliveries, OnlyFirstChanges,
	}
}

// StatedFact is a [ServiceFact] of one test.
type StatedFact struct {
	Name ServiceFact `json:"name"`
	// Line shows the fact with its arguments, such as LogsDeliveries("audit").
	Line string `json:"line"`
}
