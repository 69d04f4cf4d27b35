package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"regexp"

	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func rabbitmq(password string) serverConfig {
	const settings = "/effectonce.conf"
	return serverConfig{
		name: "rabbitmq", port: "5672/tcp", durability: "default settings", argv: []string{"rabbitmq-server"},
		env:   map[string]string{"RABBITMQ_CONFIG_FILE": settings, "RABBITMQ_NODENAME": "effectonce@localhost"},
		files: map[string]string{settings: "default_user = effectonce\ndefault_pass = " + password + "\n"},
		dsn:   func(addr string) string { return "amqp://effectonce:" + password + "@" + addr + "/" },
		probe: probeRabbitMQ,
	}
}

// probeRabbitMQ reads the server's first frame itself, so that users of other servers compile no AMQP client.
func probeRabbitMQ(ctx context.Context, addr string) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var head [7]byte
	if _, err = conn.Write([]byte("AMQP\x00\x00\x09\x01")); err == nil {
		_, err = io.ReadFull(conn, head[:])
	}
	if err != nil {
		return "", err
	}
	start, err := io.ReadAll(io.LimitReader(conn, int64(binary.BigEndian.Uint32(head[3:]))))
	if version := regexp.MustCompile(`(?s)\x07versionS....([0-9.]+)`).FindSubmatch(start); version != nil {
		return servers.Version(servers.NameRabbitMQ, string(version[1])), err
	}
	return "", fmt.Errorf("%s reports no version", addr)
}
