package pgtest

import (
	"context"
	"errors"
	"fmt"

	"github.com/effectonce/effectonce/scenarios/internal/engine/zones"
)

// hasOwnZone is true if the server's default does not decide the zone of a session.
const hasOwnZone = `SELECT source IN ('database', 'user', 'database user', 'client') FROM pg_settings WHERE name = 'TimeZone'`

func (d *databases) setTimeZone(ctx context.Context, name, offset string) error {
	db, err := d.open(ctx, name)
	if err != nil {
		return err
	}
	if !db.hasZoneOfKit.Load() {
		var isStated bool
		if err := db.QueryRow(ctx, hasOwnZone).Scan(&isStated); err != nil {
			return failed("read the time zone", err)
		}
		if isStated {
			return fmt.Errorf("pgtest: the DSN, PGTZ, the role or the schema sets the time zone: %w", errors.ErrUnsupported)
		}
	}
	zone := "DEFAULT"
	if offset != "" {
		zone = literal(zones.NameInPostgres(offset))
	}
	if _, err := db.Exec(ctx, "ALTER DATABASE "+name+" SET timezone = "+zone); err != nil {
		return failed("set the time zone", err)
	}
	db.hasZoneOfKit.Store(true)
	db.Reset() // the test's queries run in these sessions
	return nil
}
