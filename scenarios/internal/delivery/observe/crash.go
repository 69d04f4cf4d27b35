package observe

import (
	"context"
	"errors"
	"maps"
	"strconv"
)

// AfterCrash says what a crash of the server did to the writes that it had confirmed.
type AfterCrash int

// The zero value is for a server whose data the kit cannot read.
const (
	DataUnseen AfterCrash = iota
	DataKept
	DataLost
	// RowsLost is for a server with tables. Such a server keeps each commit, unless a table or a session tells it not to.
	RowsLost
)

// CompareAcrossCrash runs crash, which kills the first server and starts it again, and compares the data. No worker may write meanwhile.
func (d *Data) CompareAcrossCrash(ctx context.Context, crash func() error) (AfterCrash, error) {
	isIntact, readErr := d.remember(ctx)
	if err := crash(); err != nil {
		return DataUnseen, err
	}
	if err := d.Reconnect(ctx); err != nil || readErr != nil {
		return DataUnseen, err
	}
	intact, err := isIntact(ctx)
	switch {
	case err != nil:
		return DataUnseen, nil
	case intact:
		return DataKept, nil
	case d.harness.Data[0].Remember == nil:
		return RowsLost, nil
	}
	return DataLost, nil
}

func (d *Data) remember(ctx context.Context) (intact func(context.Context) (bool, error), err error) {
	servers := d.harness.Data
	switch {
	case len(servers) > 0 && servers[0].Remember != nil:
		return servers[0].Remember(ctx, d.namespace)
	case len(servers) == 0 || servers[0].Checksums == nil:
		return nil, errors.ErrUnsupported
	}
	before, err := d.fingerprint(ctx)
	return func(ctx context.Context) (bool, error) {
		after, err := d.fingerprint(ctx)
		return maps.Equal(before, after), err
	}, err
}

// fingerprint returns a checksum for each table of the first server, and the row counts of the kit's table of effects.
func (d *Data) fingerprint(ctx context.Context) (map[string]string, error) {
	sums, err := d.harness.Data[0].Checksums(ctx, d.namespace)
	if err != nil {
		return nil, err
	}
	effects, err := Committed(ctx, d.harness, d.namespace)
	fingerprint := maps.Collect(maps.All(sums))
	for id, rows := range effects {
		fingerprint["effects of "+id] = strconv.Itoa(len(rows))
	}
	return fingerprint, err
}
