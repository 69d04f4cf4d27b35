package postgres

import (
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
)

// sizePool sets the size of a pool: conns if it is not zero, otherwise the DSN's sizes, otherwise the default.
func sizePool(config *pgxpool.Config, dsn string, conns int) {
	if conns != 0 {
		config.MaxConns = int32(conns)
		config.MinConns, config.MinIdleConns = 0, 0
		return
	}
	if !namesPoolSize(dsn) {
		config.MaxConns = defaultConns
	}
	config.MinConns = min(config.MinConns, config.MaxConns)
	config.MinIdleConns = min(config.MinIdleConns, config.MaxConns)
}

// namesPoolSize parses the DSN again, because pgxpool replaces a missing pool_max_conns by a default of its own.
func namesPoolSize(dsn string) bool {
	config, err := pgx.ParseConfig(connstring.Trim(dsn))
	return err == nil && config.RuntimeParams["pool_max_conns"] != ""
}
