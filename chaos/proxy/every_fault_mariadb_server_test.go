package proxy_test

import (
	"context"
	"database/sql"
	"net"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// mariaDBTrials opens a new client for each trial. It reads the result through observer, which does not use the proxy.
type mariaDBTrials struct {
	*testing.T
	ctx      context.Context
	dial     func(change func(*mysql.Config)) *sql.DB
	last     *sql.DB
	observer *sql.DB
	number   int
}

const mariaDBInsert = "INSERT INTO " + trialTable + " VALUES (?)"

func (x *mariaDBTrials) open(change func(*mysql.Config)) *sql.DB {
	if x.last != nil {
		x.last.Close()
	}
	x.number++
	x.last = x.dial(change)
	return x.last
}

func (x *mariaDBTrials) must(_ any, err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

// connected returns a client whose connection is open. Arguments become a part of the query.
func (x *mariaDBTrials) connected() *sql.DB {
	db := x.open(func(c *mysql.Config) { c.InterpolateParams = true })
	x.must(nil, db.PingContext(x.ctx))
	return db
}

func (x *mariaDBTrials) begun() *sql.Tx {
	tx, err := x.connected().BeginTx(x.ctx, nil)
	x.must(nil, err)
	return tx
}

func (x *mariaDBTrials) wrote() (n int) {
	x.must(nil, x.observer.QueryRowContext(x.ctx, "SELECT count(*) FROM "+trialTable+" WHERE trial = ?", x.number).Scan(&n))
	return n
}

func TestEveryFaultOnMariaDB(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	s := sharedMariaDB.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	p, e := newProxy(t, s.Addr), &recorder{}
	x := &mariaDBTrials{T: t, ctx: ctx, observer: openMariaDB(t, s, s.Addr, nil), dial: func(change func(*mysql.Config)) *sql.DB {
		return openMariaDB(t, s, p.Addr(), func(c *mysql.Config) {
			dialWith(t, c, func(context.Context, string) (net.Conn, error) { return e.dial(p.Addr()) })
			if change != nil {
				change(c)
			}
		})
	}}
	x.must(x.observer.ExecContext(ctx, "CREATE TABLE "+trialTable+" (trial int)"))
	defer x.observer.ExecContext(context.WithoutCancel(ctx), "DROP TABLE "+trialTable)
	tryAll(t, p, e, []trial{
		{"prepared statement", 1, true, "execute: INSERT", false, func(arm func()) error {
			insert, err := x.open(nil).PrepareContext(ctx, mariaDBInsert)
			x.must(nil, err)
			arm()
			_, err = insert.ExecContext(ctx, x.number)
			return err
		}, x.wrote},
		{"query", 1, true, "query: INSERT", false, func(arm func()) error {
			db := x.connected()
			arm()
			_, err := db.ExecContext(ctx, mariaDBInsert, x.number)
			return err
		}, x.wrote},
		{"START TRANSACTION", 1, false, "query: START", false, func(arm func()) error {
			db := x.connected()
			arm()
			_, err := db.BeginTx(ctx, nil)
			return err
		}, x.wrote},
		{"inside a transaction", 1, false, "query: INSERT", false, func(arm func()) error {
			tx := x.begun()
			arm()
			_, err := tx.ExecContext(ctx, mariaDBInsert, x.number)
			return err
		}, x.wrote},
		{"COMMIT", 1, true, "query: COMMIT", false, func(arm func()) error {
			tx := x.begun()
			x.must(tx.ExecContext(ctx, mariaDBInsert, x.number))
			arm()
			return tx.Commit()
		}, x.wrote},
		{"first of a new connection", 1, true, "execute: INSERT", true, func(arm func()) error {
			db := x.open(nil)
			arm()
			_, err := db.ExecContext(ctx, mariaDBInsert, x.number)
			return err
		}, x.wrote},
	})
	if got := p.Protocol(); got != "mysql" {
		t.Errorf("protocol %q", got)
	}
}
