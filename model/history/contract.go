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

// valued is a field that can have any value of its type.
func valued[T comparable](name string, field func(*model.Contract) *T, format func(T) string, parse func(string) (T, error)) contractField {
	return contractField{name, func(c model.Contract) string {
		var zero T
		if value := *field(&c); value != zero {
			return format(value)
		}
		return ""
	}, func(c *model.Contract, s string) (err error) {
		*field(c), err = parse(s)
		return err
	}}
}

func duration(name string, field func(*model.Contract) *time.Duration) contractField {
	return valued(name, field, time.Duration.String, time.ParseDuration)
}

func number(name string, field func(*model.Contract) *int) contractField {
	return valued(name, field, strconv.Itoa, strconv.Atoi)
}

// word is a field that has one value besides zero. That value is printed as text.
func word[T comparable](name, text string, value T, field func(*model.Contract) *T) contractField {
	return contractField{name, func(c model.Contract) string {
		if *field(&c) == value {
			return text
		}
		return ""
	}, func(c *model.Contract, s string) error {
		if s != text {
			return fmt.Errorf("%q is not %q", s, text)
		}
		*field(c) = value
		return nil
	}}
}

func flag(name string, field func(*model.Contract) *bool) contractField {
	return word(name, "yes", true, field)
}

func contractFields() []contractField {
	return []contractField{
		word("clock", "server", model.ServerClock, func(c *model.Contract) *model.Clock { return &c.Clock }),
		duration("clock-error", func(c *model.Contract) *time.Duration { return &c.ClockError }),
		duration("precision", func(c *model.Contract) *time.Duration { return &c.Precision }),
		duration("min-lease", func(c *model.Contract) *time.Duration { return &c.MinLease }),
		duration("window", func(c *model.Contract) *time.Duration { return &c.Window }),
		duration("redelivery", func(c *model.Contract) *time.Duration { return &c.Redelivery }),
		word("retention", "by-itself", model.ByItself, func(c *model.Contract) *model.Retention { return &c.Retention }),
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
		valued("completes-by-key", func(c *model.Contract) *string { return &c.CompletesByKey }, strconv.Quote, textfile.Unquote),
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
