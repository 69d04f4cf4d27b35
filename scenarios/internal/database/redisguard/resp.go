package redisguard

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// The first byte of a value in RESP is its type.
const (
	respArray      = '*'
	respAttributes = '|'
	respBulkError  = '!'
	respBulkString = '$'
	respError      = '-'
	respMap        = '%'
	respPush       = '>'
	respSet        = '~'
	respVerbatim   = '='
)

// Command is a command's name and its arguments.
type Command []string

// Word returns a word in upper case, or nothing if the command is shorter.
func (c Command) Word(i int) string {
	if i >= len(c) {
		return ""
	}
	return strings.ToUpper(c[i])
}

// AppendTo appends the command as a client sends it.
func (c Command) AppendTo(b []byte) []byte {
	b = fmt.Appendf(b, "*%d\r\n", len(c))
	for _, word := range c {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(word), word)
	}
	return b
}

// ReadCommand reads an array of bulk strings, or an inline command without quotes. It returns nil at the end and after an error.
func ReadCommand(r *bufio.Reader) (c Command) {
	for len(c) == 0 {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return nil
		}
		if line[0] != respArray {
			c = strings.Fields(string(line))
			continue
		}
		for range sizeOf(line) {
			word, ok := readBulkString(r)
			if !ok {
				return nil
			}
			c = append(c, word)
		}
	}
	return c
}

func readBulkString(r *bufio.Reader) (text string, ok bool) {
	header, err := r.ReadSlice('\n')
	if err != nil || header[0] != respBulkString {
		return "", false
	}
	size := sizeOf(header)
	if size < 0 {
		return "", false
	}
	var word strings.Builder
	if _, err := io.CopyN(&word, r, int64(size+len(lineEnd))); err != nil {
		return "", false
	}
	return word.String()[:size], true
}

const lineEnd = "\r\n"

// sizeOf reads the number after a type; -1 stands for nil, and for garbage.
func sizeOf(line []byte) int {
	n, err := strconv.ParseInt(string(bytes.TrimSpace(line[1:])), 10, 32)
	if err != nil {
		return -1
	}
	return int(n)
}

// copyReply copies one reply or push of RESP 2 or 3, and returns its type.
func copyReply(to *bytes.Buffer, r *bufio.Reader) (kind byte, err error) {
	for values := 1; values > 0; values-- {
		line, err := r.ReadBytes('\n')
		to.Write(line)
		if err != nil {
			return 0, err
		}
		kind = cmp.Or(kind, line[0])
		size := sizeOf(line)
		if size < 0 {
			continue // the line is the whole value
		}
		switch line[0] {
		case respBulkString, respBulkError, respVerbatim:
			if _, err := io.CopyN(to, r, int64(size+len(lineEnd))); err != nil {
				return 0, err
			}
		case respArray, respSet, respPush:
			values += size
		case respMap:
			values += 2 * size
		case respAttributes: // attributes stand before their value
			values += 2*size + 1
		}
	}
	return kind, nil
}

// answersUnsubscribe reports whether a push is the reply to UNSUBSCRIBE or one of its variants.
func answersUnsubscribe(push []byte) bool {
	lines := bytes.SplitN(push, []byte(lineEnd), 4) // two sizes, the name, and the rest
	return len(lines) == 4 && bytes.HasSuffix(lines[2], []byte("unsubscribe"))
}
