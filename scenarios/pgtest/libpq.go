package pgtest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// This file uses reflection, because an import of lib/pq would register that driver in each user's test.

const libpqQuestion = "this test links lib/pq, but its *sql.DB ran on pgx, so code that looks for a *pq.Error took other paths " +
	"than in production. Name your service's driver with pgtest.WithDriver(db, pq.NewConnector) or pgtest.WithPgx(db)"

type libpqNotice func(context.Context)

// newLibpqNotice also writes to the test's log, because the driver may explain a violation or an error, and those show no question.
func newLibpqNotice(t testing.TB) libpqNotice {
	log := sync.OnceFunc(func() { t.Log("pgtest: the *sql.DB uses pgx, not lib/pq; see pgtest.WithDriver") })
	return func(ctx context.Context) {
		if linksLibpq() {
			log()
			interference.Of(ctx).Ask(note.OtherDriver, libpqQuestion)
		}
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

func setDialer(connector driver.Connector, dial pqDialer) bool {
	method := reflect.ValueOf(connector).MethodByName("Dialer")
	if !method.IsValid() || method.Type().NumIn() != 1 {
		return false
	}
	argument := reflect.ValueOf(dial)
	if !argument.Type().AssignableTo(method.Type().In(0)) {
		return false
	}
	method.Call([]reflect.Value{argument})
	return true
}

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
