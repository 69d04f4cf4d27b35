package redistest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

// keys are those of a test in one logical database.
type keys struct {
	Client    *redis.Client // not embedded, because its methods would take seconds to compile for each type
	isGuarded bool
	mark      string // see [redisserver.Borrowed]; empty: the database is not borrowed, or behind a guard

	isNarrowed bool // scripts work on the keys in only, which may be none
	only       []string
}

func (k keys) onKeys(ctx context.Context, script string, arguments ...any) *redis.Cmd {
	if k.isGuarded {
		return k.Client.Eval(ctx, guardedKeys+script, nil, arguments...)
	}
	if k.isNarrowed {
		return k.Client.Eval(ctx, someKeys+script, append([]string{k.mark}, k.only...), arguments...)
	}
	return k.Client.Eval(ctx, allKeys+script, []string{k.mark}, arguments...)
}

func (k keys) save(ctx context.Context) ([]string, error) {
	saved, err := k.onKeys(ctx, saveScript).StringSlice()
	return saved, failed("save the data", err)
}

func (k keys) restore(ctx context.Context, saved []string) error {
	return failed("restore the data", k.onKeys(ctx, restoreScript, saved).Err())
}

func failed(what string, err error) error {
	if err == nil {
		return nil
	}
	refusals := []string{"NOPERM", "ACL failure", "can't run this command", "Unknown Redis command", "Unknown command called"}
	for _, refusal := range refusals {
		if strings.Contains(err.Error(), refusal) {
			return fmt.Errorf("redistest: %s: %w: %w", what, err, errors.ErrUnsupported)
		}
	}
	return fmt.Errorf("redistest: %s: %w", what, err)
}

func (d *databases) age(ctx context.Context, name string, by time.Duration) error {
	db, err := d.borrowed(name)
	if err != nil {
		return err
	}
	shared, err := db.forEachOther(func(o *otherDatabase) error { return o.age(ctx, d.times, by) })
	if shared != nil {
		return fmt.Errorf("redistest: %s: %w", describeSharing(shared), errors.ErrUnsupported)
	}
	own := db.keys
	own.only, own.isNarrowed = db.tracker.Load().list(ctx)
	return errors.Join(err, own.age(ctx, d.times, by))
}

func (k keys) age(ctx context.Context, times ageing.Text, by time.Duration) error {
	values, err := k.onKeys(ctx, expireScript, max(by, 0).Milliseconds()).StringSlice()
	var changes []string
	for entry := range slices.Chunk(values, timedWidth) {
		field, value := entry[timedField], entry[timedValue]
		if entry[timedType] == "hash" && ageing.IsIdentifier(field) {
			continue
		}
		if !ageing.RulesOf(ctx).MovesValue(entry[timedKey], field, value) {
			continue
		}
		if aged := ageValue(ctx, times, entry, by); aged != value {
			changes = append(changes, entry...)
			changes = append(changes, aged)
		}
	}
	if changes != nil {
		err = k.Client.Eval(ctx, rewriteScript, nil, changes).Err()
	}
	return failed("age the data", err)
}

func ageValue(ctx context.Context, times ageing.Text, entry []string, by time.Duration) string {
	ageText := ageing.RulesOf(ctx).AgeText
	switch {
	case ageText == nil:
		return times.Age(entry[timedValue], by)
	case entry[timedType] == "hash":
		return ageText(entry[timedField], entry[timedValue])
	}
	return ageText(entry[timedType], entry[timedValue])
}

// table answers the empty name with the texts in which ageing moves no time. Any other name belongs to another server's table,
// and has no rows here.
func (d *databases) table(ctx context.Context, namespace, name string) (adapters.Rows, error) {
	db, err := d.borrowed(namespace)
	if err != nil || name != "" {
		return adapters.Rows{}, nil
	}
	var found []string
	read := func(k keys) error {
		names, err := k.onKeys(ctx, namesScript).StringSlice()
		found = append(found, names...)
		return err
	}
	_, err = db.forEachOther(func(o *otherDatabase) error { return read(o.keys) })
	err = errors.Join(err, read(db.keys))
	rows := adapters.Rows{
		Columns: []string{"the names of keys in Redis", "the entries of sets and lists in Redis"},
		Values:  slices.Collect(slices.Chunk(found, 2)),
	}
	return rows, failed("read the keys", err)
}

func (d *databases) remember(ctx context.Context, name string) (intact func(context.Context) (bool, error), err error) {
	db, err := d.borrowed(name)
	if err != nil {
		return nil, err
	}
	own, err := db.remember(ctx)
	checks := []func(context.Context) (bool, error){own}
	_, othersErr := db.forEachOther(func(o *otherDatabase) error {
		intact, err := o.remember(ctx)
		checks = append(checks, intact)
		return err
	})
	return func(ctx context.Context) (bool, error) {
		for _, intact := range checks {
			if ok, err := intact(ctx); !ok {
				return false, err
			}
		}
		return true, nil
	}, errors.Join(err, othersErr)
}

func (k keys) remember(ctx context.Context) (intact func(context.Context) (bool, error), err error) {
	began := time.Now()
	saved, err := k.onKeys(ctx, saveScript).StringSlice()
	return func(ctx context.Context) (bool, error) {
		for entry := range slices.Chunk(saved, savedWidth) {
			value, err := k.Client.Dump(ctx, entry[savedKey]).Result()
			if err != nil && err != redis.Nil {
				return false, failed("read the data", err)
			}
			ttl, _ := strconv.ParseInt(entry[savedTTL], 10, 64) // the script has written it
			mayHaveExpired := ttl > 0 && time.Since(began).Milliseconds() >= ttl
			if value != entry[savedDump] && !mayHaveExpired {
				return false, nil
			}
		}
		return true, nil
	}, failed("read the data", err)
}

func (d *databases) size(ctx context.Context, name string) (map[string]int, error) {
	db, err := d.borrowed(name)
	if err != nil {
		return nil, err
	}
	found, err := db.onKeys(ctx, sizeScript).StringSlice()
	sizes := map[string]int{}
	for entry := range slices.Chunk(found, 2) {
		sizes[entry[0]], _ = strconv.Atoi(entry[1]) // the script has written it
	}
	return sizes, failed("count the entries", err)
}

func (d *databases) save(ctx context.Context, name string) (restore func(context.Context) error, err error) {
	db, err := d.borrowed(name)
	if err != nil {
		return nil, err
	}
	saved, err := db.save(ctx)
	_, othersErr := db.forEachOther(func(o *otherDatabase) error { return o.takeSnapshot(ctx) })
	if err = errors.Join(err, othersErr); err != nil {
		return nil, err
	}
	tracker := db.trackChanges(ctx, saved)
	db.tracker.Swap(tracker).close()
	byName := map[string][]string{}
	for entry := range slices.Chunk(saved, savedWidth) {
		byName[entry[savedKey]] = entry
	}
	return func(ctx context.Context) error {
		isKnown, err := db.restoreChanged(ctx, tracker, byName)
		if !isKnown {
			err = db.restore(ctx, saved)
		}
		return errors.Join(err, db.restoreOthers(ctx))
	}, nil
}
