package redis

import (
	"context"

	goredis "github.com/redis/go-redis/v9"
)

// Deprecated: Use [WarmOrClose].
func Opened[S interface{ Warm(context.Context) error }](ctx context.Context, client *goredis.Client, s S, err error) (S, error) {
	return WarmOrClose(ctx, client, s, err)
}
