package playscenes

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
)

func TestSituationNeedsItsMomentsInOrder(t *testing.T) {
	l := &model.DeliveryLog{Events: []model.DeliveryEvent{
		{At: time.Second, Message: 1, Delivery: 1, What: model.Delivered},
		{At: 2 * time.Second, Message: 2, Delivery: 1, What: model.Acknowledged},
		{At: 3 * time.Second, Message: 1, Delivery: 2, What: model.Delivered},
		{At: 4 * time.Second, What: model.WorkerCrashed, Detail: model.EndOfTest},
	}}
	first, second := In(1, model.Delivered), In(2, model.Delivered)
	for name, c := range map[string]struct {
		moments []Moment
		want    bool
	}{
		"no situation":                {nil, true},
		"in order":                    {[]Moment{first, second}, true},
		"swapped":                     {[]Moment{second, first}, false},
		"one event twice":             {[]Moment{first, first}, false},
		"of any delivery":             {[]Moment{Any(model.HandlerError, model.Acknowledged)}, true},
		"of another message":          {[]Moment{In(1, model.Acknowledged)}, false},
		"of its message":              {[]Moment{Of(2, model.Acknowledged)}, true},
		"often enough":                {Of(1, model.Delivered).Times(2), true},
		"too rarely":                  {Of(1, model.Delivered).Times(3), false},
		"only at the end of the test": {[]Moment{Any(model.WorkerCrashed)}, false},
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
