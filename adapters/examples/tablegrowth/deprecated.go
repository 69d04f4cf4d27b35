package tablegrowth

import (
	"context"
	"time"
)

// Deprecated: Use [Days.CreatePartitions].
func (d *Days) Make(ctx context.Context, days ...time.Time) error {
	return d.CreatePartitions(ctx, days...)
}

// Deprecated: Use [Days.PartitionDays].
func (d *Days) Made(ctx context.Context) ([]time.Time, error) {
	return d.PartitionDays(ctx)
}
