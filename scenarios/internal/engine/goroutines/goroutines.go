// Package goroutines tells which goroutines the code under test has started.
package goroutines

import (
	"context"
	"crypto/rand"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
)

// plumbing has the packages whose goroutines serve a request or a connection: the kit's own, and the drivers.
var plumbing = []string{
	"github.com/effectonce/effectonce/chaos/",
	"github.com/effectonce/effectonce/scenarios/internal/engine/",
	"github.com/effectonce/effectonce/scenarios/internal/delivery/",
	"github.com/effectonce/effectonce/scenarios/internal/database/",
	"github.com/effectonce/effectonce/adapters/backend",
	"github.com/Shopify/toxiproxy/",
	"github.com/jackc/",
	"github.com/lib/pq",
	"github.com/go-sql-driver/",
	"github.com/redis/go-redis/",
	"github.com/redis/rueidis.",
	"database/sql.",
}

// Follow calls run. Its argument list returns the name of each goroutine that run has started, directly or through others, and that
// is in the team's code or one of its libraries. A goroutine inherits the profiler's labels, so a label marks them all.
func Follow(ctx context.Context, run func(ctx context.Context, list func() []string)) {
	mark := rand.Text()
	pprof.Do(ctx, pprof.Labels("effectonce", mark), func(ctx context.Context) {
		run(ctx, func() []string { return marked(mark) })
	})
}

func marked(mark string) (names []string) {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a builder cannot fail
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if !strings.Contains(stack, mark) {
			continue
		}
		if !strings.Contains(stack, "#\t0x") { // the goroutine has not begun, so it has no frame yet
			runtime.Gosched()
			return marked(mark)
		}
		if name := outermostOwn(stack); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// outermostOwn returns the outermost function outside the standard library. It is empty if the goroutine is in the plumbing.
func outermostOwn(stack string) (name string) {
	for line := range strings.Lines(stack) {
		frame := strings.Fields(line) // "#", the address, the function with an offset, and its line
		if len(frame) < 4 || !strings.HasPrefix(frame[1], "0x") {
			continue
		}
		function, _, _ := strings.Cut(frame[2], "+0x")
		isTest := strings.Contains(line, "_test.go:")
		if !isTest && slices.ContainsFunc(plumbing, func(prefix string) bool { return strings.HasPrefix(function, prefix) }) {
			return ""
		}
		if isTest || !isStandard(function) {
			name = path.Base(function)
		}
	}
	return name
}

// isStandard relies on the dot in the host of each module that a program has downloaded.
func isStandard(function string) bool {
	if build, isKnown := debug.ReadBuildInfo(); isKnown && strings.HasPrefix(function, build.Main.Path) {
		return false
	}
	host, _, hasFolder := strings.Cut(function, "/")
	return !hasFolder || !strings.Contains(host, ".")
}
