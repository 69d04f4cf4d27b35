package mariadbtest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlhook"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// recordedNetwork names a dialer, because the driver takes none in its configuration before version 1.9.
const recordedNetwork = "effectonce-call-sites"

func openForWorker(alive context.Context, config *mysql.Config) (*sql.DB, error) {
	mysql.RegisterDialContext(recordedNetwork, dialRecorded)
	config = config.Clone()
	config.Net = recordedNetwork
	connector, err := newConnector(config)
	if err != nil {
		return nil, err
	}
	recorded := recordedConnector{connector, instance.Watch(alive, new(net.Dialer).DialContext)}
	return sql.OpenDB(sqlhook.Connector(alive, recorded)), nil
}

type dialKey struct{}

func dialRecorded(ctx context.Context, addr string) (net.Conn, error) {
	dial, isPassed := ctx.Value(dialKey{}).(callsite.Dial)
	if !isPassed {
		dial = new(net.Dialer).DialContext
	}
	return dial(ctx, "tcp", addr)
}

type recordedConnector struct {
	driver.Connector
	dial callsite.Dial
}

func (c recordedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	return c.Connector.Connect(context.WithValue(ctx, dialKey{}, c.dial))
}
