package instance_test

import (
	"testing"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

func TestReplyTellsFateOfWrites(t *testing.T) {
	alone := proxy.Request{Protocol: proxy.Postgres, Text: "INSERT INTO a VALUES (?)"}
	within := proxy.Request{Protocol: proxy.Postgres, Text: alone.Text, InTransaction: true}
	commit := proxy.Request{Protocol: proxy.Postgres, Text: "commit", Role: proxy.Commit, InTransaction: true}
	for name, c := range map[string]struct {
		request *proxy.Request
		reply   proxy.Reply
		want    deliverylog.Writes
	}{
		"autocommit":                 {&alone, proxy.Reply{Executed: true, Settled: true}, deliverylog.Kept},
		"autocommit, reply lost":     {&alone, proxy.Reply{Executed: true, Settled: true, Lost: true}, deliverylog.Kept},
		"autocommit off, reply lost": {&alone, proxy.Reply{Executed: true, Lost: true}, ""},
		"transaction goes on":        {&within, proxy.Reply{Executed: true, InTransaction: true}, ""},
		"connection ends":            {&within, proxy.Reply{Executed: true, Lost: true}, deliverylog.RolledBack},
		"commit":                     {&commit, proxy.Reply{Summary: "COMMIT", Executed: true, Settled: true}, deliverylog.Kept},
		"commit after an error":      {&commit, proxy.Reply{Summary: "ROLLBACK", Executed: true, Settled: true}, deliverylog.RolledBack},
		"commit fails":               {&commit, proxy.Reply{Failed: true, Executed: true, Settled: true}, deliverylog.RolledBack},
		"commit is lost":             {&commit, proxy.Reply{Lost: true}, deliverylog.RolledBack},
		"commit without an answer":   {&commit, proxy.Reply{Lost: true, Executed: true}, ""},
		"Redis":                      {&proxy.Request{Protocol: proxy.Redis}, proxy.Reply{Executed: true, Settled: true}, ""},
	} {
		var e deliverylog.Event
		if new(instance.Numbers).Describe(&e, &instance.Stop{Call: &instance.Call{}, Request: c.request, Reply: c.reply}); e.Writes != c.want {
			t.Errorf("%s: %q, want %q", name, e.Writes, c.want)
		}
	}
}
