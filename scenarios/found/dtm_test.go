//go:build dtm

package found_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/dtm-labs/client/dtmcli"
	"github.com/dtm-labs/logger"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
)

// barrierTable has the types and the unique key of dtm's script for MySQL, which names a character set but no collation.
const barrierTable = `CREATE TABLE barrier (
	trans_type varchar(45), gid varchar(128), branch_id varchar(128), op varchar(45), barrier_id varchar(45), reason varchar(45),
	UNIQUE (gid, branch_id, op, barrier_id)
) CHARACTER SET utf8mb4`

// openBarrier takes the message's id as the global transaction, and the consumer as its branch.
func openBarrier(db *sql.DB) scenarios.Store {
	return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (applied bool, err error) {
		barrier, err := dtmcli.BarrierFrom("saga", c.ID(), c.Consumer(), "action")
		if err != nil {
			return false, err
		}
		barrier.BarrierTableName = "barrier"
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return false, err
		}
		err = barrier.Call(tx, func(tx *sql.Tx) error {
			applied = true
			return c.ApplyTx(ctx, tx)
		})
		return applied && err == nil, err
	}}
}

func TestDTMBarrierMixesIDsOnMariaDB(t *testing.T) {
	t.Parallel()
	logger.InitLog("fatal") // dtm would log each injected fault
	mustFind(t, "KeysIndependent", mariadbtest.Database[*sql.DB](t, barrierTable).Store(openBarrier), scenarios.Only(scenarios.Handwritten))
}
