package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"
)

// Driver is the user's driver, with what it does where drivers and their versions differ.
type Driver struct {
	driver.Driver

	// The kit injects the driver's own errors, because a store may look at their types and codes.
	full, busy error
	scripts    map[scriptForm]scriptRule
	beginLocks map[driver.TxOptions]lock
	// startsInNext says that Query only prepares its statement.
	startsInNext bool
	// failsInNext says that the error of a locked or full file comes from the rows.
	failsInNext bool
	// commitsAndFails says that a statement returns the error of its context even if it has been committed.
	commitsAndFails bool
}

// Learn tries a driver on a scratch file.
func Learn(of driver.Driver, dsn string) (*Driver, error) {
	d := &Driver{Driver: of, scripts: map[scriptForm]scriptRule{}, beginLocks: map[driver.TxOptions]lock{}}
	f := NewFile(d, dsn)
	defer f.Close()
	s, err := f.open()
	if err != nil {
		return nil, err
	}
	rival, err := f.open()
	if err != nil {
		return nil, err
	}
	if err := s.exec("CREATE TABLE scratch (n)"); err != nil {
		return nil, err
	}
	d.learnScripts(s)
	d.learnBegins(s, rival)
	d.commitsAndFails = commitsAndFails(s)
	_, _ = s.own.queryWith(context.Background(), request{text: "INSERT INTO scratch VALUES (1)"}, readNothing)
	d.startsInNext = emptyScratch(s) == ""
	return d, d.provokeFaults(s, rival)
}

// emptyScratch returns the numbers that the table had.
func emptyScratch(s *session) (numbers string) {
	found, err := s.own.query(context.Background(), request{text: "SELECT n FROM scratch"})
	if err != nil {
		return ""
	}
	for _, row := range found.values {
		numbers += fmt.Sprint(row[0])
	}
	_ = s.exec("DELETE FROM scratch") // provokeFaults reports a file that takes no writes
	return numbers
}

func (d *Driver) provokeFaults(holder, rival *session) error {
	if err := holder.exec("PRAGMA max_page_count = 1"); err != nil {
		return err
	}
	d.full = holder.exec("INSERT INTO scratch VALUES (zeroblob(1000000))")
	if err := holder.exec("BEGIN IMMEDIATE"); err != nil {
		return err
	}
	d.busy = rival.exec("BEGIN IMMEDIATE")
	if d.full == nil || !isBusy(d.busy) {
		return fmt.Errorf("the driver does not act as SQLite on a file: a full file gave %v, and a locked one %v", d.full, d.busy)
	}
	found, _ := rival.own.query(context.Background(), request{text: "INSERT INTO scratch VALUES (1)"})
	d.failsInNext = found != nil
	return nil
}

func (d *Driver) learnScripts(s *session) {
	for bits := range 16 {
		form := scriptForm{isQuery: bits&1 != 0, isPrepared: bits&2 != 0, hasArgs: bits&4 != 0, hasEarlyRows: bits&8 != 0}
		d.scripts[form] = ruleOf(s, form)
	}
}

func ruleOf(s *session, form scriptForm) scriptRule {
	r := request{isPrepared: form.isPrepared}
	insert := "INSERT INTO scratch VALUES (1)"
	if form.hasArgs {
		insert = "INSERT INTO scratch VALUES (?)"
		r.args = []driver.NamedValue{{Ordinal: 1, Value: int64(1)}, {Ordinal: 2, Value: int64(2)}}
	}
	r.text = insert
	if form.hasEarlyRows {
		r.text += " RETURNING n"
	}
	r.text += "; " + insert + ";\n"

	var err error
	found := new(rows)
	if form.isQuery {
		found, err = s.own.query(context.Background(), r)
	} else {
		_, err = s.own.exec(context.Background(), r)
	}
	numbers := emptyScratch(s)
	switch {
	case err != nil, len(found.values) > 0:
		return oneStep
	case numbers == "11":
		return sharesArgs
	case numbers == "12":
		return consumesArgs
	}
	return oneStep
}

func (d *Driver) learnBegins(s, rival *session) {
	for level := range sql.LevelLinearizable + 1 {
		for _, readOnly := range []bool{false, true} {
			options := driver.TxOptions{Isolation: driver.IsolationLevel(level), ReadOnly: readOnly}
			tx, err := s.own.BeginTx(context.Background(), options)
			if err != nil {
				continue // the user's call gets that error, too
			}
			switch {
			case isBusy(rival.exec("SELECT n FROM scratch")):
				d.beginLocks[options] = exclusiveLock
			case isBusy(rival.exec("DELETE FROM scratch")):
				d.beginLocks[options] = writeLock
			}
			_ = tx.Rollback()
		}
	}
}

// commitsAndFails ends a context inside one long function call. SQLite cannot interrupt that, and commits right after it. A trial
// without an error counts only if the driver had time to notice the end, so the call grows on a busy machine.
func commitsAndFails(s *session) bool {
	const (
		endDelay, noticeTime = time.Millisecond, 2 * time.Millisecond
		maxTrials, maxBytes  = 16, 32 << 20
		enoughSuccesses      = 3
	)
	bytes := 2 << 20
	successes := 0
	for trial := 0; trial < maxTrials && successes < enoughSuccesses; trial++ {
		ctx, cancel := context.WithTimeout(context.Background(), endDelay)
		ended := make(chan time.Time, 1)
		context.AfterFunc(ctx, func() { ended <- time.Now() })
		_, err := s.own.exec(ctx, request{text: fmt.Sprintf("INSERT INTO scratch VALUES (length(randomblob(%d)))", bytes)})
		returned := time.Now()
		cancel()
		switch {
		case emptyScratch(s) == "": // the context has ended too early
		case errors.Is(err, context.DeadlineExceeded):
			return true
		case returned.Sub(<-ended) > noticeTime:
			successes++
		default:
			bytes = min(2*bytes, maxBytes)
		}
	}
	return false
}
