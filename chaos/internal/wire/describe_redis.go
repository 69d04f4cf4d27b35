package wire

import (
	"bytes"
	"crypto/sha1"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// redisCommand is a complete command.
type redisCommand struct {
	bytes     []byte
	executes  bool
	empty     bool   // the server does not answer it
	name      string // in upper case; empty unless it executes
	arguments []string
}

// redisCommands returns the complete commands with which b begins.
func redisCommands(b []byte) (all []redisCommand) {
	var reader redisConversation
	for len(b) > 0 {
		owed := reader.unanswered
		n, r, err := reader.ReadRequest(b)
		if err != nil || !r.Complete {
			break
		}
		c := redisCommand{bytes: b[:n], executes: r.Commands > 0, name: strings.ToUpper(r.Name)}
		c.empty = reader.unanswered == owed
		if c.executes {
			c.arguments = redisWords(c.bytes)[1:]
		}
		all, b = append(all, c), b[n:]
	}
	return all
}

// redisWords splits one command that ReadRequest has accepted.
func redisWords(b []byte) (words []string) {
	if b[0] != '*' {
		return strings.Fields(string(b))
	}
	for _, b, _ = bytes.Cut(b, []byte("\n")); len(b) > 0; {
		line, rest, _ := bytes.Cut(b, []byte("\n"))
		size, _ := strconv.Atoi(strings.Trim(string(line), "$\r"))
		words, b = append(words, string(rest[:size])), rest[size+2:]
	}
	return words
}

// text keeps keys and option words. A script appears as the beginning of its hash.
func (c redisCommand) text() string {
	words := []string{c.name}
	for i, argument := range c.arguments {
		switch {
		case i == 0 && strings.HasPrefix(c.name, "EVALSHA"):
			argument = fmt.Sprintf("%.8s", argument)
		case i == 0 && strings.HasPrefix(c.name, "EVAL"):
			argument = fmt.Sprintf("%.4x", sha1.Sum([]byte(argument)))
		case c.isKey(i):
		case c.isOption(i):
			argument = strings.ToUpper(argument)
		default:
			argument = "?"
		}
		words = append(words, argument)
	}
	return strings.Join(words, " ")
}

// isKey also accepts what stands before the keys: a subcommand, a function, the number of keys.
func (c redisCommand) isKey(i int) bool {
	switch c.name {
	case "DEL", "UNLINK", "EXISTS", "TOUCH", "WATCH", "MGET", "SINTER", "SUNION", "SDIFF", "PFCOUNT":
		return true
	case "BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX":
		return i < len(c.arguments)-1
	case "LMPOP", "ZMPOP":
		return c.isCountedAt(0, i)
	case "BLMPOP", "BZMPOP":
		return c.isCountedAt(1, i)
	case "XREAD", "XREADGROUP": // the streams are followed by as many ids
		first := 1 + slices.IndexFunc(c.arguments, func(word string) bool { return strings.EqualFold(word, "STREAMS") })
		return i == 0 || first > 0 && first <= i && i < first+(len(c.arguments)-first)/2
	case "MSET", "MSETNX":
		return i%2 == 0
	case "RENAME", "RENAMENX", "COPY", "SMOVE", "LMOVE", "BLMOVE", "RPOPLPUSH", "BRPOPLPUSH":
		return i < 2
	case "EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO":
		if i > 0 {
			keys, err := strconv.Atoi(c.arguments[1])
			return err == nil && i-2 < keys
		}
	case "?":
		return false
	}
	return i == 0
}

// isCountedAt reports whether an argument is one of the keys that follow their number.
func (c redisCommand) isCountedAt(number, i int) bool {
	if i <= number {
		return false
	}
	keys, err := strconv.Atoi(c.arguments[number])
	return err == nil && i-number <= keys
}

func (c redisCommand) isOption(i int) bool {
	var options string
	switch c.name {
	case "SET", "GETEX", "DELEX":
		if c.name != "SET" || i > 1 {
			options = "NX XX GET EX PX EXAT PXAT KEEPTTL PERSIST IFEQ IFNE"
		}
	case "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT", "HEXPIRE", "HPEXPIRE", "ZADD":
		options = "NX XX GT LT CH INCR FIELDS"
	case "ZRANGE", "ZRANGEBYSCORE", "SCAN", "HSCAN", "SSCAN", "ZSCAN":
		options = "BYSCORE BYLEX REV LIMIT WITHSCORES MATCH COUNT"
	case "XADD", "XTRIM", "XREAD", "XREADGROUP", "LMOVE", "BLMOVE", "COPY":
		options = "NOMKSTREAM MAXLEN MINID COUNT BLOCK NOACK STREAMS LEFT RIGHT REPLACE"
	}
	return slices.ContainsFunc(strings.Fields(options), func(o string) bool { return strings.EqualFold(o, c.arguments[i]) })
}

func (c redisCommand) role() Role {
	switch c.name {
	case "MULTI":
		return Begin
	case "EXEC":
		return Commit
	case "DISCARD", "UNWATCH":
		return Rollback
	case "WATCH", "GET", "MGET", "GETRANGE", "GETBIT", "STRLEN", "EXISTS", "TYPE", "TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME",
		"KEYS", "SCAN", "TIME", "HGET", "HMGET", "HGETALL", "HEXISTS", "HLEN", "HKEYS", "HVALS", "HSCAN",
		"SISMEMBER", "SMISMEMBER", "SMEMBERS", "SCARD", "SSCAN", "SINTER", "SUNION", "SDIFF", "LLEN", "LINDEX", "LRANGE", "LPOS",
		"ZSCORE", "ZMSCORE", "ZRANK", "ZCARD", "ZCOUNT", "ZRANGE", "ZRANGEBYSCORE", "ZREVRANGE", "ZSCAN",
		"XLEN", "XRANGE", "XREVRANGE", "XPENDING", "EVAL_RO", "EVALSHA_RO", "FCALL_RO":
		return Read
	}
	return Statement
}
