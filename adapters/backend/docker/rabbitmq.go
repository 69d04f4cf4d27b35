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
		name:       "rabbitmq",
		port:       "5672/tcp",
		durability: "default settings",
		argv:       []string{"rabbitmq-server"},
		env:        map[string]string{"RABBITMQ_CONFIG_FILE": settings, "RABBITMQ_NODENAME": "effectonce@localhost"},
		files:      map[string]string{settings: "default_user = effectonce\ndefault_pass = " + password + "\n"},
		dsn:        func(addr string) string { return "amqp://effectonce:" + password + "@" + addr + "/" },
		probe:      probeRabbitMQ,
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
	const protocolHeader = "AMQP\x00\x00\x09\x01"
	if _, err := conn.Write([]byte(protocolHeader)); err != nil {
		return "", err
	}
	var frameHeader [7]byte // one byte of type, two of channel, four of size
	if _, err := io.ReadFull(conn, frameHeader[:]); err != nil {
		return "", err
	}
	size := binary.BigEndian.Uint32(frameHeader[3:])
	payload, err := io.ReadAll(io.LimitReader(conn, int64(size)))
	// The server's properties hold the name "version", the type S, four bytes of length, and the value.
	version := regexp.MustCompile(`(?s)\x07versionS....([0-9.]+)`).FindSubmatch(payload)
	if version == nil {
		return "", fmt.Errorf("%s reports no version", addr)
	}
	return servers.Version(servers.NameRabbitMQ, string(version[1])), err
}
