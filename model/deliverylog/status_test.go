package deliverylog_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model/deliverylog"
)

func TestImpossibleStatusIsRefused(t *testing.T) {
	l := deliverylog.Log{Events: []deliverylog.Event{
		{Message: 1, Delivery: 1, Worker: 1, What: deliverylog.Delivered},
		{Message: 1, Delivery: 1, Worker: 1, What: deliverylog.Acknowledged, Status: 200},
	}}
	for line, want := range map[string]string{
		"acknowledged status=ok":   "want an HTTP status",
		"acknowledged status=99":   "want an HTTP status",
		"acknowledged status=1000": "want an HTTP status",
		"statement status=200":     "has no status",
	} {
		_, err := deliverylog.Parse(strings.Replace(l.Print(), "acknowledged status=200", line, 1))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
