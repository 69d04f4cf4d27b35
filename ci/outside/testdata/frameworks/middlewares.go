// Package frameworks has one Idempotency-Key middleware in the terms of each framework.
package frameworks

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	"github.com/labstack/echo/v4"
	"github.com/redis/go-redis/v9"
)

const (
	keyHeader = "Idempotency-Key"
	jsonType  = "application/json"
)

// reply is a claim until it has a status.
type reply struct {
	Token  string
	Status int
	Body   []byte
}

func (r reply) String() string {
	text, _ := json.Marshal(r)
	return string(text)
}

// Keys is the part that all frameworks share.
type Keys struct {
	Redis *redis.Client
	// IgnoresErrors is a bug: a handler that has returned an error has not set its status yet, so it seems to have succeeded.
	IgnoresErrors bool
}

// once calls work, or else answer. work returns the reply that it has sent.
func (k Keys) once(ctx context.Context, header func(string) string, work func() (reply, error), answer func(reply) error) error {
	key := fmt.Sprintf("%q %q", header("Authorization"), header(keyHeader)) // in production, take the user's id instead of a credential
	claim := reply{Token: rand.Text()}.String()
	held, err := k.Redis.SetArgs(ctx, key, claim, redis.SetArgs{Mode: "NX", Get: true, TTL: 30 * time.Second}).Result()
	var found reply
	switch {
	case errors.Is(err, redis.Nil), held == claim:
	case err != nil, json.Unmarshal([]byte(held), &found) != nil:
		return answer(reply{Status: http.StatusServiceUnavailable})
	case found.Status == 0:
		return answer(reply{Status: http.StatusConflict})
	default:
		return answer(found)
	}

	ctx = context.WithoutCancel(ctx)
	sent, err := work()
	if sent.Status < http.StatusInternalServerError && (err == nil || k.IgnoresErrors) {
		k.Redis.Set(ctx, key, sent.String(), 24*time.Hour)
	} else {
		k.Redis.Eval(ctx, `return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0`, []string{key}, claim)
	}
	return err
}

func (k Keys) HTTP(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := func(sent reply) error {
			w.Header().Set("Content-Type", jsonType)
			w.WriteHeader(sent.Status)
			_, err := w.Write(sent.Body)
			return err
		}
		work := func() (reply, error) {
			recorder := httptest.NewRecorder()
			next.ServeHTTP(recorder, r)
			sent := reply{Status: recorder.Code, Body: recorder.Body.Bytes()}
			return sent, answer(sent)
		}
		_ = k.once(r.Context(), r.Header.Get, work, answer)
	})
}

type ginWriter struct {
	gin.ResponseWriter
	body *bytes.Buffer
}

func (w ginWriter) Write(b []byte) (int, error) {
	return io.MultiWriter(w.ResponseWriter, w.body).Write(b)
}

func (k Keys) Gin(c *gin.Context) {
	work := func() (reply, error) {
		w := ginWriter{c.Writer, new(bytes.Buffer)}
		c.Writer = w
		c.Next()
		return reply{Status: w.Status(), Body: w.body.Bytes()}, nil
	}
	_ = k.once(c.Request.Context(), c.GetHeader, work, func(saved reply) error {
		c.Data(saved.Status, jsonType, saved.Body)
		c.Abort()
		return nil
	})
}

type copyingWriter struct {
	http.ResponseWriter
	body *bytes.Buffer
}

func (w copyingWriter) Write(b []byte) (int, error) {
	return io.MultiWriter(w.ResponseWriter, w.body).Write(b)
}

func (k Keys) Echo(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		work := func() (reply, error) {
			w := copyingWriter{c.Response().Writer, new(bytes.Buffer)}
			c.Response().Writer = w
			err := next(c)
			return reply{Status: c.Response().Status, Body: w.body.Bytes()}, err
		}
		answer := func(saved reply) error { return c.Blob(saved.Status, jsonType, saved.Body) }
		return k.once(c.Request().Context(), c.Request().Header.Get, work, answer)
	}
}

func (k Keys) Fiber(c fiber.Ctx) error {
	work := func() (reply, error) {
		err := c.Next()
		return reply{Status: c.Response().StatusCode(), Body: c.Response().Body()}, err
	}
	answer := func(saved reply) error { return c.Status(saved.Status).Type("json").Send(saved.Body) }
	header := func(name string) string { return c.Get(name) }
	return k.once(c.Context(), header, work, answer)
}
