package adapters

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// TimeZone runs each session on Postgres or MariaDB in the zone of your production server. The zone is an offset such as "+09:00",
// or a name such as "Asia/Tokyo", which stands for its offset of today.
//
// Without it, a private server runs in UTC, and the kit also tries the lease and the dedup window in sessions at +09:00 and -08:00.
// They differ there if you compare a time without a zone with now(). The test still passes, and says that it holds only in UTC.
func (d Database[DB]) TimeZone(zone string) Database[DB] {
	if !d.prepareInZone(zone) {
		d.Prepare = func(context.Context, string) error {
			return errors.New("adapters: Database.TimeZone needs a database of pgtest or mariadbtest that has no zone yet. " +
				"On MariaDB, a scenarios.Address cannot carry a zone")
		}
		d.ForStore = nil
	}
	if forStore := d.ForStore; forStore != nil {
		d.ForStore = func(replaced *Database[DB], retries int) (StoreServer, error) {
			server, err := forStore(replaced, retries)
			replaced.prepareInZone(zone)
			return server, err
		}
	}
	return d
}

// prepareInZone reports whether a server has zones. It takes SetTimeZone away, so that the kit tries no other zone.
func (d *Database[DB]) prepareInZone(zone string) (hasZones bool) {
	d.Data = slices.Clone(d.Data)
	for i := range d.Data {
		set, prepare := d.Data[i].SetTimeZone, each(d.Prepare)
		if set == nil {
			continue
		}
		hasZones = true
		d.Data[i].SetTimeZone = nil
		d.Prepare = func(ctx context.Context, namespace string) error {
			offset, err := offsetOf(zone)
			if err != nil {
				return err
			}
			if err := prepare(ctx, namespace); err != nil {
				return err
			}
			return set(ctx, namespace, offset)
		}
	}
	return hasZones
}

func offsetOf(zone string) (string, error) {
	const layout = "-07:00"
	if at, err := time.Parse(layout, zone); err == nil {
		return at.Format(layout), nil
	}
	location, err := time.LoadLocation(zone)
	if err != nil {
		return "", fmt.Errorf(`adapters: Database.TimeZone takes an offset such as "+09:00", or a name such as "Asia/Tokyo": %w`, err)
	}
	return time.Now().In(location).Format(layout), nil
}
