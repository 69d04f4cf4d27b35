package goroutines_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/goroutines"
)

func beat(ctx context.Context, started chan<- struct{}) {
	close(started)
	<-ctx.Done()
}

func TestOnlyOwnGoroutinesAreListed(t *testing.T) {
	earlier := make(chan struct{})
	go beat(t.Context(), earlier)
	<-earlier
	goroutines.Follow(t.Context(), func(ctx context.Context, list func() []string) {
		if names := list(); names != nil {
			t.Errorf("nothing has begun yet: %q", names)
		}
		started := make(chan struct{})
		go func() { go beat(ctx, started) }()
		<-started
		for !slices.Equal(list(), []string{"goroutines_test.beat"}) && ctx.Err() == nil { // its parent has to end
			time.Sleep(time.Millisecond)
		}
	})
}
