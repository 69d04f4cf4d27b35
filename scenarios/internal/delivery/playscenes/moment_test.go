package playscenes

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

func TestSituationNeedsItsMomentsInOrder(t *testing.T) {
	l := &deliverylog.Log{Events: []deliverylog.Event{
		{At: time.Second, Message: 1, Delivery: 1, What: deliverylog.Delivered},
		{At: 2 * time.Second, Message: 2, Delivery: 1, What: deliverylog.Acknowledged},
		{At: 3 * time.Second, Message: 1, Delivery: 2, What: deliverylog.Delivered},
		{At: 4 * time.Second, What: deliverylog.WorkerCrashed, Detail: deliverylog.EndOfTest},
	}}
	first, second := In(1, deliverylog.Delivered), In(2, deliverylog.Delivered)
	for name, c := range map[string]struct {
		moments []Moment
		want    bool
	}{
		"no situation":                {nil, true},
		"in order":                    {[]Moment{first, second}, true},
		"swapped":                     {[]Moment{second, first}, false},
		"one event twice":             {[]Moment{first, first}, false},
		"of any delivery":             {[]Moment{Any(deliverylog.HandlerError, deliverylog.Acknowledged)}, true},
		"of another message":          {[]Moment{In(1, deliverylog.Acknowledged)}, false},
		"of its message":              {[]Moment{Of(2, deliverylog.Acknowledged)}, true},
		"often enough":                {Of(1, deliverylog.Delivered).Times(2), true},
		"too rarely":                  {Of(1, deliverylog.Delivered).Times(3), false},
		"only at the end of the test": {[]Moment{Any(deliverylog.WorkerCrashed)}, false},
		"just late enough":            {[]Moment{first, second.Later(2 * time.Second)}, true},
		"too early":                   {[]Moment{first, second.Later(2*time.Second + 1)}, false},
		"just soon enough":            {[]Moment{first, second.Sooner(2*time.Second + 1)}, true},
		"at the end of the limit":     {[]Moment{first, second.Sooner(2 * time.Second)}, false},
	} {
		if got := (Scene{}).Showing(c.moments...).IsShownBy(l); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
