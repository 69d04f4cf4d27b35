package backends

import (
	"context"
	"crypto/rand"
	"database/sql"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
)

const (
	repliesSchema = `CREATE TABLE replies (key TEXT PRIMARY KEY, token TEXT NOT NULL, until INTEGER NOT NULL, body TEXT)`

	savesWithRequest flaw = "the save ends with the request's context"
)

// replies keeps only a 201, and the kit has to learn that.
type replies struct {
	db       *sql.DB
	flaw     flaw
	endpoint http.Handler
}

func (s replies) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const claim = `INSERT INTO replies VALUES (?, ?, ?, NULL)
		ON CONFLICT (key) DO UPDATE SET token = excluded.token, until = excluded.until WHERE body IS NULL AND until < ?`
	ctx, key, token := r.Context(), r.Header.Get("Authorization")+" "+r.Header.Get("Idempotency-Key"), rand.Text()
	isClaimed, err := changed(s.db.ExecContext(ctx, claim, key, token, time.Now().Add(lease).UnixMilli(), time.Now().UnixMilli()))
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if isClaimed && !s.run(r, key, token) {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	var body string
	if s.db.QueryRowContext(ctx, `SELECT body FROM replies WHERE key = ? AND body IS NOT NULL`, key).Scan(&body) != nil {
		w.WriteHeader(http.StatusConflict)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, body)
}

func (s replies) run(r *http.Request, key, token string) (hasSucceeded bool) {
	response := httptest.NewRecorder()
	s.endpoint.ServeHTTP(response, r)
	ctx := context.WithoutCancel(r.Context())
	if response.Code != http.StatusCreated {
		_, _ = s.db.ExecContext(ctx, `DELETE FROM replies WHERE key = ? AND token = ? AND body IS NULL`, key, token)
		return false
	}
	if s.flaw == savesWithRequest {
		ctx = r.Context()
	}
	_, _ = s.db.ExecContext(ctx, `UPDATE replies SET body = ? WHERE key = ? AND body IS NULL`, response.Body.String(), key)
	return true
}

func TestMiddlewareOnSQLite(t *testing.T) {
	open := func(db *sql.DB, f flaw) scenarios.Handler {
		return scenarios.Middleware(func(endpoint http.Handler) http.Handler { return replies{db, f, endpoint} })
	}
	wantTwins(t, mattn().database(t, repliesSchema), open, none, savesWithRequest)
}
