package pgpool

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
)

// The codes with which an authentication message of the server begins.
const (
	authOK        = "\x00\x00\x00\x00"
	authCleartext = "\x00\x00\x00\x03"
	authMD5       = "\x00\x00\x00\x05"
	authSASL      = "\x00\x00\x00\x0a"
	authContinue  = "\x00\x00\x00\x0b"
	authFinal     = "\x00\x00\x00\x0c"
)

// maxIterations bounds the work that a server's SCRAM message can ask for. A server's default is 4096.
const maxIterations = 1 << 20

// login is the record of a real login. It does not reveal a hashed password, but it can verify one.
type login struct {
	user     string
	exchange []string // the bodies of the authentication messages, the server's and the client's in turns
	status   []byte   // the ParameterStatus messages
	verified []byte   // the hash of the password that was accepted last, because SCRAM is slow on purpose
}

func (l *login) needsPassword() bool { return len(l.exchange) > 0 }

// verifiable reports whether the method is trust, password, md5 or scram-sha-256.
func (l *login) verifiable() bool {
	if !l.needsPassword() {
		return true
	}
	return l.usedCleartext() || l.usedMD5() || l.usedSCRAM()
}

func (l *login) usedCleartext() bool { return l.used(authCleartext, 2) }
func (l *login) usedMD5() bool       { return l.used(authMD5, 2) }
func (l *login) usedSCRAM() bool     { return l.used(authSASL, 5) }

// used reports whether the server asked for this method, and the exchange has that method's number of messages.
func (l *login) used(method string, messages int) bool {
	return len(l.exchange) == messages && strings.HasPrefix(l.exchange[0], method)
}

// accepts reports whether the login was made with this password.
func (l *login) accepts(password string) (ok bool) {
	hash := sha256.Sum256([]byte(password))
	switch {
	case hmac.Equal(hash[:], l.verified):
		return true
	case l.usedCleartext():
		ok = constantTimeEqual(l.exchange[1], password+"\x00")
	case l.usedMD5():
		salt := l.exchange[0][len(authMD5):]
		salted := fmt.Appendf(nil, "%x%s", md5.Sum([]byte(password+l.user)), salt)
		ok = constantTimeEqual(l.exchange[1], fmt.Sprintf("md5%x\x00", md5.Sum(salted)))
	case l.usedSCRAM():
		ok = l.acceptsSCRAM(password)
	}
	if ok {
		l.verified = hash[:]
	}
	return ok
}

// acceptsSCRAM computes the server's signature of the exchange (RFC 5802, section 3).
func (l *login) acceptsSCRAM(password string) bool {
	_, clientFirst, _ := strings.Cut(l.exchange[1], ",,")
	serverFirst := strings.TrimPrefix(l.exchange[2], authContinue)
	clientFinal, _, _ := strings.Cut(l.exchange[3], ",p=")
	_, rest, _ := strings.Cut(serverFirst, ",s=")
	encodedSalt, count, _ := strings.Cut(rest, ",i=")
	salt, err := base64.StdEncoding.DecodeString(encodedSalt)
	iterations, _ := strconv.Atoi(count)
	if err != nil || iterations < 1 || iterations > maxIterations {
		return false
	}
	key, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	signature := sign(sign(key, "Server Key"), clientFirst+","+serverFirst+","+clientFinal)
	return err == nil && constantTimeEqual(l.exchange[4], authFinal+"v="+base64.StdEncoding.EncodeToString(signature))
}

func sign(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

func constantTimeEqual(a, b string) bool { return hmac.Equal([]byte(a), []byte(b)) }
