package broken

import (
	"context"
	"errors"
	"strconv"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/model"
)

// GetThenSet reads the record and claims the message in two steps, so that concurrent claims are both granted. Its correct
// neighbour is TwoSteps, which watches the record and tries again if it has changed.
const GetThenSet Flaw = "get-then-set"

func (r *Redis) beginInTwoSteps(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (record model.Record, claimed bool, err error) {
	var watched []string
	if r.flaw == TwoSteps {
		watched = append(watched, r.row(consumer, id))
	}
	for {
		err = r.client.Watch(ctx, func(tx *goredis.Tx) (err error) {
			record, claimed, err = r.getThenSet(ctx, tx, r.row(consumer, id), now, lease)
			return err
		}, watched...)
		if !errors.Is(err, goredis.TxFailedErr) {
			return record, claimed && err == nil, err
		}
		// The record has changed, and nothing was set.
	}
}

func (r *Redis) getThenSet(ctx context.Context, tx *goredis.Tx, row string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	found, err := tx.HMGet(ctx, row, "state", "attempts", "token", "until", "updated").Result()
	if err != nil {
		return model.Record{}, false, err
	}
	record := model.Record{}
	if found[0] != nil {
		record, _ = parseRecord(append([]any{"0"}, found...))
	}
	if record.State == model.Done || record.State == model.Processing && now.Before(record.LeaseUntil) {
		return record, false, nil
	}
	token, err := tx.Incr(ctx, r.index()+":token").Result()
	if err != nil {
		return model.Record{}, false, err
	}
	record = model.Record{
		State: model.Processing, Attempts: record.Attempts + 1, Token: strconv.FormatInt(token, 10),
		LeaseUntil: now.Add(lease), UpdatedAt: now,
	}
	_, err = tx.TxPipelined(ctx, func(set goredis.Pipeliner) error {
		return set.HSet(ctx, row, "state", string(record.State), "attempts", record.Attempts, "token", record.Token,
			"claimed", now.UnixMicro(), "until", record.LeaseUntil.UnixMicro(), "updated", now.UnixMicro()).Err()
	})
	return record, err == nil, err
}
