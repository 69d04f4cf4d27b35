package model

import "fmt"

// Message is one delivery to a whole consumer, which the kit tests from the outside.
type Message struct {
	Consumer, ID string
	Body         []byte
	// Delivery is 1 at the first delivery of the message and one more at each redelivery.
	Delivery int
	Effect   Effect
}

// Result is what a consumer answers to a delivery.
type Result int

// The results of a delivery.
const (
	ResultApplied   Result = iota // the consumer processed the message now
	ResultDuplicate               // the message had been processed before: acknowledge it
	ResultInFlight                // another delivery is processing the message: do not acknowledge it
	ResultBuried                  // the message is a dead letter: acknowledge it without processing
)

func resultWords() []string { return []string{"applied", "duplicate", "in-flight", "buried"} }

// String returns the word that histories use.
func (r Result) String() string {
	if r < 0 || int(r) >= len(resultWords()) {
		return fmt.Sprintf("result-%d", int(r))
	}
	return resultWords()[r]
}

// Known reports whether r is one of the results above.
func (r Result) Known() bool { return r >= 0 && int(r) < len(resultWords()) }
