package redisserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

const redisRemedy = "install the Debian package redis-server (macOS: brew install redis), or set " + server.EnvRedisURL

// start starts a Redis with an append-only file, unless the settings say otherwise. With appendfsync=no, Redis writes to the kernel
// before it answers, so a kill loses nothing. An empty password means a random one.
func start(ctx context.Context, o server.Options, password string) (*server.Server, error) {
	settings, err := server.ParseSettings(server.NameRedis, o.Settings)
	if err != nil {
		return nil, err
	}
	bin := cmp.Or(server.FindProgram(o, "redis-server"), server.FindProgram(o, "valkey-server"))
	if bin == "" {
		return nil, server.Missing(o, server.NameRedis, redisRemedy)
	}
	p, err := server.NewProcess(server.NameRedis, "redis")
	if err != nil {
		return nil, fmt.Errorf("backend: redis: %w", err)
	}
	p.StopSignal = syscall.SIGTERM
	if password != "" {
		p.Password = password
	}
	secret, err := p.WriteSecret("redis.conf", fmt.Sprintf("requirepass %[1]s\nmasterauth %[1]s\n", p.Password))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("backend: redis: %w", err), p.Close())
	}
	p.Argv = func(port int) []string {
		argv := []string{
			bin, secret, "--bind", "127.0.0.1", "--port", strconv.Itoa(port), "--dir", p.Dir,
			"--save", "", "--appendonly", "yes", "--appendfsync", "no", "--daemonize", "no",
		}
		for _, s := range settings { // they come last, because Redis uses the last value of a setting
			argv = append(argv, "--"+s.Name, s.Value)
		}
		return argv
	}
	p.Ready = func(ctx context.Context, port, pid int) error {
		info, err := pingRedis(ctx, &redis.Options{Addr: fmt.Sprintf("127.0.0.1:%d", port), Password: p.Password})
		if err != nil {
			return err
		}
		if infoField(info, "process_id") != strconv.Itoa(pid) {
			return fmt.Errorf("another server answers on port %d", port)
		}
		p.Version = server.RedisVersion(info)
		return nil
	}
	if err := p.StartOnFreePort(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("backend: redis: start: %w", err), p.Close())
	}
	url := redisURL(server.Loopback(p.Port), p.Password)
	return p.Server(url, fmt.Sprintf("%s, a private process on 127.0.0.1:%d (%s%s)", p.Version, p.Port, bin, server.FormatSettings(settings)), starveRedis(url)), nil
}
