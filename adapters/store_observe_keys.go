package adapters

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// longestKey is longer than every key of a plan, in bytes.
const longestKey = 1100

// oddText is a kind of text that a column or a validation may refuse.
type oddText struct {
	name, example string
	occursIn      func(text string) bool
}

func oddTexts() []oddText {
	has := func(is func(rune) bool) func(string) bool {
		return func(text string) bool { return strings.ContainsFunc(text, is) }
	}
	texts := []oddText{
		{"a zero byte", "\x00", has(func(r rune) bool { return r == 0 })},
		{"invalid UTF-8", "\xff", func(text string) bool { return !utf8.ValidString(text) }},
		{"a control character", "\r\n\t", has(unicode.IsControl)},
		{"a space", " ", has(unicode.IsSpace)},
		{"more than ASCII", "\u00e9\ufb01\u200b", has(func(r rune) bool { return r > unicode.MaxASCII })},
	}
	signs := strings.Split("!\"#$%&'()*+,./:;<=>?@[\\]^_`{|}~", "")
	signs = append(signs, "->", "::", "..", "--", "__", "||")
	for _, sign := range signs {
		hasSign := func(text string) bool { return strings.Contains(text, sign) }
		texts = append(texts, oddText{strconv.Quote(sign), sign, hasSign})
	}
	return texts
}

// observeShortestID finds the padding for a store that refuses short ids. If no length helps, the error has another cause.
func (o *observer) observeShortestID(ctx context.Context) {
	for _, length := range []int{0, 8, 16, 32, 64} {
		c := o.newCall()
		c.id = strings.Repeat("x", length) + "m1"
		claim, granted, _, err := o.callBegin(ctx, c)
		if err != nil {
			continue
		}
		o.padding = strings.Repeat("x", length)
		if granted && !o.isOneCall() {
			o.observeCompletion(ctx, c, claim)
		}
		return
	}
}

// observeKeys finds the keys for which the store returns an error, and leaves them out of the plans. Such an error is no
// violation, because the caller sees it. It would not see that the store takes two keys for one.
func (o *observer) observeKeys(ctx context.Context) {
	var refused []oddText
	var names []string
	for _, odd := range oddTexts() {
		c := o.newCall()
		c.consumer += odd.example + "x"
		c.id += odd.example + "x"
		if _, _, _, err := o.callBegin(ctx, c); err != nil {
			refused = append(refused, odd)
			names = append(names, odd.name)
		}
	}
	maxConsumer, keyWithMaxConsumer := o.longestAccepted(ctx, func(c *Call) *string { return &c.consumer })
	maxID, keyWithMaxID := o.longestAccepted(ctx, func(c *Call) *string { return &c.id })
	if maxID < longestKey {
		names = append(names, fmt.Sprintf("an id above %d bytes", maxID))
	}
	if maxConsumer < longestKey {
		names = append(names, fmt.Sprintf("a consumer above %d bytes", maxConsumer))
	}
	if names == nil {
		return
	}
	o.gaps = append(o.gaps, "keys for which "+o.beginName()+" returns an error: those with "+strings.Join(names, ", "))
	maxKey := max(keyWithMaxConsumer, keyWithMaxID)
	prefix, padding := o.prefix, o.padding
	o.facts.AcceptsKey = func(consumerName, messageID string) error {
		c := Call{consumer: prefix + consumerName, id: padding + messageID}
		if len(c.consumer) > maxConsumer || len(c.id) > maxID || len(c.Key()) > maxKey {
			return errors.New("the key is too long")
		}
		for _, odd := range refused {
			if odd.occursIn(consumerName) || odd.occursIn(messageID) {
				return errors.New("the key has " + odd.name)
			}
		}
		return nil
	}
}

// longestAccepted returns how long one part of a key may be, and how long the whole key is then.
func (o *observer) longestAccepted(ctx context.Context, part func(*Call) *string) (partLength, keyLength int) {
	refuses := func(length int) bool {
		c := o.newCall()
		text := part(&c)
		*text += strings.Repeat("x", max(length-len(*text), 0))
		if _, _, _, err := o.callBegin(ctx, c); err != nil {
			return true
		}
		keyLength = max(keyLength, len(c.Key()))
		return false
	}
	if !refuses(longestKey) {
		return longestKey, keyLength
	}
	partLength = sort.Search(longestKey, refuses) - 1
	return partLength, keyLength
}
