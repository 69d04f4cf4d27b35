package mariadbtest

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/scenarios"
)

// WithParameters gives the driver of each worker the parameters of your production DSN. They override those of the server's DSN,
// except for tls:
//
//	mariadbtest.WithParameters(db, "clientFoundRows=true&interpolateParams=true")
func WithParameters[DB *sql.DB | string](db scenarios.Database[DB], parameters string) scenarios.Database[DB] {
	connect := db.Connect
	db.Connect = func(alive context.Context, namespace string, addrs []string) (opened DB, err error) {
		if _, err := mysql.ParseDSN("/?" + parameters); err != nil { // alone, so that no error can quote the password
			return opened, fmt.Errorf(`mariadbtest: WithParameters takes the part of a DSN after the "?": %w`, err)
		}
		outer, _ := alive.Value(parametersKey{}).(string)
		return connect(context.WithValue(alive, parametersKey{}, parameters+"&"+outer), namespace, addrs)
	}
	return db
}

type parametersKey struct{}

func addParameters(alive context.Context, config *mysql.Config) (*mysql.Config, error) {
	parameters, isStated := alive.Value(parametersKey{}).(string)
	if !isStated {
		return config, nil
	}
	// The DSN has a "?" already, because the kit sets parseTime. TLS begins behind the proxy.
	config, err := mysql.ParseDSN(config.FormatDSN() + "&" + parameters + "&tls=false")
	return config, failed("add the parameters", err)
}
