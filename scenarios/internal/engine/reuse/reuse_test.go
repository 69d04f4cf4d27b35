package reuse

import "testing"

func TestCheck(t *testing.T) {
	usual := Trial{Course: "usual"}
	reused := Trial{Course: "usual", Reused: true}
	for name, c := range map[string]struct {
		withPool []Trial
		want     Result
	}{
		"the same course":              {[]Trial{usual, usual, reused}, Works},
		"another course":               {[]Trial{usual, {Course: "other", Reused: true}}, Differs},
		"only the first run differs":   {[]Trial{{Course: "creates tables", Reused: true}, reused}, Works},
		"nothing to compare":           {[]Trial{{}, {Reused: true}}, Works},
		"a login fails":                {[]Trial{usual, {Failed: true, Reused: true}}, Differs},
		"it fails on new backends":     {[]Trial{{Failed: true}}, Unknown},
		"it uses Redis":                {[]Trial{{NeedsNoPool: true}}, Unknown},
		"the pool never has a backend": {[]Trial{usual, usual, usual}, NeverReused},
	} {
		left := c.withPool
		got := Check(func(withPool bool) Trial {
			if !withPool {
				return usual
			}
			trial := left[0]
			left = left[1:]
			return trial
		})
		if got != c.want || len(left) > 0 {
			t.Errorf("%s: %d, with %d trials left; want %d", name, got, len(left), c.want)
		}
	}
}
