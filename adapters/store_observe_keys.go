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

// longestKey is above every key of a plan.
const longestKey = 1100

// oddText is a kind of text that a column or a validation may refuse.
type oddText struct {
	name, example string
	in            func(text string) bool
}

func oddTexts() []oddText {
	has := func(is func(rune) bool) func(string) bool {
		return func(text string) bool { return strings.ContainsFunc(text, is) }
	}
	all := []oddText{
		{"a zero byte", "\x00", has(func(r rune) bool { return r == 0 })},
		{"invalid UTF-8", "\xff", func(text string) bool { return !utf8.ValidString(text) }},
		{"a control character", "\r\n\t", has(unicode.IsControl)},
		{"a space", " ", has(unicode.IsSpace)},
		{"more than ASCII", "\u00e9\ufb01\u200b", has(func(r rune) bool { return r > unicode.MaxASCII })},
	}
	for _, sign := range append(strings.Split("!\"#$%&'()*+,./:;<=>?@[\\]^_`{|}~", ""), "->", "::", "..", "--", "__", "||") {
		all = append(all, oddText{strconv.Quote(sign), sign, func(text string) bool { return strings.Contains(text, sign) }})
	}
	return all
}

// observeShortestID finds the padding that a store needs which refuses short ids. If no length helps, the error has another cause.
func (o *observer) observeShortestID(ctx context.Context) {
	for _, length := range []int{0, 8, 16, 32, 64} {
		c := o.newCall()
		c.id = strings.Repeat("x", length) + "m1"
		claim, granted, _, err := o.ask(ctx, c)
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

// observeKeys leaves the keys out of the plans for which the store returns an error. Its caller learns of that error, unlike of
// two keys that the store takes for one.
func (o *observer) observeKeys(ctx context.Context) {
	var refused []oddText
	var names []string
	for _, odd := range oddTexts() {
		c := o.newCall()
		c.consumer, c.id = c.consumer+odd.example+"x", c.id+odd.example+"x"
		if _, _, _, err := o.ask(ctx, c); err != nil {
			refused, names = append(refused, odd), append(names, odd.name)
		}
	}
	consumer, byConsumer := o.longest(ctx, func(c *Call) *string { return &c.consumer })
	id, byID := o.longest(ctx, func(c *Call) *string { return &c.id })
	if id < longestKey {
		names = append(names, fmt.Sprintf("an id above %d bytes", id))
	}
	if consumer < longestKey {
		names = append(names, fmt.Sprintf("a consumer above %d bytes", consumer))
	}
	if names == nil {
		return
	}
	o.gaps = append(o.gaps, "keys for which "+o.first()+" returns an error: those with "+strings.Join(names, ", "))
	prefix, padding, joined := o.prefix, o.padding, max(byConsumer, byID)
	o.facts.AcceptsKey = func(consumerName, messageID string) error {
		c := Call{consumer: prefix + consumerName, id: padding + messageID}
		if len(c.consumer) > consumer || len(c.id) > id || len(c.Key()) > joined {
			return errors.New("the key is too long")
		}
		for _, odd := range refused {
			if odd.in(consumerName) || odd.in(messageID) {
				return errors.New("the key has " + odd.name)
			}
		}
		return nil
	}
}

// longest returns how long one part of a key may be, and how long the whole key is then.
func (o *observer) longest(ctx context.Context, part func(*Call) *string) (ofPart, ofKey int) {
	refuses := func(length int) bool {
		c := o.newCall()
		*part(&c) += strings.Repeat("x", max(length-len(*part(&c)), 0))
		if _, _, _, err := o.ask(ctx, c); err != nil {
			return true
		}
		ofKey = max(ofKey, len(c.Key()))
		return false
	}
	if !refuses(longestKey) {
		return longestKey, ofKey
	}
	ofPart = sort.Search(longestKey, refuses) - 1
	return ofPart, ofKey
}
