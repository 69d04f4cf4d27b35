package pgtest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// This file uses reflection, because an import of lib/pq would register that driver in each user's test.

const libpqNotChecked = "your code on lib/pq, which this test links. The *sql.DB ran on pgx, which returns no *pq.Error. " +
	"Name your service's driver with pgtest.WithDriver(db, pq.NewConnector) or pgtest.WithPgx(db)"

// libpqNotice tells a test that links lib/pq that it has run on pgx.
type libpqNotice struct {
	isLinked bool
	isDue    atomic.Bool
}

// newLibpqNotice uses the test's log for a failure, because a store can fail its first calls before a run has begun.
func newLibpqNotice(t testing.TB) *libpqNotice {
	t.Helper()
	n := &libpqNotice{isLinked: linksLibpq()}
	t.Cleanup(func() {
		t.Helper()
		if n.isDue.Load() && t.Failed() {
			t.Log("pgtest: not tried:", libpqNotChecked)
		}
	})
	return n
}

func (n *libpqNotice) defaultRan(ctx context.Context) {
	if n.isLinked {
		n.isDue.Store(true)
		interference.Of(ctx).Untested(libpqNotChecked)
	}
}

// linksLibpq looks at the driver's type, because a program may register pgx under the same name.
func linksLibpq() bool {
	db, err := sql.Open("postgres", "") // does not connect
	if err != nil {
		return false
	}
	defer db.Close()
	return reflect.TypeOf(db.Driver()).String() == "*pq.Driver"
}

// setDialer calls the connector's method Dialer(pq.Dialer), if it has one.
func setDialer(connector driver.Connector, dial pqDialer) {
	method := reflect.ValueOf(connector).MethodByName("Dialer")
	if !method.IsValid() || method.Type().NumIn() != 1 {
		return
	}
	argument := reflect.ValueOf(dial)
	if argument.Type().AssignableTo(method.Type().In(0)) {
		method.Call([]reflect.Value{argument})
	}
}

// pqDialer implements pq.Dialer and pq.DialerContext.
type pqDialer callsite.Dial

func (dial pqDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return dial(ctx, network, addr)
}

func (dial pqDialer) Dial(network, addr string) (net.Conn, error) {
	return dial(context.Background(), network, addr)
}

func (dial pqDialer) DialTimeout(network, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return dial(ctx, network, addr)
}
