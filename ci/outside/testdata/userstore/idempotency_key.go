package dedup

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/redis/go-redis/v9"
)

// entry is a claim until it has a status.
type entry struct {
	Token  string
	Status int
	Header http.Header
	Body   []byte
}

// release needs the whole claim, because the key may have another owner by now.
const release = `return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0`

// IdempotencyKey runs the endpoint once for each key of a user and a path, and gives a duplicate the first response.
func IdempotencyKey(rdb *redis.Client) func(http.Handler) http.Handler {
	return func(endpoint http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Idempotency-Key") == "" {
				http.Error(w, "the header Idempotency-Key is missing", http.StatusBadRequest)
				return
			}
			key := asJSON([]string{userOf(r), r.Method, r.URL.Path, r.Header.Get("Idempotency-Key")})
			claim := asJSON(entry{Token: rand.Text()})
			held, err := rdb.SetArgs(r.Context(), key, claim, redis.SetArgs{Mode: "NX", Get: true, TTL: 30 * time.Second}).Result()

			var found entry
			switch {
			case errors.Is(err, redis.Nil), held == claim: // go-redis may have sent the claim twice
				runOnce(rdb, key, claim, endpoint, r).send(w)
			case err != nil, json.Unmarshal([]byte(held), &found) != nil:
				http.Error(w, "try again", http.StatusServiceUnavailable)
			case found.Status == 0:
				http.Error(w, "the request is in progress", http.StatusConflict)
			default:
				found.send(w)
			}
		})
	}
}

func runOnce(rdb *redis.Client, key, claim string, endpoint http.Handler, r *http.Request) entry {
	ctx := context.WithoutCancel(r.Context()) // a client that gives up must not stop the save
	isFinal := false
	defer func() {
		if !isFinal { // also after a panic; if this fails, the lease frees the key
			rdb.Eval(ctx, release, []string{key}, claim)
		}
	}()

	w := httptest.NewRecorder()
	endpoint.ServeHTTP(w, r)
	response := entry{Status: w.Code, Header: w.Header(), Body: w.Body.Bytes()}
	isFinal = w.Code < http.StatusInternalServerError
	if !isFinal {
		return response
	}
	if err := rdb.Set(ctx, key, asJSON(response), 24*time.Hour).Err(); err != nil {
		log.Print("save the response: ", err) // an error status would make the client repeat the work
	}
	return response
}

func (r entry) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.Header)
	w.WriteHeader(r.Status)
	_, _ = w.Write(r.Body)
}

func asJSON[T entry | []string](value T) string {
	text, _ := json.Marshal(value)
	return string(text)
}

// userOf stands for the id that your authentication has found. Do not put a real credential into a key.
func userOf(r *http.Request) string { return r.Header.Get("Authorization") }
