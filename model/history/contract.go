package history

import (
	"fmt"
	"strconv"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/textfile"
)

// contractField prints and parses one field of a Contract. A field with its zero value is left out of the text.
type contractField struct {
	name  string
	print func(model.Contract) string // returns "" for the zero value
	parse func(*model.Contract, string) error
}

func duration(name string, field func(*model.Contract) *time.Duration) contractField {
	return contractField{name, func(c model.Contract) string {
		if d := *field(&c); d != 0 {
			return d.String()
		}
		return ""
	}, func(c *model.Contract, s string) (err error) {
		*field(c), err = time.ParseDuration(s)
		return err
	}}
}

func number(name string, field func(*model.Contract) *int) contractField {
	return contractField{name, func(c model.Contract) string {
		if n := *field(&c); n != 0 {
			return strconv.Itoa(n)
		}
		return ""
	}, func(c *model.Contract, s string) (err error) {
		*field(c), err = strconv.Atoi(s)
		return err
	}}
}

func word(name, value string, field func(*model.Contract) *bool) contractField {
	return contractField{name, func(c model.Contract) string {
		if *field(&c) {
			return value
		}
		return ""
	}, func(c *model.Contract, s string) error {
		if s != value {
			return fmt.Errorf("%q is not %q", s, value)
		}
		*field(c) = true
		return nil
	}}
}

func flag(name string, field func(*model.Contract) *bool) contractField {
	return word(name, "yes", field)
}

func contractFields() []contractField {
	return []contractField{
		{"clock", func(c model.Contract) string {
			if c.Clock == model.ServerClock {
				return "server"
			}
			return ""
		}, func(c *model.Contract, s string) error {
			if s != "server" {
				return fmt.Errorf("%q is not \"server\"", s)
			}
			c.Clock = model.ServerClock
			return nil
		}},
		duration("clock-error", func(c *model.Contract) *time.Duration { return &c.ClockError }),
		duration("precision", func(c *model.Contract) *time.Duration { return &c.Precision }),
		duration("min-lease", func(c *model.Contract) *time.Duration { return &c.MinLease }),
		duration("window", func(c *model.Contract) *time.Duration { return &c.Window }),
		duration("redelivery", func(c *model.Contract) *time.Duration { return &c.Redelivery }),
		{"retention", func(c model.Contract) string {
			if c.Retention == model.ByItself {
				return "by-itself"
			}
			return ""
		}, func(c *model.Contract, s string) error {
			if s != "by-itself" {
				return fmt.Errorf("%q is not \"by-itself\"", s)
			}
			c.Retention = model.ByItself
			return nil
		}},
		flag("no-lease", func(c *model.Contract) *bool { return &c.NoLease }),
		flag("lease-is-record", func(c *model.Contract) *bool { return &c.LeaseIsRecord }),
		flag("refuses-late", func(c *model.Contract) *bool { return &c.RefusesLate }),
		flag("no-attempts", func(c *model.Contract) *bool { return &c.NoAttempts }),
		flag("no-times", func(c *model.Contract) *bool { return &c.NoTimes }),
		flag("no-record", func(c *model.Contract) *bool { return &c.NoRecord }),
		flag("accepts-missing", func(c *model.Contract) *bool { return &c.AcceptsMissing }),
		flag("refuses-repeat", func(c *model.Contract) *bool { return &c.RefusesRepeat }),
		number("max-attempts", func(c *model.Contract) *int { return &c.MaxAttempts }),
		flag("token-per-record", func(c *model.Contract) *bool { return &c.TokenPerRecord }),
		flag("ordered-token", func(c *model.Contract) *bool { return &c.OrderedToken }),
		number("prune-at-most", func(c *model.Contract) *int { return &c.PruneAtMost }),
		flag("loses-on-crash", func(c *model.Contract) *bool { return &c.LosesOnCrash }),
		flag("releases-at-once", func(c *model.Contract) *bool { return &c.ReleasesAtOnce }),
		flag("releases-by-key", func(c *model.Contract) *bool { return &c.ReleasesByKey }),
		flag("window-from-claim", func(c *model.Contract) *bool { return &c.WindowFromClaim }),
		flag("claim-is-mark", func(c *model.Contract) *bool { return &c.ClaimIsMark }),
		number("cap", func(c *model.Contract) *int { return &c.Cap }),
		flag("no-count", func(c *model.Contract) *bool { return &c.NoCount }),
		flag("expires-late", func(c *model.Contract) *bool { return &c.ExpiresLate }),
		flag("expires-in-prune", func(c *model.Contract) *bool { return &c.ExpiresInPrune }),
		flag("purges-failed", func(c *model.Contract) *bool { return &c.PurgesFailed }),
		flag("shared-namespace", func(c *model.Contract) *bool { return &c.SharedNamespace }),
		{"completes-by-key", func(c model.Contract) string {
			if c.CompletesByKey == "" {
				return ""
			}
			return strconv.Quote(c.CompletesByKey)
		}, func(c *model.Contract, s string) (err error) {
			c.CompletesByKey, err = textfile.Unquote(s)
			return err
		}},
	}
}

// FactsOf returns the fields that differ from the zero contract, as "name=value".
func FactsOf(c model.Contract) []string {
	var fields []string
	for _, f := range contractFields() {
		if v := f.print(c); v != "" {
			fields = append(fields, f.name+"="+v)
		}
	}
	return fields
}

func parseContractField(c *model.Contract, name, value string) error {
	for _, f := range contractFields() {
		if f.name != name {
			continue
		}
		if err := f.parse(c, value); err != nil {
			return fmt.Errorf("fact %s: %w", name, err)
		}
		return nil
	}
	return fmt.Errorf("unknown fact %q", name)
}
