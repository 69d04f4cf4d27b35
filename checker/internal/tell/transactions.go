package tell

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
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
	delivery       messagelog.DeliveryID
	writes         []*messagelog.Step
	savepoints     []int // how many writes came before each; the log masks their names
}

// end sets the fate of t.writes[from:] and drops them. An empty fate means that it is unknown.
func (t *transaction) end(from int, fate model.Writes) {
	from = min(from, len(t.writes))
	for _, write := range t.writes[from:] {
		write.Fate = fate
	}
	t.writes = t.writes[:from]
}

func (t *transaction) follow(e *messagelog.Step) {
	if messagelog.IsWrite(&e.DeliveryEvent) {
		t.writes = append(t.writes, e)
	}
	last := len(t.savepoints) - 1
	switch {
	case strings.HasPrefix(e.Reply(), mySQLDeadlock):
		t.end(0, model.RolledBack)
	case e.Writes == "" && (e.HasWord("COMMIT") || e.Verb() == "END"): // the log does not show whether the commit has worked
		t.end(0, "")
	case strings.HasPrefix(e.Reply(), "error ") || e.Reply() == "no reply":
		return
	case e.Verb() == "SAVEPOINT":
		t.savepoints = append(t.savepoints, len(t.writes))
	case e.Verb() == "RELEASE" && last >= 0:
		t.savepoints = t.savepoints[:last]
	case e.HasWord("ROLLBACK") && e.Writes == "" && last >= 0: // it may go back to any of them
		t.end(t.savepoints[last], model.RolledBack)
		t.end(t.savepoints[0], "")
	case e.HasWord("ROLLBACK") && e.Writes == "":
		t.end(0, "")
	}
}

// tellTransactions finds out what became of each write.
func tellTransactions(told []messagelog.Step) {
	lastLine := map[int]int{} // by transaction
	for i := range told {
		lastLine[told[i].Transaction] = i
	}
	tracker := transactionTracker{
		open:       map[int]*transaction{},
		abandoned:  map[int][]*transaction{},
		ofDelivery: map[messagelog.DeliveryID][]*transaction{},
	}
	for i := range told {
		e := &told[i]
		switch {
		case e.What == model.WorkerCrashed:
			tracker.rollBackAbandoned(e.Worker)
		case e.What == model.ServerCrashed:
			for worker := range tracker.abandoned {
				tracker.rollBackAbandoned(worker)
			}
		case e.What == model.Statement && e.Transaction == 0:
			tellSingleStatement(e, tracker.openOf(messagelog.DeliveryOfEvent(e)))
		case e.What == model.Statement:
			tracker.follow(e, lastLine[e.Transaction] == i)
		}
	}
	clearDoubtfulRollbacks(told)
}

// transactionTracker has the transactions that are open at some point of a log.
type transactionTracker struct {
	open       map[int]*transaction                     // by number
	abandoned  map[int][]*transaction                   // by worker: open, and without a later statement
	ofDelivery map[messagelog.DeliveryID][]*transaction // may still list some that have ended
}

func (tr *transactionTracker) rollBackAbandoned(worker int) {
	for _, t := range tr.abandoned[worker] {
		t.end(0, model.RolledBack)
		delete(tr.open, t.number)
	}
	delete(tr.abandoned, worker)
}

// openOf returns the open transactions that a delivery has used.
func (tr *transactionTracker) openOf(id messagelog.DeliveryID) []*transaction {
	hasEnded := func(t *transaction) bool { return tr.open[t.number] != t }
	tr.ofDelivery[id] = slices.DeleteFunc(tr.ofDelivery[id], hasEnded)
	return tr.ofDelivery[id]
}

// follow applies a statement to its transaction. isLast says that the log has no later statement of that transaction.
func (tr *transactionTracker) follow(e *messagelog.Step, isLast bool) {
	t, isOpen := tr.open[e.Transaction]
	if !isOpen {
		t = &transaction{number: e.Transaction, worker: e.Worker}
		tr.open[t.number] = t
	}
	id := messagelog.DeliveryOfEvent(e)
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
func clearDoubtfulRollbacks(told []messagelog.Step) {
	type insert struct {
		message int
		request string
	}
	isKept := map[string]bool{} // by request
	lastMet := map[insert]time.Duration{}
	for i := range told {
		e := &told[i]
		if e.Fate == model.Kept {
			isKept[e.Request()] = true
		}
		if e.What == model.Statement && (strings.HasPrefix(e.Reply(), "OK, 0 rows") || strings.HasPrefix(e.Reply(), MySQLDuplicateKey)) {
			lastMet[insert{e.Message, e.Request()}] = e.At
		}
	}
	for i := range told {
		e := &told[i]
		if e.Fate != model.RolledBack || e.Verb() != "INSERT" || !strings.HasPrefix(e.Reply(), "OK") {
			continue
		}
		if lastMet[insert{e.Message, e.Request()}] > e.At && !isKept[e.Request()] {
			e.Fate = ""
		}
	}
}

// tellSingleStatement handles a statement outside any transaction. It notes if the delivery had a transaction open meanwhile.
func tellSingleStatement(e *messagelog.Step, open []*transaction) {
	if !messagelog.IsWrite(&e.DeliveryEvent) || e.Writes == "" {
		return
	}
	e.Fate = e.Writes
	for _, t := range open {
		if t.worker == e.Worker && t.delivery == (messagelog.DeliveryID{Message: e.Message, Number: e.Delivery}) {
			e.Outside = t.number
		}
	}
}

// numbering counts ids from 1, in the order of their first use.
type numbering map[int]int

func (n numbering) of(id int) int {
	if n[id] == 0 {
		n[id] = len(n) + 1
	}
	return n[id]
}

// nameConnections fills in Via and Remark. It renumbers connections and transactions, so that a part of a log has no gaps. If a worker
// has only one connection, that one gets no name.
func nameConnections(told []messagelog.Step) {
	connections := map[int]numbering{} // by worker
	transactions := numbering{}
	for _, e := range told {
		if connections[e.Worker] == nil {
			connections[e.Worker] = numbering{}
		}
		if e.Connection > 0 {
			connections[e.Worker].of(e.Connection)
		}
	}
	for i := range told {
		e := &told[i]
		var via []string
		if own := connections[e.Worker]; e.Connection > 0 && len(own) > 1 {
			via = append(via, fmt.Sprint("c", own.of(e.Connection)))
		}
		if e.Transaction > 0 {
			via = append(via, fmt.Sprint("tx", transactions.of(e.Transaction)))
		}
		e.Via = strings.Join(via, " ")
		e.Remark = strings.ReplaceAll(string(e.Fate), "-", " ")
		if e.Outside > 0 {
			e.Remark += fmt.Sprintf(": another connection sent it, outside tx%d", transactions.of(e.Outside))
		}
	}
}
