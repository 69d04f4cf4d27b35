package checker

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/effectonce/effectonce/checker/wording"
)

// MatrixCell is one cell of the guarantee matrix. It counts what happened to the effects of messages.
type MatrixCell struct {
	EffectMode string `json:"style"` // the column: how a consumer writes its effect
	FaultClass string `json:"class"` // the row: the class of faults
	// NotTried says why this combination did not run.
	NotTried string `json:"not_tried,omitempty"`
	// Guaranteed is true if each effect must be written exactly once. Other cells are only measured.
	Guaranteed bool `json:"promised"`
	Plans      int  `json:"plans"`
	Messages   int  `json:"messages"`
	Faults     int  `json:"troubles"` // how often a fault of the class fired
	Lost       int  `json:"lost"`     // messages without an effect
	Dead       int  `json:"dead"`     // dead letters, also without an effect; only the consumer itself could replay them
	Once       int  `json:"once"`
	Repeated   int  `json:"repeated"` // messages with more than one effect within their dedup window
	Extra      int  `json:"extra"`    // effects beyond the first of each message
	Reversed   int  `json:"reversed"` // extra external effects that were corrected afterwards
	// Deliveries counts the calls in which a worker asked for one of the messages.
	Deliveries int `json:"deliveries,omitempty"`
	// Unavoidable counts the extra external effects that no store could have prevented, because the message was not DONE yet
	// when their worker got its claim.
	Unavoidable int `json:"unavoidable_repeats,omitempty"`
}

// Add adds the counts of another cell with the same effect mode and fault class.
func (c *MatrixCell) Add(d MatrixCell) {
	c.Plans += d.Plans
	c.Messages += d.Messages
	c.Faults += d.Faults
	c.Lost += d.Lost
	c.Dead += d.Dead
	c.Once += d.Once
	c.Repeated += d.Repeated
	c.Extra += d.Extra
	c.Reversed += d.Reversed
	c.Deliveries += d.Deliveries
	c.Unavoidable += d.Unavoidable
}

// EnoughMessages is how many messages a cell needs to say "exactly once".
const EnoughMessages = 200

// Verdict returns the counts in words. It says "exactly once" only if that is guaranteed, and held for [EnoughMessages].
func (c *MatrixCell) Verdict() string {
	switch {
	case c.NotTried != "":
		return "not tried"
	case c.Messages == 0:
		return "nothing happened"
	case c.Lost > 0 && c.Extra > 0:
		return fmt.Sprintf("lost %d and %s of %d", c.Lost, duplicates(c.Extra), c.Messages)
	case c.Lost > 0:
		return fmt.Sprintf("lost %d of %d", c.Lost, c.Messages)
	case c.Extra > 0:
		return fmt.Sprintf("%s of %d", duplicates(c.Extra), c.Messages)
	}
	once := c.Messages - c.Dead
	text := fmt.Sprintf("%d of %d once", once, c.Messages)
	if c.Guaranteed && once >= EnoughMessages {
		text = fmt.Sprintf("exactly once, %d", once)
	}
	if c.Dead > 0 {
		text += fmt.Sprintf(", dead letters %d", c.Dead)
	}
	return text
}

func duplicates(n int) string {
	if n == 1 {
		return "1 duplicate"
	}
	return fmt.Sprintf("%d duplicates", n)
}

// Matrix is the guarantee matrix of one store.
type Matrix []MatrixCell

// String returns the matrix as a table with a row for each fault class and a column for each effect mode.
func (m Matrix) String() string {
	var styles, classes []string
	cells := map[[2]string]*MatrixCell{}
	for i := range m {
		c := m[i]
		if cells[[2]string{c.EffectMode, c.FaultClass}] == nil {
			cells[[2]string{c.EffectMode, c.FaultClass}] = &c
		}
		styles, classes = wording.AppendNew(styles, c.EffectMode), wording.AppendNew(classes, c.FaultClass)
	}
	var b strings.Builder
	measured := false
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "\t%s\n", strings.Join(styles, "\t"))
	for _, class := range classes {
		fmt.Fprint(w, class)
		why := ""
		for _, style := range styles {
			c := cells[[2]string{style, class}]
			if c == nil {
				fmt.Fprint(w, "\t-")
				continue
			}
			why = cmp.Or(why, c.NotTried)
			mark := ""
			if c.NotTried == "" && !c.Guaranteed {
				mark, measured = " *", true
			}
			fmt.Fprintf(w, "\t%s%s", c.Verdict(), mark)
		}
		if why != "" {
			fmt.Fprintf(w, "\t%s", why)
		}
		fmt.Fprintln(w)
	}
	w.Flush()
	if measured {
		b.WriteString("* no guarantee: commit the effect with DONE, or use a unique key, an idempotency key or a forward-only state\n")
	}
	return b.String()
}
