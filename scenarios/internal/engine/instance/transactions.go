package instance

import (
	"cmp"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// Numbers gives the connections and the SQL transactions of one log their numbers, in the order in which they appear. The zero value
// is ready for use.
type Numbers struct {
	connections, transactions map[numbered]int
}

type numbered struct {
	of                      *Instance
	connection, transaction int
}

// Describe says in an event where the request of a stop ran, and what became of its writes. The request has ended.
func (n *Numbers) Describe(e *model.DeliveryEvent, s *Stop) {
	if n.connections == nil {
		n.connections, n.transactions = map[numbered]int{}, map[numbered]int{}
	}
	number := func(all map[numbered]int, one numbered) int {
		all[one] = cmp.Or(all[one], len(all)+1)
		return all[one]
	}
	e.Connection, e.Writes = number(n.connections, numbered{of: s.Call.Instance, connection: s.Request.Connection}), s.writes()
	if s.isSQL() && (s.Request.InTransaction || s.Reply.InTransaction) {
		e.Transaction = number(n.transactions, s.inTransaction())
	}
}

// Ended returns the numbered transaction that a request has ended, and how; 0: none.
func (n *Numbers) Ended(s *Stop) (int, model.Writes) {
	if writes := s.writes(); writes != "" {
		return n.transactions[s.inTransaction()], writes
	}
	return 0, ""
}

func (s *Stop) inTransaction() numbered {
	return numbered{s.Call.Instance, s.Request.Connection, s.transaction}
}

func (s *Stop) isSQL() bool {
	return s.Request.Protocol == proxy.Postgres || s.Request.Protocol == proxy.MySQL
}

// writes is empty while the transaction goes on, and if the reply leaves its end open.
func (s *Stop) writes() model.Writes {
	r, reply := s.Request, s.Reply
	switch {
	case !s.isSQL() || reply.InTransaction || !r.InTransaction && r.Role == proxy.Read:
	case reply.Settled && !reply.Failed && !statement.MayRollBack(r.Text) && !statement.MayRollBack(reply.Summary):
		return model.Kept
	case !r.InTransaction:
	case !statement.MayCommit(r.Text), !reply.Executed, r.Role == proxy.Commit && reply.Settled && (reply.Broken == "" || !reply.Failed):
		return model.RolledBack
	}
	return ""
}
