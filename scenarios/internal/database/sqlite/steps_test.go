package sqlite

import (
	"database/sql/driver"
	"errors"
	"net"
	"testing"
)

// The messages come from the user's version of pgx, so ci/outside also runs this test on the newest one.
func TestTicketReachesItsSession(t *testing.T) {
	steps, err := ListenForSteps()
	if err != nil {
		t.Fatal(err)
	}
	defer steps.Close()
	closed := &session{file: &File{}, id: 1}
	l, err := steps.dial(t.Context(), new(net.Dialer).DialContext, steps.Addr(), closed)
	if err != nil {
		t.Fatal(err)
	}
	defer l.conn.Close()
	if err := l.take(t.Context(), statement{text: "BEGIN"}); !errors.Is(err, driver.ErrBadConn) {
		t.Errorf("got %v, want the answer of a closed session", err)
	}
}
