package messagelog

import (
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file follows the SQL transactions of a log, to say which writes were kept.

// The beginnings of error replies.
const (
	mySQLDeadlock        = "error 1213" // it rolls the whole transaction back, and the reply does not say so
	MySQLDuplicateKey    = "error 1062"
	PostgresDuplicateKey = "error 23505"
)

// transaction is an SQL transaction that has not ended yet.
type transaction struct {
	number, worker int
	delivery       DeliveryID
	writes         []*Step
	savepoints     []int // how many writes came before each; the log masks their names
}

// end sets the fate of t.writes[from:] and drops them. An empty fate means that it is unknown.
func (t *transaction) end(from int, fate deliverylog.Writes) {
	from = min(from, len(t.writes))
	for _, write := range t.writes[from:] {
		write.Fate = fate
	}
	t.writes = t.writes[:from]
}

func (t *transaction) follow(e *Step) {
	if IsWrite(&e.Event) {
		t.writes = append(t.writes, e)
	}
	last := len(t.savepoints) - 1
	switch {
	case strings.HasPrefix(e.Reply(), mySQLDeadlock):
		t.end(0, deliverylog.RolledBack)
	case e.Writes == "" && (e.HasWord("COMMIT") || e.Verb() == "END"): // the log does not show whether the commit has worked
		t.end(0, "")
	case strings.HasPrefix(e.Reply(), "error ") || !e.IsAnswered():
		return
	case e.Verb() == "SAVEPOINT":
		t.savepoints = append(t.savepoints, len(t.writes))
	case e.Verb() == "RELEASE" && last >= 0:
		t.savepoints = t.savepoints[:last]
	case e.HasWord("ROLLBACK") && e.Writes == "" && last >= 0: // it may go back to any of them
		t.end(t.savepoints[last], deliverylog.RolledBack)
		t.end(t.savepoints[0], "")
	case e.HasWord("ROLLBACK") && e.Writes == "":
		t.end(0, "")
	}
}

// followTransactions finds out what became of each write.
func followTransactions(steps []Step) {
	lastLine := map[int]int{} // by transaction
	for i := range steps {
		lastLine[steps[i].Transaction] = i
	}
	tracker := transactionTracker{
		open:       map[int]*transaction{},
		abandoned:  map[int][]*transaction{},
		ofDelivery: map[DeliveryID][]*transaction{},
	}
	for i := range steps {
		e := &steps[i]
		switch {
		case e.What == deliverylog.WorkerCrashed:
			tracker.rollBackAbandoned(e.Worker)
		case e.What == deliverylog.ServerCrashed:
			for worker := range tracker.abandoned {
				tracker.rollBackAbandoned(worker)
			}
		case e.What == deliverylog.Statement && e.Transaction == 0:
			followSingleStatement(e, tracker.openOf(DeliveryOfEvent(e)))
		case e.What == deliverylog.Statement:
			tracker.follow(e, lastLine[e.Transaction] == i)
		}
	}
	clearDoubtfulRollbacks(steps)
}

// transactionTracker has the transactions that are open at some point of a log.
type transactionTracker struct {
	open       map[int]*transaction          // by number
	abandoned  map[int][]*transaction        // by worker: open, and without a later statement
	ofDelivery map[DeliveryID][]*transaction // may still list some that have ended
}

func (tr *transactionTracker) rollBackAbandoned(worker int) {
	for _, t := range tr.abandoned[worker] {
		t.end(0, deliverylog.RolledBack)
		delete(tr.open, t.number)
	}
	delete(tr.abandoned, worker)
}

// openOf returns the open transactions that a delivery has used.
func (tr *transactionTracker) openOf(id DeliveryID) []*transaction {
	hasEnded := func(t *transaction) bool { return tr.open[t.number] != t }
	tr.ofDelivery[id] = slices.DeleteFunc(tr.ofDelivery[id], hasEnded)
	return tr.ofDelivery[id]
}

// follow applies a statement to its transaction. isLast says that the log has no later statement of that transaction.
func (tr *transactionTracker) follow(e *Step, isLast bool) {
	t, isOpen := tr.open[e.Transaction]
	if !isOpen {
		t = &transaction{number: e.Transaction, worker: e.Worker}
		tr.open[t.number] = t
	}
	id := DeliveryOfEvent(e)
	if !isOpen || t.delivery != id {
		t.delivery = id
		tr.ofDelivery[id] = append(tr.ofDelivery[id], t)
	}
	t.follow(e)
	if e.Writes != "" {
		t.end(0, e.Writes)
		delete(tr.open, t.number)
	} else if isLast {
		tr.abandoned[t.worker] = append(tr.abandoned[t.worker], t)
	}
}

// clearDoubtfulRollbacks makes the fate of a rolled-back insert unknown if a later insert has met its row. A MySQL table may have no
// transactions, so the row can outlive the rollback.
func clearDoubtfulRollbacks(steps []Step) {
	type insert struct {
		message int
		request string
	}
	isKept := map[string]bool{} // by request
	lastMet := map[insert]time.Duration{}
	for i := range steps {
		e := &steps[i]
		if e.Fate == deliverylog.Kept {
			isKept[e.Request()] = true
		}
		if e.What == deliverylog.Statement && (strings.HasPrefix(e.Reply(), "OK, 0 rows") || strings.HasPrefix(e.Reply(), MySQLDuplicateKey)) {
			lastMet[insert{e.Message, e.Request()}] = e.At
		}
	}
	for i := range steps {
		e := &steps[i]
		if e.Fate != deliverylog.RolledBack || e.Verb() != "INSERT" || !strings.HasPrefix(e.Reply(), "OK") {
			continue
		}
		if lastMet[insert{e.Message, e.Request()}] > e.At && !isKept[e.Request()] {
			e.Fate = ""
		}
	}
}

// followSingleStatement handles a statement outside any transaction. It notes if the delivery had a transaction open meanwhile.
func followSingleStatement(e *Step, open []*transaction) {
	if !IsWrite(&e.Event) || e.Writes == "" {
		return
	}
	e.Fate = e.Writes
	for _, t := range open {
		if t.worker == e.Worker && t.delivery == (DeliveryID{Message: e.Message, Number: e.Delivery}) {
			e.Outside = t.number
		}
	}
}
