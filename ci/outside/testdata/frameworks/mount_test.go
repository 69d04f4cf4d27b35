package frameworks

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"
	"github.com/labstack/echo/v4"
	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

type mount func(k Keys, endpoint http.Handler) http.Handler

// routes has no wildcard, because a middleware may put the route into its key. id is the router's form of a parameter.
func routes(id string) []string {
	return []string{"/payments", "/refunds", "/payments/" + id + "/refunds"}
}

func inChi(k Keys, endpoint http.Handler) http.Handler {
	router := chi.NewRouter()
	for _, path := range routes("{id}") {
		router.With(k.HTTP).Handle(path, endpoint)
	}
	return router
}

func inGin(k Keys, endpoint http.Handler) http.Handler { return ginWith(k.Gin, gin.WrapH(endpoint)) }

func ginWith(handlers ...gin.HandlerFunc) http.Handler {
	router := gin.New()
	for _, path := range routes(":id") {
		router.POST(path, handlers...)
	}
	return router
}

// inEcho returns the endpoint's failure as an error, and writes nothing then.
func inEcho(k Keys, endpoint http.Handler) http.Handler {
	handle := func(c echo.Context) error {
		w := httptest.NewRecorder()
		endpoint.ServeHTTP(w, c.Request())
		if w.Code == http.StatusInternalServerError {
			return echo.ErrInternalServerError
		}
		return c.JSONBlob(w.Code, w.Body.Bytes())
	}
	router := echo.New()
	for _, path := range routes(":id") {
		router.POST(path, handle, k.Echo)
	}
	return router
}

// inFiber does the same.
func inFiber(k Keys, endpoint http.Handler) http.Handler {
	handle := func(c fiber.Ctx) error {
		err := adaptor.HTTPHandler(endpoint)(c)
		if c.Response().StatusCode() == http.StatusInternalServerError {
			c.Response().Reset()
			return fiber.ErrInternalServerError
		}
		return err
	}
	app := fiber.New()
	for _, path := range routes(":id") {
		app.Post(path, k.Fiber, handle)
	}
	return adaptor.FiberApp(app)
}

func TestNetHTTP(t *testing.T) { wantComplete(t, Keys.HTTP, "once") }
func TestChi(t *testing.T)     { wantComplete(t, inChi, "once") }

func TestGin(t *testing.T) {
	gin.SetMode(gin.TestMode)
	wantComplete(t, inGin, "once")
}

// FullPath has the route without its parameters.
func TestGinKeyWithFullPath(t *testing.T) {
	gin.SetMode(gin.TestMode)
	scope := func(c *gin.Context) { c.Request.Header.Set(keyHeader, c.FullPath()+" "+c.GetHeader(keyHeader)) }
	scoped := func(k Keys, endpoint http.Handler) http.Handler { return ginWith(scope, k.Gin, gin.WrapH(endpoint)) }
	r := explore(t, scoped, false, scenarios.Only(scenarios.Handwritten))
	wantLine(t, r.Observed, "path parameter or query gets the first response; another route or user runs")
}

func TestEcho(t *testing.T) {
	wantComplete(t, inEcho, "once")
	wantIgnoredErrorFound(t, inEcho)
}

func TestFiber(t *testing.T) {
	r := wantComplete(t, inFiber, "not tried")
	wantLine(t, r.Gaps, "fiber reuses")
	wantIgnoredErrorFound(t, inFiber)
}

func explore(t *testing.T, in mount, ignoresErrors bool, options ...scenarios.Option) checker.Report {
	t.Helper()
	r, err := scenarios.Explore(t.Context(), redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		return scenarios.Middleware(func(endpoint http.Handler) http.Handler { return in(Keys{rdb, ignoresErrors}, endpoint) })
	}), options...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func wantComplete(t *testing.T, in mount, ifClientGivesUp string) checker.Report {
	t.Helper()
	r := explore(t, in, false)
	if r.Completeness != checker.Complete {
		t.Fatalf("want a complete pass:\n%s%v", r.Explain(), r.Shortfalls)
	}
	wantRow(t, r, "the client gives up "+ifClientGivesUp)
	return r
}

func wantLine(t *testing.T, lines []string, want string) {
	t.Helper()
	if text := strings.Join(lines, "\n"); !strings.Contains(text, want) {
		t.Errorf("want %q in\n%s", want, text)
	}
}

func wantIgnoredErrorFound(t *testing.T, in mount) {
	t.Helper()
	r := explore(t, in, true, scenarios.Only(scenarios.Handwritten))
	wantRow(t, r, "the endpoint fails or panics LOST middlewares.go:")
}

func wantRow(t *testing.T, r checker.Report, want string) {
	t.Helper()
	table := strings.Join(r.Table.Lines(), "\n")
	if !strings.Contains(strings.Join(strings.Fields(table), " "), want) {
		t.Errorf("want the row %q in\n%s", want, table)
	}
}
