package broken

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/model"
)

// Deprecated: use [StaleOwnerAccepted].
const LateOwnerAccepted = StaleOwnerAccepted

// Deprecated: use [ExtendsByKey].
const ExtendsForeign = ExtendsByKey

// Deprecated: use [TwoDatabases].
type Books = TwoDatabases

// Deprecated: use [TwoDatabaseConsumer].
type Apart = TwoDatabaseConsumer

// Deprecated: use [MemoryTTL].
type Timed = MemoryTTL

// Deprecated: use [RedisTTL].
type TTL = RedisTTL

// Deprecated: use [PostgresServerClock].
type ServerTimed = PostgresServerClock

// Deprecated: use [NewTwoDatabases].
func NewBooks(flaw Flaw) *Books { return NewTwoDatabases(flaw) }

// Deprecated: use [NewTwoDatabaseConsumer].
func NewApart(b *Books, alive context.Context) *Apart { return NewTwoDatabaseConsumer(b, alive) }

// Deprecated: use [NewMemoryTTL].
func NewTimed(flaw Flaw, now func() time.Time) *Timed { return NewMemoryTTL(flaw, now) }

// Deprecated: use [OpenRedisTTL].
func OpenTTL(url string, flaw Flaw, namespace, addr string, window time.Duration) (*TTL, error) {
	return OpenRedisTTL(url, flaw, namespace, addr, window)
}

// Deprecated: use [TTLContract].
func TimedContract() model.Contract { return TTLContract() }

// Deprecated: use [PostgresServerClockContract].
func ServerTimedContract() model.Contract { return PostgresServerClockContract() }

// Deprecated: use [PreparePostgres] with [None].
func PrepareServerTimed(ctx context.Context, admin *pgxpool.Pool, namespace string) error {
	return PreparePostgres(ctx, admin, None, namespace)
}

// Deprecated: use the zero [model.Contract].
func (m *Memory) Contract() model.Contract { return model.Contract{} }
