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
func redisCommands(b []byte) (commands []redisCommand) {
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
		commands = append(commands, c)
		b = b[n:]
	}
	return commands
}

// redisWords splits one command that ReadRequest has accepted.
func redisWords(b []byte) (words []string) {
	if b[0] != '*' { // an inline command
		return strings.Fields(string(b))
	}
	_, b, _ = bytes.Cut(b, []byte("\n")) // skips the number of words
	for len(b) > 0 {
		line, rest, _ := bytes.Cut(b, []byte("\n"))
		size, _ := strconv.Atoi(strings.Trim(string(line), "$\r"))
		words = append(words, string(rest[:size]))
		b = rest[size+len("\r\n"):]
	}
	return words
}

// text returns the command with its keys and option words, and masks its values. A script appears as the beginning of
// its hash.
func (c redisCommand) text() string { return strings.Join(c.maskedWords(), " ") }

// DescribeWithTTLs is [Protocol.Describe] for Redis, but it shows each TTL.
func DescribeWithTTLs(b []byte) string {
	var texts []string
	for _, c := range redisCommands(b) {
		if !c.executes {
			continue
		}
		words := c.maskedWords()
		for i, argument := range c.arguments {
			if c.isTTL(i) {
				words[i+1] = argument
			}
		}
		texts = append(texts, strings.Join(words, " "))
	}
	return oneLine(strings.Join(texts, "; "))
}

// isTTL reports whether argument i is a number that says when the key expires.
func (c redisCommand) isTTL(i int) bool {
	if _, err := strconv.ParseInt(c.arguments[i], 10, 64); err != nil || i == 0 {
		return false
	}
	switch c.name {
	case "SET", "GETEX":
		option := strings.ToUpper(c.arguments[i-1])
		return i > 1 && c.isOption(i-1) && slices.Contains([]string{"EX", "PX", "EXAT", "PXAT"}, option)
	case "SETEX", "PSETEX", "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT", "HEXPIRE", "HPEXPIRE":
		return i == 1
	}
	return false
}

func (c redisCommand) maskedWords() []string {
	words := []string{c.name}
	for i, argument := range c.arguments {
		switch {
		case i == 0 && strings.HasPrefix(c.name, "EVALSHA"):
			argument = fmt.Sprintf("%.8s", argument)
		case i == 0 && strings.HasPrefix(c.name, "EVAL"):
			argument = fmt.Sprintf("%.4x", sha1.Sum([]byte(argument)))
		case c.isKey(i): // stays as it is
		case c.name == "XREADGROUP" && argument == ">": // asks for new entries, and any other id for pending ones
		case c.isOption(i):
			argument = strings.ToUpper(argument)
		default:
			argument = "?"
		}
		words = append(words, argument)
	}
	return words
}

// isKey reports whether argument i is a key, or stands before the keys: a subcommand, a function, the number of keys.
func (c redisCommand) isKey(i int) bool {
	switch c.name {
	case "DEL", "UNLINK", "EXISTS", "TOUCH", "WATCH", "MGET", "SINTER", "SUNION", "SDIFF", "PFCOUNT":
		return true
	case "BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX":
		return i < len(c.arguments)-1
	case "LMPOP", "ZMPOP":
		return c.isCountedKey(0, i)
	case "BLMPOP", "BZMPOP":
		return c.isCountedKey(1, i)
	case "XREAD", "XREADGROUP":
		return i == 0 || c.isStreamKey(i)
	case "MSET", "MSETNX":
		return i%2 == 0
	case "RENAME", "RENAMENX", "COPY", "SMOVE", "LMOVE", "BLMOVE", "RPOPLPUSH", "BRPOPLPUSH":
		return i < 2
	case "EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO":
		if i > 0 {
			keys, err := strconv.Atoi(c.arguments[1])
			const firstKey = 2 // after the script and the number of keys
			return err == nil && i-firstKey < keys
		}
	case "?": // the name itself is masked
		return false
	}
	return i == 0
}

// isStreamKey reports whether argument i is a stream of an XREAD. STREAMS is followed by the streams and as many ids.
func (c redisCommand) isStreamKey(i int) bool {
	keyword := slices.IndexFunc(c.arguments, func(word string) bool { return strings.EqualFold(word, "STREAMS") })
	if keyword < 0 {
		return false
	}
	first := keyword + 1
	streams := (len(c.arguments) - first) / 2
	return first <= i && i < first+streams
}

// isCountedKey reports whether argument i is one of the keys that follow their number, which is argument countIndex.
func (c redisCommand) isCountedKey(countIndex, i int) bool {
	if i <= countIndex {
		return false
	}
	keys, err := strconv.Atoi(c.arguments[countIndex])
	return err == nil && i-countIndex <= keys
}

func (c redisCommand) isOption(i int) bool {
	var options string
	switch c.name {
	case "SET", "GETEX", "DELEX":
		if c.name != "SET" || i > 1 { // the value of a SET may look like an option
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
