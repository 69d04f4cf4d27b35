package mariadbserver

import (
	"bytes"
	"context"
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// mariaDBError is an error that the server sent.
type mariaDBError struct {
	code uint16
	text string
}

func (e *mariaDBError) Error() string { return fmt.Sprintf("error %d: %s", e.code, e.text) }

const mariaDBTooManyConnections = 1040

// hasMariaDBCode reports whether the server answered with this error.
func hasMariaDBCode(err error, code uint16) bool {
	answer, ok := errors.AsType[*mariaDBError](err)
	return ok && answer.code == code
}

// loginToMariaDB opens a connection without a driver. The password must be one for mysql_native_password.
func loginToMariaDB(ctx context.Context, addr, user, password string) (_ net.Conn, version string, _ error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, "", err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	if version, err = greetMariaDB(conn, user, password); err != nil {
		stop()
		return nil, "", errors.Join(err, conn.Close())
	}
	if !stop() {
		return nil, "", errors.Join(ctx.Err(), conn.Close())
	}
	return conn, version, nil
}

func greetMariaDB(conn net.Conn, user, password string) (version string, _ error) {
	greeting, err := readMariaDBPacket(conn)
	if err != nil {
		return "", err
	}
	scramble, err := scrambleIn(greeting)
	if err != nil {
		return "", err
	}
	if _, err := conn.Write(loginPacket(user, nativePassword(password, scramble))); err != nil {
		return "", err
	}
	answer, err := readMariaDBPacket(conn)
	if err != nil {
		return "", err
	}
	if answer[0] != 0 {
		return "", fmt.Errorf("the server wants another login method (answer %#x)", answer[0])
	}
	return string(greeting[1:bytes.IndexByte(greeting, 0)]), nil
}

// readMariaDBPacket returns the next packet, which is never empty. An error packet becomes a mariaDBError.
func readMariaDBPacket(conn io.Reader) ([]byte, error) {
	packet, err := readPacket(conn)
	if err != nil {
		return nil, err
	}
	packet = packet[headerSize:]
	switch {
	case len(packet) == 0:
		return nil, errors.New("an empty packet")
	case packet[0] == 0xff && len(packet) >= 3:
		return nil, &mariaDBError{code: binary.LittleEndian.Uint16(packet[1:]), text: string(packet[3:])}
	}
	return packet, nil
}

// scrambleIn returns the 20 random bytes of a greeting, which the client mixes into its password.
func scrambleIn(greeting []byte) ([]byte, error) {
	const (
		firstPart  = 8  // bytes, after the version and the connection's number
		between    = 19 // bytes between the two parts
		secondPart = 12
	)
	end := bytes.IndexByte(greeting, 0)
	begin := end + 1 + 4
	if greeting[0] != 10 || end < 0 || len(greeting) < begin+firstPart+between+secondPart {
		return nil, errors.New("the greeting is not one of MariaDB")
	}
	second := greeting[begin+firstPart+between:]
	return append(bytes.Clone(greeting[begin:begin+firstPart]), second[:secondPart]...), nil
}

// nativePassword computes SHA1(password) XOR SHA1(scramble + SHA1(SHA1(password))).
func nativePassword(password string, scramble []byte) []byte {
	once := sha1.Sum([]byte(password))
	twice := sha1.Sum(once[:])
	mask := sha1.Sum(append(scramble, twice[:]...))
	for i := range mask {
		mask[i] ^= once[i]
	}
	return mask[:]
}

func loginPacket(user string, proof []byte) []byte {
	const (
		protocol41, secureConnection, pluginAuth = 1 << 9, 1 << 15, 1 << 19
		maxPacket                                = 1 << 24
		utf8mb4                                  = 45
	)
	p := make([]byte, 4) // the header
	p = binary.LittleEndian.AppendUint32(p, protocol41|secureConnection|pluginAuth)
	p = binary.LittleEndian.AppendUint32(p, maxPacket)
	p = append(p, utf8mb4)
	p = append(p, make([]byte, 23)...)
	p = append(append(p, user...), 0)
	p = append(append(p, byte(len(proof))), proof...)
	p = append(append(p, "mysql_native_password"...), 0)
	p[0], p[3] = byte(len(p)-4), 1 // it is shorter than 256 bytes, and the second packet of the connection
	return p
}
