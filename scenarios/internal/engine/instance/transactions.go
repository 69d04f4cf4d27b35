package instance

import (
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// Numbers gives the connections and the SQL transactions of one log their numbers, in the order in which they appear. The zero value
// is ready for use.
type Numbers struct {
	connections, transactions map[numberKey]int
}

// numberKey identifies a transaction, or a connection if transaction is zero.
type numberKey struct {
	of                      *Instance
	connection, transaction int
}

// Describe says in an event where the request of a stop ran, and what became of its writes. The request has ended.
func (n *Numbers) Describe(e *deliverylog.Event, s *Stop) {
	if n.connections == nil {
		n.connections, n.transactions = map[numberKey]int{}, map[numberKey]int{}
	}
	e.Connection = numberOf(n.connections, numberKey{of: s.Call.Instance, connection: s.Request.Connection})
	e.Writes = s.writes()
	if s.isSQL() && (s.Request.InTransaction || s.Reply.InTransaction) {
		e.Transaction = numberOf(n.transactions, s.transactionKey())
	}
}

// numberOf gives a new key the next number, from 1.
func numberOf(numbers map[numberKey]int, key numberKey) int {
	if numbers[key] == 0 {
		next := len(numbers) + 1
		numbers[key] = next
	}
	return numbers[key]
}

// Ended returns the numbered transaction that a request has ended, and how; 0: none.
func (n *Numbers) Ended(s *Stop) (int, deliverylog.Writes) {
	if writes := s.writes(); writes != "" {
		return n.transactions[s.transactionKey()], writes
	}
	return 0, ""
}

func (s *Stop) transactionKey() numberKey {
	return numberKey{s.Call.Instance, s.Request.Connection, s.transaction}
}

func (s *Stop) isSQL() bool {
	return s.Request.Protocol == proxy.Postgres || s.Request.Protocol == proxy.MySQL
}

// writes says what became of the writes. It is empty while the transaction goes on, and if the reply leaves its end open.
func (s *Stop) writes() deliverylog.Writes {
	r, reply := s.Request, s.Reply
	if !s.isSQL() || reply.InTransaction {
		return ""
	}
	if !r.InTransaction && r.Role == proxy.Read {
		return ""
	}
	succeeded := reply.Settled && !reply.Failed
	if succeeded && !statement.MayRollBack(r.Text) && !statement.MayRollBack(reply.Summary) {
		return deliverylog.Kept
	}
	if !r.InTransaction {
		return ""
	}
	if !statement.MayCommit(r.Text) || !reply.Executed {
		return deliverylog.RolledBack
	}
	failedByKit := reply.Broken != "" && reply.Failed
	if r.Role == proxy.Commit && reply.Settled && !failedByKit {
		return deliverylog.RolledBack
	}
	return ""
}
