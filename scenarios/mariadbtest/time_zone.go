package mariadbtest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/scenarios"
)

// A database of MariaDB has no zone of its own, so the zone is a parameter of each worker's DSN.

// WithLocation gives the driver the parameter loc of your production DSN, such as "Asia/Tokyo". The driver then writes and reads each
// DATETIME in that zone, and otherwise in UTC. The zone of the server is another setting:
//
//	mariadbtest.WithLocation(db.TimeZone("Asia/Tokyo"), "Asia/Tokyo")
func WithLocation[DB *sql.DB | string](db scenarios.Database[DB], name string) scenarios.Database[DB] {
	return WithParameters(db, "loc="+url.QueryEscape(name))
}

// zoneSetter returns nil for an address, which has no parameters.
func zoneSetter[DB any](d *databases) func(ctx context.Context, name, offset string) error {
	if _, isAddress := any(new(DB)).(*scenarios.Address); isAddress {
		return nil
	}
	return d.setTimeZone
}

func (d *databases) setTimeZone(_ context.Context, name, offset string) error {
	db, err := d.open(name)
	if err != nil {
		return err
	}
	if db.login.Params["time_zone"] != "" {
		return fmt.Errorf("mariadbtest: the DSN sets the time zone: %w", errors.ErrUnsupported)
	}
	if strings.Trim(offset, "+-:0123456789") != "" {
		return fmt.Errorf("mariadbtest: %q is no offset of a time zone", offset)
	}
	db.zone.Store(&offset)
	return nil
}

// loginInZone returns a copy of the workers' configuration.
func (db *database) loginInZone() *mysql.Config {
	config := db.login.Clone()
	offset := db.zone.Load()
	if offset == nil || *offset == "" {
		return config
	}
	if len(config.Params) == 0 { // Clone shares an empty map
		config.Params = map[string]string{}
	}
	config.Params["time_zone"] = "'" + *offset + "'"
	return config
}
