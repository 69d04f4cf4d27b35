package releases_test

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/natstest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// The stored failures of d8dfd00 and of each later release are those of these programs.

const ordersTable = `CREATE TABLE orders (id text)`

// looksFirst reads and writes in two steps.
func looksFirst(t *testing.T) scenarios.Harness {
	db := pgtest.Database[*pgxpool.Pool](t, ordersTable).Watch("orders", `SELECT count(*) FROM orders WHERE id = $1`)
	return db.Handler(func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			var known bool
			if err := db.QueryRow(ctx, `SELECT EXISTS (SELECT FROM orders WHERE id = $1)`, m.ID).Scan(&known); err != nil || known {
				return err
			}
			_, err := db.Exec(ctx, `INSERT INTO orders VALUES ($1)`, m.ID)
			return err
		}
	})
}

func withJetStream(url string, use func(jetstream.JetStream) error) error {
	conn, err := nats.Connect(url)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	return use(js)
}

// acksFirst acknowledges a message before its effect.
func acksFirst(t *testing.T) scenarios.Harness {
	return natstest.Loop(t, func(ctx context.Context, env natstest.Env) error {
		return withJetStream(env.URL, func(js jetstream.JetStream) error {
			consumer, err := js.CreateOrUpdateConsumer(ctx, env.Stream, jetstream.ConsumerConfig{Durable: env.Consumer})
			for err == nil {
				var m jetstream.Msg
				if m, err = consumer.Next(jetstream.FetchContext(ctx)); err == nil {
					err = errors.Join(m.DoubleAck(ctx), env.Apply(ctx, m.Data()))
				}
			}
			return err
		})
	})
}

// publishesEarly publishes an event inside its transaction, and so has nothing to relay.
func publishesEarly(t *testing.T) scenarios.Harness {
	write := func(ctx context.Context, env natstest.Env, db *pgxpool.Pool, e scenarios.Event) error {
		return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, `INSERT INTO orders VALUES ($1)`, e.ID); err != nil {
				return err
			}
			return withJetStream(env.URL, func(js jetstream.JetStream) error {
				_, err := js.Publish(ctx, env.Subject, e.Body)
				return err
			})
		})
	}
	return natstest.Relay(t, pgtest.Database[*pgxpool.Pool](t, ordersTable), write, func(ctx context.Context, _ natstest.Env, _ *pgxpool.Pool) error {
		<-ctx.Done()
		return nil
	})
}

// takesJobFirst marks a job as done before its effect.
func takesJobFirst(t *testing.T) scenarios.Harness {
	db := pgtest.Database[*pgxpool.Pool](t, ordersTable+`; CREATE TABLE jobs (id text PRIMARY KEY, done bool DEFAULT false)`).
		Watch("orders", `SELECT count(*) FROM orders WHERE id = $1`)
	const take = `UPDATE jobs SET done = true WHERE id = (SELECT id FROM jobs WHERE NOT done LIMIT 1 FOR UPDATE) RETURNING id`
	return db.Service(func(alive context.Context, db *pgxpool.Pool) scenarios.Handler {
		go func() {
			for ; alive.Err() == nil; time.Sleep(15 * time.Millisecond) {
				var id string
				if db.QueryRow(alive, take).Scan(&id) == nil {
					_, _ = db.Exec(alive, `INSERT INTO orders VALUES ($1)`, id)
				}
			}
		}()
		return func(ctx context.Context, m scenarios.Message) error {
			_, err := db.Exec(ctx, `INSERT INTO jobs VALUES ($1) ON CONFLICT DO NOTHING`, m.ID)
			return err
		}
	})
}

// lastEventWins lets a late event overwrite a newer one.
func lastEventWins(t *testing.T) scenarios.Harness {
	db := pgtest.Database[*pgxpool.Pool](t, `CREATE TABLE orders (id text PRIMARY KEY, status text)`).
		Watch("status", `SELECT status FROM orders WHERE id = $1`)
	return db.Handler(func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			_, err := db.Exec(ctx, `INSERT INTO orders VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET status = $2`, m.Event, m.Kind)
			return err
		}
	})
}

func inboxAndOrders(t *testing.T) scenarios.Database[*pgxpool.Pool] {
	return pgtest.Database[*pgxpool.Pool](t, ordersTable+`; CREATE TABLE inbox (id text PRIMARY KEY)`).
		Watch("orders", `SELECT count(*) FROM orders WHERE id = $1`)
}

// ignoresCommit acknowledges a message whose commit has failed. A new worker sends one more query, as some drivers do.
// That moves the number of the COMMIT, so a replay must find this request by its name.
func ignoresCommit(t *testing.T) scenarios.Harness {
	return inboxAndOrders(t).Handler(func(db *pgxpool.Pool) scenarios.Handler {
		var knowsTypes atomic.Bool
		return func(ctx context.Context, m scenarios.Message) error {
			tx, err := db.Begin(ctx)
			if err != nil {
				return err
			}
			defer func() { _ = tx.Rollback(ctx) }()
			mark, err := tx.Exec(ctx, `INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`, m.ID)
			if err != nil || mark.RowsAffected() == 0 {
				return err
			}
			if !knowsTypes.Swap(true) {
				if _, err := tx.Exec(ctx, `SELECT typname FROM pg_catalog.pg_type WHERE oid = 2278`); err != nil {
					return err
				}
			}
			if _, err := tx.Exec(ctx, `INSERT INTO orders VALUES ($1)`, m.ID); err != nil {
				return err
			}
			_ = tx.Commit(ctx)
			return nil
		}
	})
}

// readsFirstResult misses an error in the second statement of its batch.
func readsFirstResult(t *testing.T) scenarios.Harness {
	const uniqueViolation = "23505"
	return inboxAndOrders(t).Handler(func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			var batch pgx.Batch
			batch.Queue(`INSERT INTO inbox VALUES ($1)`, m.ID)
			batch.Queue(`INSERT INTO orders VALUES ($1)`, m.ID)
			results := db.SendBatch(ctx, &batch)
			defer results.Close()
			_, err := results.Exec()
			refusal, isOfServer := errors.AsType[*pgconn.PgError](err)
			if isOfServer && refusal.Code == uniqueViolation {
				return nil
			}
			return err
		}
	})
}

// claimsInPipeline is a store that looks and claims in a pipeline without MULTI, so a second claim fits between the two commands.
func claimsInPipeline(t *testing.T) scenarios.Harness {
	const lease, ttl = 30 * time.Second, 24 * time.Hour
	return redistest.Database(t).Store(func(client *redis.Client) scenarios.Store {
		return scenarios.ByKey{Lease: lease, TTL: ttl,
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				pipeline := client.Pipeline()
				known := pipeline.Exists(ctx, c.Key())
				pipeline.SetNX(ctx, c.Key(), "running", lease)
				_, err := pipeline.Exec(ctx)
				return err == nil && known.Val() == 0, err
			},
			Complete: func(ctx context.Context, c scenarios.Call) error { return client.Set(ctx, c.Key(), "done", ttl).Err() },
		}
	})
}

// releasesByKey is a store whose Release names no owner, so a late worker removes the claim of its successor.
func releasesByKey(*testing.T) scenarios.Harness {
	return scenarios.InMemory(func() scenarios.Store {
		var mu sync.Mutex
		ends := map[string]time.Time{}
		return scenarios.ByKey{TTL: time.Hour, Lease: time.Minute,
			Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
				mu.Lock()
				defer mu.Unlock()
				if c.Now().Before(ends[c.Key()]) {
					return false, nil
				}
				ends[c.Key()] = c.Now().Add(c.Lease())
				return true, nil
			},
			Complete: func(_ context.Context, c scenarios.Call) error {
				mu.Lock()
				defer mu.Unlock()
				ends[c.Key()] = c.Now().Add(time.Hour)
				return nil
			},
			Release: func(_ context.Context, c scenarios.Call) error {
				mu.Lock()
				defer mu.Unlock()
				delete(ends, c.Key())
				return nil
			},
		}
	})
}

// answersFirst is a webhook that writes its status before its effect, so it can no longer report an error.
func answersFirst(t *testing.T) scenarios.Harness {
	const insertOnce = `WITH mark AS (INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING RETURNING id) INSERT INTO orders SELECT id FROM mark`
	return inboxAndOrders(t).Handler(func(db *pgxpool.Pool) scenarios.Handler {
		webhook := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusCreated)
			if _, err := db.Exec(r.Context(), insertOnce, r.FormValue("id")); err != nil {
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		return scenarios.Webhook(webhook, func(m scenarios.Message) *http.Request {
			return httptest.NewRequest("POST", "/orders?id="+m.ID, nil)
		})
	})
}

// grantsAfterTimeout is a store that fails open if its deadline has passed. It handles a cancelled context correctly.
func grantsAfterTimeout(t *testing.T) scenarios.Harness {
	const lease, ttl = 30 * time.Second, 24 * time.Hour
	return redistest.Database(t).Store(func(client *redis.Client) scenarios.Store {
		return scenarios.ByKey{Lease: lease, TTL: ttl,
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				if errors.Is(ctx.Err(), context.DeadlineExceeded) {
					return true, nil
				}
				return client.SetNX(ctx, c.Key(), "running", lease).Result()
			},
			Complete: func(ctx context.Context, c scenarios.Call) error { return client.Set(ctx, c.Key(), "done", ttl).Err() },
		}
	})
}

// completesTwice is a store whose completion by key commits its effect, even if the message is already DONE.
func completesTwice(t *testing.T) scenarios.Harness {
	const (
		table = `CREATE TABLE claims (key bytea PRIMARY KEY, until timestamptz)`
		claim = `INSERT INTO claims VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET until = $2 WHERE claims.until <= $3`
	)
	return pgtest.Database[*pgxpool.Pool](t, table).Store(func(db *pgxpool.Pool) scenarios.Store {
		return scenarios.ByKey{Forever: true,
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				result, err := db.Exec(ctx, claim, []byte(c.Key()), c.Now().Add(c.Lease()), c.Now())
				return result.RowsAffected() == 1, err
			},
			Complete: func(ctx context.Context, c scenarios.Call) error {
				return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
					if _, err := tx.Exec(ctx, `UPDATE claims SET until = 'infinity' WHERE key = $1`, []byte(c.Key())); err != nil {
						return err
					}
					return c.ApplyTx(ctx, tx)
				})
			},
		}
	})
}

// prunesLiveClaims is a store whose records end only in its clean-up job. That job also removes claims whose lease still runs.
func prunesLiveClaims(*testing.T) scenarios.Harness {
	return scenarios.InMemory(func() scenarios.Store {
		var mu sync.Mutex
		leaseEnds, doneAt := map[string]time.Time{}, map[string]time.Time{}
		return scenarios.ByKey{TTL: time.Hour, Lease: time.Minute,
			Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
				mu.Lock()
				defer mu.Unlock()
				if _, isDone := doneAt[c.Key()]; isDone || c.Now().Before(leaseEnds[c.Key()]) {
					return false, nil
				}
				leaseEnds[c.Key()] = c.Now().Add(c.Lease())
				return true, nil
			},
			Complete: func(_ context.Context, c scenarios.Call) error {
				mu.Lock()
				defer mu.Unlock()
				doneAt[c.Key()] = c.Now()
				return nil
			},
			Prune: func(_ context.Context, before time.Time) (int, error) {
				mu.Lock()
				defer mu.Unlock()
				all := len(doneAt)
				maps.DeleteFunc(doneAt, func(_ string, at time.Time) bool { return at.Before(before) })
				clear(leaseEnds)
				return all - len(doneAt), nil
			},
		}
	})
}

// marksForEver is a store without a lease, so a crash after the mark blocks the message.
func marksForEver(*testing.T) scenarios.Harness {
	return scenarios.InMemory(func() scenarios.Store {
		var seen sync.Map
		return scenarios.Marker{Forever: true, Mark: func(_ context.Context, c scenarios.Call) (bool, error) {
			_, isKnown := seen.LoadOrStore(c.Key(), true)
			return !isKnown, nil
		}}
	})
}

// inboxWrapper commits the work together with its key. A duplicate gets the result ofDuplicate.
func inboxWrapper(t *testing.T, storedKey func(string) string, ofDuplicate []byte) scenarios.Harness {
	return pgtest.Database[*pgxpool.Pool](t, `CREATE TABLE inbox (key bytea PRIMARY KEY)`).Handler(func(db *pgxpool.Pool) scenarios.Handler {
		return scenarios.Idempotent(func(ctx context.Context, key string, work scenarios.Work) ([]byte, error) {
			result := ofDuplicate
			err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
				mark, err := tx.Exec(ctx, `INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`, []byte(storedKey(key)))
				if err != nil || mark.RowsAffected() == 0 {
					return err
				}
				result, err = work.InTx(ctx, tx)
				return err
			})
			return result, err
		})
	})
}

// inventsResult is a wrapper that gives a duplicate a result which no work has made.
func inventsResult(t *testing.T) scenarios.Harness {
	return inboxWrapper(t, func(key string) string { return key }, []byte("{}"))
}

// foldsCase is a wrapper that confuses two keys if they differ only in case.
func foldsCase(t *testing.T) scenarios.Harness { return inboxWrapper(t, strings.ToLower, nil) }

// replaysByKey is a middleware that gives each request with a known key the first response, whatever its body is. It saves that
// response with the context that ofSave makes of the request's.
func replaysByKey(t *testing.T, ofSave func(context.Context) context.Context) scenarios.Harness {
	const unlock = `return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0`
	serve := func(rdb *redis.Client, endpoint http.Handler, r *http.Request) (status int, body string) {
		key, token := r.Header.Get("Authorization")+" "+r.Header.Get("Idempotency-Key"), rand.Text()
		found, err := rdb.SetArgs(r.Context(), key, token, redis.SetArgs{Mode: "NX", Get: true, TTL: time.Minute}).Result()
		if saved, isDone := strings.CutPrefix(found, "done:"); isDone {
			return http.StatusCreated, saved
		}
		if !errors.Is(err, redis.Nil) {
			return http.StatusConflict, ""
		}
		response := httptest.NewRecorder()
		endpoint.ServeHTTP(response, r)
		if response.Code >= http.StatusInternalServerError {
			rdb.Eval(context.WithoutCancel(r.Context()), unlock, []string{key}, token)
			return response.Code, ""
		}
		rdb.Set(ofSave(r.Context()), key, "done:"+response.Body.String(), 24*time.Hour)
		return response.Code, response.Body.String()
	}
	return redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		return scenarios.Middleware(func(endpoint http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				status, body := serve(rdb, endpoint, r)
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(status)
				_, _ = w.Write([]byte(body))
			})
		})
	})
}

// ignoresBody is wrong only under KeepsApart.
func ignoresBody(t *testing.T) scenarios.Harness { return replaysByKey(t, context.WithoutCancel) }

// savesWithRequest does not save the response if the client has given up.
func savesWithRequest(t *testing.T) scenarios.Harness {
	return replaysByKey(t, func(ctx context.Context) context.Context { return ctx })
}

// takesTimeoutForSuccess is an inbox that acknowledges a message after a timeout. It returns each other error.
func takesTimeoutForSuccess(t *testing.T) scenarios.Harness {
	return pgtest.Handler(t, `CREATE TABLE inbox (id text PRIMARY KEY)`, func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
				mark, err := tx.Exec(ctx, `INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`, m.ID)
				if err != nil || mark.RowsAffected() == 0 {
					return err
				}
				return m.ApplyTx(ctx, tx)
			})
			if errors.Is(err, context.DeadlineExceeded) {
				return nil
			}
			return err
		}
	})
}

// setIfNew takes a request that has timed out for a success.
func setIfNew(ctx context.Context, client *redis.Client, key string, lease time.Duration) (bool, error) {
	isNew, err := client.SetNX(ctx, key, "running", lease).Result()
	if os.IsTimeout(err) && ctx.Err() == nil {
		return true, nil
	}
	return isNew, err
}

// claimsAfterTimeout is a store that fails open if its server does not answer in time.
func claimsAfterTimeout(t *testing.T) scenarios.Harness {
	const lease, ttl = 30 * time.Second, 24 * time.Hour
	return redistest.Database(t).Store(func(client *redis.Client) scenarios.Store {
		return scenarios.ByKey{Lease: lease, TTL: ttl,
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				return setIfNew(ctx, client, c.Key(), lease)
			},
			Complete: func(ctx context.Context, c scenarios.Call) error { return client.Set(ctx, c.Key(), "done", ttl).Err() },
		}
	})
}
