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

// Across runs crash, which kills the first server and starts it again, and compares the data. No worker may write meanwhile.
func (d *Data) Across(ctx context.Context, crash func() error) (AfterCrash, error) {
	intact, unread := d.remember(ctx)
	if err := crash(); err != nil {
		return DataUnseen, err
	}
	if err := d.Reconnect(ctx); err != nil || unread != nil {
		return DataUnseen, err
	}
	switch is, err := intact(ctx); {
	case err != nil:
		return DataUnseen, nil
	case is:
		return DataKept, nil
	case d.harness.Data[0].Remember == nil:
		return RowsLost, nil
	}
	return DataLost, nil
}

func (d *Data) remember(ctx context.Context) (intact func(context.Context) (bool, error), err error) {
	switch all := d.harness.Data; {
	case len(all) > 0 && all[0].Remember != nil:
		return all[0].Remember(ctx, d.namespace)
	case len(all) == 0 || all[0].Checksums == nil:
		return nil, errors.ErrUnsupported
	}
	before, err := d.fingerprint(ctx)
	return func(ctx context.Context) (bool, error) {
		after, err := d.fingerprint(ctx)
		return maps.Equal(before, after), err
	}, err
}

// fingerprint sums up the tables of the first server, with the kit's own one.
func (d *Data) fingerprint(ctx context.Context) (map[string]string, error) {
	sums, err := d.harness.Data[0].Checksums(ctx, d.namespace)
	if err != nil {
		return nil, err
	}
	effects, err := Committed(ctx, d.harness, d.namespace)
	all := maps.Collect(maps.All(sums))
	for id, rows := range effects {
		all["effects of "+id] = strconv.Itoa(len(rows))
	}
	return all, err
}
