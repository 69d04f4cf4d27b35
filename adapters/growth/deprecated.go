// Package growth forwards to [tablegrowth].
//
// Deprecated: Use adapters/examples/tablegrowth.
package growth

import (
	"time"

	"github.com/effectonce/effectonce/adapters/examples/tablegrowth"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Deprecated: Use the names on the right.
type (
	Days          = tablegrowth.Days
	Exact         = tablegrowth.Exact
	Filter        = tablegrowth.Filter
	FilterOptions = tablegrowth.FilterOptions
	Filtered      = tablegrowth.Filtered
	Orders        = tablegrowth.Orders
)

// Deprecated: Use [tablegrowth.DatedID].
func DatedID(day time.Time, id string) string {
	return tablegrowth.DatedID(day, id)
}

// Deprecated: Use [tablegrowth.DayOf].
func DayOf(messageID string) (time.Time, error) {
	return tablegrowth.DayOf(messageID)
}

// Deprecated: Use [tablegrowth.DaysContract].
func DaysContract() model.Contract {
	return tablegrowth.DaysContract()
}

// Deprecated: Use [tablegrowth.OrdersContract].
func OrdersContract() model.Contract {
	return tablegrowth.OrdersContract()
}

// Deprecated: Use [tablegrowth.NewDays].
func NewDays(pool *pgxpool.Pool, opts postgres.Options) (*Days, error) {
	return tablegrowth.NewDays(pool, opts)
}

// Deprecated: Use [tablegrowth.NewFilter].
func NewFilter(opts FilterOptions) (*Filter, error) {
	return tablegrowth.NewFilter(opts)
}

// Deprecated: Use [tablegrowth.WithFilter].
func Before(exact Exact, filter *Filter) *Filtered {
	return tablegrowth.WithFilter(exact, filter)
}

// Deprecated: Use [tablegrowth.NewOrders].
func NewOrders(pool *pgxpool.Pool, schema, table string) (*Orders, error) {
	return tablegrowth.NewOrders(pool, schema, table)
}
