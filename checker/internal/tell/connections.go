package tell

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
)

// numbering counts ids from 1, in the order of their first use.
type numbering map[int]int

func (n numbering) of(id int) int {
	n[id] = cmp.Or(n[id], len(n)+1)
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
