package redisserver

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/internal/connstring"
)

func parseURL(rawURL string) (*redis.Options, error) {
	if err := connstring.CheckRedis(rawURL); err != nil {
		return nil, fmt.Errorf("%s: %w", server.EnvRedisURL, err)
	}
	opts, err := redis.ParseURL(rawURL)
	if err != nil {
		return nil, fmt.Errorf("go-redis cannot read %s (its error is hidden: it may quote a password); "+
			"write redis://:password@host:port/0, and check each parameter", server.EnvRedisURL)
	}
	if opts.Network == "unix" {
		return nil, fmt.Errorf("%s names a Unix socket; the fault proxy needs a TCP address", server.EnvRedisURL)
	}
	return opts, nil
}

func connect(ctx context.Context, rawURL string) (*server.Server, error) {
	if connstring.IsAddress(rawURL) {
		rawURL = "redis://" + rawURL
	}
	opts, err := parseURL(rawURL)
	if err != nil {
		return nil, fmt.Errorf("backend: %w", err)
	}
	connecting, cancel := context.WithTimeout(ctx, server.ConnectTimeout)
	defer cancel()
	info, err := pingRedis(connecting, opts)
	if err != nil {
		return nil, fmt.Errorf("backend: %s: ping %s: %w", server.EnvRedisURL, opts.Addr, server.WithoutSecrets(err, opts.Password))
	}
	leave, left := visitRedis(ctx, opts)
	s := server.New(rawURL, leave)
	s.Name, s.Kind, s.Addr = server.NameRedis, server.KindDSN, opts.Addr
	s.Version = server.RedisVersion(info)
	s.Description = fmt.Sprintf("%s at %s, database %d (from %s)%s", s.Version, opts.Addr, opts.DB, server.EnvRedisURL, left)
	if opts.TLSConfig != nil {
		server.UseTunnel(s, newTunnel(rawURL, opts.TLSConfig))
	}
	return s, nil
}
