package messagelog

import (
	"regexp"
	"slices"
	"strings"
)

// This file reads what a command of Redis does to a queue.

func (e *Step) TakesFrom(keys []string) bool {
	if !e.IsRequest() || !e.NamesKey(keys) {
		return false
	}
	return e.MayRemove() && e.IsChange()
}

// removesElements matches a command of Redis that takes elements from a list or a set, and puts them nowhere.
var removesElements = regexp.MustCompile(`(^|; )(B?[LR]POP|B?[LZ]MPOP|SPOP|B?ZPOP(MIN|MAX)|[LSZ]REM) `)

// Removes reports whether a command takes elements out of a list or a set.
func (e *Step) Removes() bool { return removesElements.MatchString(e.Request()) }

// mayRemoveElements matches the commands that take jobs at the keys of a queue, and have other uses elsewhere. The log does not show
// the commands of a script.
var mayRemoveElements = regexp.MustCompile(`(^|; )(EVAL\w*|FCALL|LTRIM|ZREMRANGEBY\w+|DEL|UNLINK|XDEL|XREADGROUP [^;]*NOACK) `)

func (e *Step) MayRemove() bool {
	return e.Removes() || mayRemoveElements.MatchString(e.Request())
}

// Keys returns the words of Redis commands that are neither a command nor a value.
func (e *Step) Keys() (keys []string) {
	isMaskedValue := func(word string) bool { return word == "?" }
	for command := range strings.SplitSeq(e.Request(), "; ") {
		_, words := RedisCommand(command)
		keys = append(keys, slices.DeleteFunc(words, isMaskedValue)...)
	}
	return keys
}

func (e *Step) NamesKey(patterns []string) bool {
	return !e.IsSQL() && slices.ContainsFunc(e.Keys(), func(key string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { return matchesKey(pattern, key) })
	})
}

// matchesKey reports whether a key matches a pattern in which a star stands for any text.
func matchesKey(pattern, key string) bool {
	head, tail, hasStar := strings.Cut(pattern, "*")
	rest, hasHead := strings.CutPrefix(key, head)
	if !hasStar || !hasHead {
		return pattern == key
	}
	for i := 0; i <= len(rest); i++ {
		if matchesKey(tail, rest[i:]) {
			return true
		}
	}
	return false
}
