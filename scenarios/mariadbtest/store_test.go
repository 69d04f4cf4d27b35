package mariadbtest_test

import (
	"context"
	"database/sql"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
)

func tokenStore(t *testing.T, keyType string) scenarios.Harness {
	schema := `CREATE TABLE claims (id ` + keyType + ` PRIMARY KEY, token BIGINT, ends DATETIME(6), done BOOL DEFAULT false)`
	return mariadbtest.Database[*sql.DB](t, schema).Store(func(db *sql.DB) scenarios.Store {
		changes := func(ctx context.Context, statement string, args ...any) (bool, error) {
			result, err := db.ExecContext(ctx, statement, args...)
			if err != nil {
				return false, err
			}
			rows, err := result.RowsAffected()
			return rows > 0, err
		}
		return scenarios.ByClaim[int64]{Forever: true,
			Begin: func(ctx context.Context, c scenarios.Call) (int64, bool, error) {
				token := rand.Int64()
				granted, err := changes(ctx, `INSERT INTO claims (id, token, ends) VALUES (?, ?, ?) ON DUPLICATE KEY UPDATE
					token = IF(NOT done AND ends <= ?, VALUES(token), token), ends = IF(token = VALUES(token), VALUES(ends), ends)`,
					c.Key(), token, c.Now().Add(c.Lease()), c.Now())
				return token, granted, err
			},
			Complete: func(ctx context.Context, c scenarios.Call, token int64) error {
				owned, err := changes(ctx, `UPDATE claims SET done = true WHERE id = ? AND token = ?`, c.Key(), token)
				if err == nil && !owned {
					return errors.New("the claim is over")
				}
				return err
			},
		}
	})
}

func TestStoreNeedsBinaryKeys(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or starts more servers")
	right := tokenStore(t, "VARBINARY(255)")
	testharness.WantNoViolation(t, right, testharness.BareRefusal, scenarios.Only(scenarios.Stepped), scenarios.Plans(40))
	if right.Server.Kill != nil {
		testharness.WantNoViolation(t, right, testharness.BareRefusal, scenarios.Only(scenarios.Chaos), scenarios.Classes(scenarios.ClassServerCrash, scenarios.ClassServerPause), scenarios.Plans(2))
	}
	testharness.WantViolation(t, tokenStore(t, "VARCHAR(255) COLLATE utf8mb4_general_ci"), model.KeysIndependent)
}
