package checker

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file follows the SQL transactions of a log, to say which writes were kept.

var (
	writesRows     = regexp.MustCompile(`(?i)(?:^|[;()])\s*(?:INSERT|UPDATE|DELETE|REPLACE|MERGE|COPY)\s+(?:(?:IGNORE|INTO|FROM|ONLY)\s+)*([^\s(;]+)`)
	changesNothing = regexp.MustCompile(`^((INSERT 0|UPDATE|DELETE|MERGE) 0$|OK, 0 rows|0 rows|1 row: (false|0)$|error |no reply)`)
)

// mySQLDeadlock rolls a whole transaction back, and its reply does not say so.
const mySQLDeadlock = "error 1213"

// requestAndReply splits the detail of a statement.
func requestAndReply(e *model.DeliveryEvent) (request, reply string) {
	request, reply, _ = strings.Cut(e.Detail, " → ")
	return request, reply
}

// isWrite reports whether an event is an SQL statement that may have changed a row.
func isWrite(e *model.DeliveryEvent) bool {
	request, reply := requestAndReply(e)
	return e.What == model.Statement && writesRows.MatchString(request) && !changesNothing.MatchString(reply)
}

// transaction is one that has not ended yet.
type transaction struct {
	number, worker int
	delivery       deliveryID
	writes         []*ToldEvent
	savepoints     []int // how many writes came before each; the log masks their names
}

func (t *transaction) end(from int, as model.Writes) {
	from = min(from, len(t.writes))
	for _, write := range t.writes[from:] {
		write.fate = as
	}
	t.writes = t.writes[:from]
}

func (t *transaction) follow(e *ToldEvent) {
	if isWrite(&e.DeliveryEvent) {
		t.writes = append(t.writes, e)
	}
	switch last := len(t.savepoints) - 1; {
	case strings.HasPrefix(e.reply(), mySQLDeadlock):
		t.end(0, model.RolledBack)
	case e.Writes == "" && (e.names("COMMIT") || e.verb() == "END"): // nobody knows whether it has worked
		t.end(0, "")
	case strings.HasPrefix(e.reply(), "error ") || e.reply() == "no reply":
	case e.verb() == "SAVEPOINT":
		t.savepoints = append(t.savepoints, len(t.writes))
	case e.verb() == "RELEASE" && last >= 0:
		t.savepoints = t.savepoints[:last]
	case e.names("ROLLBACK") && e.Writes == "" && last >= 0: // it may go back to any of them
		t.end(t.savepoints[last], model.RolledBack)
		t.end(t.savepoints[0], "")
	case e.names("ROLLBACK") && e.Writes == "":
		t.end(0, "")
	}
}

// tellTransactions finds out what became of each write.
func tellTransactions(told []ToldEvent) {
	lastLine := map[int]int{} // by transaction
	for i := range told {
		lastLine[told[i].Transaction] = i
	}
	open := map[int]*transaction{}
	abandoned := map[int][]*transaction{} // by worker: open, and without a later statement
	ofDelivery := map[deliveryID][]*transaction{}
	rollBack := func(worker int) {
		for _, t := range abandoned[worker] {
			t.end(0, model.RolledBack)
			delete(open, t.number)
		}
		delete(abandoned, worker)
	}
	for i := range told {
		e := &told[i]
		id := deliveryID{e.Message, e.Delivery}
		switch {
		case e.What == model.WorkerCrashed:
			rollBack(e.Worker)
		case e.What == model.ServerCrashed:
			for worker := range abandoned {
				rollBack(worker)
			}
		case e.What != model.Statement:
		case e.Transaction == 0:
			ofDelivery[id] = slices.DeleteFunc(ofDelivery[id], func(t *transaction) bool { return open[t.number] != t })
			tellSingleStatement(e, ofDelivery[id])
		default:
			t, isOpen := open[e.Transaction]
			if !isOpen {
				t = &transaction{number: e.Transaction, worker: e.Worker}
				open[t.number] = t
			}
			if !isOpen || t.delivery != id {
				t.delivery = id
				ofDelivery[id] = append(ofDelivery[id], t)
			}
			t.follow(e)
			if e.Writes != "" {
				t.end(0, e.Writes)
				delete(open, t.number)
			} else if lastLine[t.number] == i {
				abandoned[t.worker] = append(abandoned[t.worker], t)
			}
		}
	}
	doubtRollbacks(told)
}

// doubtRollbacks takes the mark from an insert that a later one has met. A table of MySQL may have no transactions.
func doubtRollbacks(told []ToldEvent) {
	type insert struct {
		message int
		request string
	}
	isKept, lastMet := map[string]bool{}, map[insert]time.Duration{}
	for i := range told {
		e := &told[i]
		if e.fate == model.Kept {
			isKept[e.request()] = true
		}
		if e.What == model.Statement && (strings.HasPrefix(e.reply(), "OK, 0 rows") || strings.HasPrefix(e.reply(), "error 1062")) {
			lastMet[insert{e.Message, e.request()}] = e.At
		}
	}
	for i := range told {
		e := &told[i]
		if e.fate != model.RolledBack || e.verb() != "INSERT" || !strings.HasPrefix(e.reply(), "OK") {
			continue
		}
		if lastMet[insert{e.Message, e.request()}] > e.At && !isKept[e.request()] {
			e.fate = ""
		}
	}
}

func tellSingleStatement(e *ToldEvent, open []*transaction) {
	if !isWrite(&e.DeliveryEvent) || e.Writes == "" {
		return
	}
	e.fate = e.Writes
	for _, t := range open {
		if t.worker == e.Worker && t.delivery == (deliveryID{e.Message, e.Delivery}) {
			e.outside = t.number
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

// nameConnections fills in Via and Remark. It numbers anew, so that a part of a log has no gaps. A worker with one connection needs no name for it.
func nameConnections(told []ToldEvent) {
	connections, transactions := map[int]numbering{}, numbering{} // the first by worker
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
		if e.Via, e.Remark = strings.Join(via, " "), strings.ReplaceAll(string(e.fate), "-", " "); e.outside > 0 {
			e.Remark += fmt.Sprintf(": another connection sent it, outside tx%d", transactions.of(e.outside))
		}
	}
}

// Line is the text with all that belongs to it, such as "c2 tx1: DELETE FROM jobs → DELETE 1 [rolled back]".
func (e *ToldEvent) Line() string {
	line := e.Text
	if e.Via != "" {
		line = e.Via + ": " + line
	}
	if e.Remark != "" {
		line += " [" + e.Remark + "]"
	}
	return line
}
