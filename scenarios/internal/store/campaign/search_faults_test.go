package campaign_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/store/campaign"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

const claimsTable = `CREATE TABLE claims (
	key text PRIMARY KEY, token bigserial, until timestamptz, holders int DEFAULT 1, is_done bool DEFAULT false)`

var errNotOwner = errors.New("the claim is not current")

// pipelineStore sends each call as one pipeline: a preamble, and the statement that does the work.
type pipelineStore struct {
	pool     *pgxpool.Pool
	preamble []string
	// releasesInOneStatement leaves out the preamble of Release.
	releasesInOneStatement bool
	// retryRelease is called after an error of Release; nil: Release returns that error.
	retryRelease func(ctx context.Context, s pipelineStore, c scenarios.Call, token int64) error
}

// send returns the token of the row that the statement has changed.
func (s pipelineStore) send(ctx context.Context, statement string, args ...any) (token int64, err error) {
	var batch pgx.Batch
	for _, text := range s.preamble {
		batch.Queue(text)
	}
	batch.Queue(statement+` RETURNING token`, args...).Query(func(rows pgx.Rows) error {
		if !rows.Next() {
			return rows.Err()
		}
		return rows.Scan(&token)
	})
	if err := s.pool.SendBatch(ctx, &batch).Close(); err != nil {
		return 0, err
	}
	if token == 0 {
		return 0, errNotOwner
	}
	return token, nil
}

func (s pipelineStore) begin(ctx context.Context, c scenarios.Call) (int64, bool, error) {
	const claim = `INSERT INTO claims AS c (key, until) VALUES ($1, $3)
		ON CONFLICT (key) DO UPDATE SET token = excluded.token, until = $3, holders = 1
		WHERE NOT c.is_done AND (c.until <= $2 OR c.holders = 0)`
	token, err := s.send(ctx, claim, c.Key(), c.Now(), c.Now().Add(c.Lease()))
	if errors.Is(err, errNotOwner) {
		return 0, false, nil
	}
	return token, err == nil, err
}

func (s pipelineStore) complete(ctx context.Context, c scenarios.Call, token int64) error {
	_, err := s.send(ctx, `UPDATE claims SET is_done = true WHERE key = $1 AND token = $2 AND holders = 1`, c.Key(), token)
	return err
}

func (s pipelineStore) release(ctx context.Context, c scenarios.Call, token int64) error {
	if s.releasesInOneStatement {
		s.preamble = nil
	}
	err := releaseAtomically(ctx, s, c, token)
	if err == nil || errors.Is(err, errNotOwner) || s.retryRelease == nil {
		return err
	}
	return s.retryRelease(ctx, s, c, token)
}

func releaseAtomically(ctx context.Context, s pipelineStore, c scenarios.Call, token int64) error {
	const release = `UPDATE claims SET holders = 0 WHERE key = $1 AND token = $2 AND holders = 1 AND NOT is_done`
	_, err := s.send(ctx, release, c.Key(), token)
	return err
}

// readAndDecrement races only with a second release of its claim. Both calls of that pair are in earlier pairs, too.
func readAndDecrement(ctx context.Context, s pipelineStore, c scenarios.Call, token int64) error {
	const read = `SELECT token FROM claims WHERE key = $1 AND token = $2 AND holders = 1`
	err := s.pool.QueryRow(ctx, read, c.Key(), token).Scan(&token)
	if errors.Is(err, pgx.ErrNoRows) {
		return errNotOwner
	}
	if err != nil {
		return err
	}
	const decrement = `UPDATE claims SET holders = holders - 1 WHERE key = $1 AND token = $2 AND NOT is_done`
	_, err = s.send(ctx, decrement, c.Key(), token)
	return err
}

// readAndDelete removes the claim of a successor that comes between its two requests.
func readAndDelete(ctx context.Context, s pipelineStore, c scenarios.Call, token int64) error {
	const read = `SELECT token FROM claims WHERE key = $1 AND token = $2 AND holders = 1`
	err := s.pool.QueryRow(ctx, read, c.Key(), token).Scan(&token)
	if errors.Is(err, pgx.ErrNoRows) {
		return errNotOwner
	}
	if err != nil {
		return err
	}
	_, err = s.send(ctx, `DELETE FROM claims WHERE key = $1 AND NOT is_done`, c.Key())
	return err
}

func TestOnlyAtomicCallsSkipRepeatedFaults(t *testing.T) {
	testlevel.Long(t, "it searches all races of several stores")
	harmless := []string{`SELECT now()`}
	for name, c := range map[string]struct {
		store         pipelineStore
		verdict       checker.Verdict
		takesShortcut bool
	}{
		"one transaction":     {pipelineStore{preamble: harmless}, checker.Pass, true},
		"a commit within":     {pipelineStore{preamble: []string{`BEGIN`, `SELECT now()`, `COMMIT`}}, checker.Pass, false},
		"a session lock":      {pipelineStore{preamble: []string{`SELECT pg_advisory_lock_shared(1)`}}, checker.Pass, false},
		"a retry":             {pipelineStore{preamble: harmless, retryRelease: releaseAtomically}, checker.Pass, false},
		"a race in the retry": {pipelineStore{preamble: harmless, retryRelease: readAndDecrement}, checker.Violated, false},
		"a race in the retry of one statement": {
			pipelineStore{preamble: harmless, releasesInOneStatement: true, retryRelease: readAndDelete}, checker.Violated, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := pgtest.Database[*pgxpool.Pool](t, claimsTable).Store(func(pool *pgxpool.Pool) scenarios.Store {
				s := c.store
				s.pool = pool
				return scenarios.ByClaim[int64]{Forever: true, Begin: s.begin, Complete: s.complete, Release: s.release}
			})
			h.Name = "pipelines"
			r := searchAlone(t, h, config.Config{Budget: time.Second, Complete: true})
			if r.Verdict != c.verdict {
				t.Fatalf("want %s, got %s", c.verdict, r.Explain())
			}
			if tookShortcut := slices.Contains(r.Observed, campaign.AtomicCallsOnce); tookShortcut != c.takesShortcut {
				t.Errorf("took the shortcut: %v, want %v; %v", tookShortcut, c.takesShortcut, r.Search)
			}
		})
	}
}
