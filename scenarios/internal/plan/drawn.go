package plan

import (
	"errors"
	"fmt"
	"strconv"
)

// Drawn names a random plan by its seed. That is quick to write, so a run notes each plan before it begins. Where a plan
// is wanted (EFFECTONCE_PLAN), the text of a Drawn will do.
type Drawn struct {
	Tier   Tier
	Class  FaultClass // of the chaos tier
	Seed   uint64
	Number int
}

// String prints the name on one line.
func (d Drawn) String() string {
	class := ""
	if d.Class != "" {
		class = " class=" + string(d.Class)
	}
	return Header + "; drawn tier=" + string(d.Tier) + class + " seed=" + strconv.FormatUint(d.Seed, 10) + " number=" + strconv.Itoa(d.Number)
}

// ParseDrawn reads what String has printed.
func ParseDrawn(text string) (Drawn, error) {
	var d Drawn
	lines, _ := numberedLines(text)
	if len(lines) != 2 || lines[0] != Header {
		return d, errors.New("plan: not the name of a drawn plan")
	}
	if _, err := fmt.Sscanf(lines[1], "drawn tier=%s class=%s seed=%d number=%d", &d.Tier, &d.Class, &d.Seed, &d.Number); err != nil {
		d = Drawn{}
		if _, err := fmt.Sscanf(lines[1], "drawn tier=%s seed=%d number=%d", &d.Tier, &d.Seed, &d.Number); err != nil {
			return Drawn{}, fmt.Errorf("plan: the name of a drawn plan: %w", err)
		}
	}
	if want := d.String(); want != lines[0]+"; "+lines[1] || d.Number < 0 {
		return Drawn{}, fmt.Errorf("plan: the name of a drawn plan: want %q", want)
	}
	return d, nil
}
