// Package sqlstore has what pgtest, mariadbtest and sqlitetest share.
package sqlstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Retries returns the text that a pass lists as not checked. It returns an error if the test asks for retries.
func Retries(retries int) (gap string, err error) {
	if retries != 0 {
		return "", errors.New("Database.Retries is for redistest: a driver for SQL repeats no statement that it has sent; leave it out")
	}
	return "retries of a pool or a proxy in production: the driver repeats no statement that it has sent", nil
}

// CountRows counts the rows of tables whose names are quoted already.
func CountRows(tables []string, scan func(query string, n *int) error) (map[string]int, error) {
	counts := map[string]int{}
	for _, table := range tables {
		var n int
		if err := scan("SELECT count(*) FROM "+table, &n); err != nil {
			return nil, err
		}
		counts[strings.Trim(table, "`\"")] = n
	}
	return counts, nil
}

// idlePollInterval is short, because a run waits for it after every fault. A server offers no event to wait for.
const idlePollInterval = 2 * time.Millisecond

// AwaitIdle returns once no session is busy.
func AwaitIdle(ctx context.Context, countBusy func(sessions *int) error) error {
	for {
		var busy int
		if err := countBusy(&busy); err != nil || busy == 0 {
			return err
		}
		select {
		case <-time.After(idlePollInterval):
		case <-ctx.Done():
			return fmt.Errorf("%d sessions are busy: %w", busy, ctx.Err())
		}
	}
}
