package mariadbtest

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

const hiddenLostUpdate = "a lost update as MySQL allows it, " +
	"because this server has innodb_snapshot_isolation=ON and fails such a transaction. " +
	"To test without it, begin the schema with SET GLOBAL innodb_snapshot_isolation=OFF; for an existing server, add " +
	"innodb_snapshot_isolation=OFF to the parameters of EFFECTONCE_MARIADB_DSN"

// reportSnapshotIsolation tells the run if innodb_snapshot_isolation hides lost updates. The setting is on from MariaDB 11.6.2, and
// MySQL lacks it. The DSN and the schema may have changed it, so the query runs in a new session of the team's login.
func (db *database) reportSnapshotIsolation(ctx context.Context) error {
	session, err := openDB(db.login.Config)
	if err != nil {
		return err
	}
	defer session.Close()
	on, err := sqlstore.QueryText(ctx, session, "SHOW SESSION VARIABLES WHERE variable_name = 'innodb_snapshot_isolation' AND value = 'ON'")
	if len(on) > 0 {
		interference.Of(ctx).Hides(hiddenLostUpdate)
	}
	return err
}
