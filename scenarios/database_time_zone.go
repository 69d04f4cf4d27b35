package scenarios

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
)

// TimeZone runs each session on Postgres or MariaDB in the zone of your production server. The zone is an offset such as "+09:00",
// or a name such as "Europe/London". The test runs at the name's offset of today. The kit also tries the lease and the dedup window at
// its offsets of January and July, and the pass says if they differ there.
//
// It does not change your driver. If your DSN for MariaDB has loc, state that with mariadbtest.WithLocation.
//
// Without it, a private server runs in UTC, and the kit also tries the lease and the dedup window in sessions at +09:00 and -08:00.
// They differ there if you compare a time without a zone with now(). The test still passes, and says that it holds only in UTC.
func (d Database[DB]) TimeZone(zone string) Database[DB] {
	if !d.prepareInZone(zone) {
		d.Prepare = func(context.Context, string) error {
			return errors.New("scenarios: Database.TimeZone needs a database of pgtest or mariadbtest that has no zone yet. " +
				"On MariaDB, a scenarios.Address cannot carry a zone")
		}
		d.ForStore = nil
	}
	if forStore := d.ForStore; forStore != nil {
		d.ForStore = func(replaced *Database[DB], retries int) (adapters.StoreServer, error) {
			server, err := forStore(replaced, retries)
			replaced.prepareInZone(zone)
			return server, err
		}
	}
	return d
}

func (d *Database[DB]) prepareInZone(zone string) (hasZones bool) {
	offsets, badZone := offsetsOf(zone, time.Now())
	d.Data = slices.Clone(d.Data)
	for i := range d.Data {
		set, prepare := d.Data[i].SetTimeZone, each(d.Prepare)
		if set == nil || d.Data[i].StatedOffsets != nil {
			continue
		}
		hasZones = true
		d.Data[i].StatedOffsets = offsets
		d.Data[i].SetTimeZone = func(ctx context.Context, namespace, offset string) error {
			if badZone != nil {
				return badZone
			}
			return set(ctx, namespace, cmp.Or(offset, offsets[0]))
		}
		d.Prepare = func(ctx context.Context, namespace string) error {
			if badZone != nil {
				return badZone
			}
			if err := prepare(ctx, namespace); err != nil {
				return err
			}
			return set(ctx, namespace, offsets[0])
		}
	}
	return hasZones
}

func offsetsOf(zone string, today time.Time) (offsets []string, _ error) {
	const layout = "-07:00"
	if at, err := time.Parse(layout, zone); err == nil {
		return []string{at.Format(layout)}, nil
	}
	location, err := time.LoadLocation(zone)
	if err != nil {
		return nil, fmt.Errorf(`scenarios: Database.TimeZone takes an offset such as "+09:00", or a name such as "Asia/Tokyo": %w`, err)
	}
	january := time.Date(today.Year(), time.January, 15, 0, 0, 0, 0, time.UTC)
	for _, day := range []time.Time{today, january, january.AddDate(0, 6, 0)} {
		if offset := day.In(location).Format(layout); !slices.Contains(offsets, offset) {
			offsets = append(offsets, offset)
		}
	}
	return offsets, nil
}
