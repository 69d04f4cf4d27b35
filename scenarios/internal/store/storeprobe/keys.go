package storeprobe

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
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
		c.ID = strings.Repeat("x", length) + "m1"
		claim, granted, _, err := o.CallBegin(ctx, c)
		if err != nil {
			continue
		}
		o.Padding = strings.Repeat("x", length)
		if granted && !o.IsOneCall() {
			o.observeCompletion(ctx, c, claim)
		}
		return
	}
}

// observeKeys finds the keys for which the store returns an error, and leaves them out of the plans. Such an error is no
// violation, because the caller sees it. It would not see that the store takes two keys for one.
func (o *observer) observeKeys(ctx context.Context) {
	refusal := "returns an error"
	accepts, refused := o.findKeys(func(c storefuncs.Call) bool {
		before := o.countRows()
		_, granted, state, err := o.CallBegin(ctx, c)
		if err != nil || granted || state != model.Processing {
			return err != nil
		}
		// A store that fails closed says "busy" if its server refuses the key. If it has written a row, it does not find its own claim.
		hidesError := o.IsOnAnyServer || (before >= 0 && o.countRows() == before)
		if hidesError {
			refusal = `says "busy" or returns an error`
		}
		return hidesError
	})
	if refused != nil {
		o.Facts.AcceptsKey = accepts
		o.Gaps = append(o.Gaps, "keys for which "+o.BeginName()+" "+refusal+": those with "+strings.Join(refused, ", "))
	}
	o.observeUnstorableKeys(ctx, accepts)
}

// countRows returns -1 if the store has no tables that the kit can read.
func (o *observer) countRows() (rows int) {
	if o.ledger.Statement == nil || o.size == nil {
		return -1
	}
	tables, err := o.size()
	if err != nil {
		return -1
	}
	for _, n := range tables {
		rows += n
	}
	return rows
}

// longestUsualKey fits into an index of each SQL server.
const longestUsualKey = 190

// observeUnstorableKeys is for a store that fails open, and so hides the server's error for a key. The kit cannot see that error
// here, so it considers only keys that a usual column refuses. If any other key gets through twice, the plans report that.
func (o *observer) observeUnstorableKeys(ctx context.Context, accepts func(consumer, id string) error) {
	if o.ledger.Statement == nil || o.Kind == storefuncs.KindInbox || o.getsThroughTwice(ctx, o.newCall()) {
		return
	}
	stores, names := o.findKeys(func(c storefuncs.Call) bool {
		key := c.Consumer + c.ID
		mayBeRefused := len(key) > longestUsualKey || strings.Contains(key, "\x00") || !utf8.ValidString(key)
		return mayBeRefused && o.getsThroughTwice(ctx, c)
	})
	if names == nil {
		return
	}
	o.StoresKey = func(consumer, id string) error { return errors.Join(accepts(consumer, id), stores(consumer, id)) }
	o.UnstorableKeys = "keys that " + o.BeginName() + " grants each time, as if the server refused them: those with " + strings.Join(names, ", ")
}

// getsThroughTwice tries to complete the message in between, because Begin may wait while it is held.
func (o *observer) getsThroughTwice(ctx context.Context, c storefuncs.Call) bool {
	claim, granted, _, _ := o.CallBegin(ctx, c)
	if !granted {
		return false
	}
	_ = o.Finish(ctx, c, claim)
	if !o.isGranted(ctx, c, c.Now) {
		return false
	}
	return o.isGranted(ctx, c, c.Now) // a store that has only lost its DONE holds a claim now
}

// findKeys tries each kind of odd key. It names the kinds that fail, and returns a function that refuses them.
func (o *observer) findKeys(fails func(storefuncs.Call) bool) (accepts func(consumer, id string) error, names []string) {
	var refused []oddText
	for _, odd := range oddTexts() {
		c := o.newCall()
		c.Consumer += odd.example + "x"
		c.ID += odd.example + "x"
		if fails(c) {
			refused = append(refused, odd)
			names = append(names, odd.name)
		}
	}
	maxConsumer, keyWithMaxConsumer := o.longestAccepted(fails, func(c *storefuncs.Call) *string { return &c.Consumer })
	maxID, keyWithMaxID := o.longestAccepted(fails, func(c *storefuncs.Call) *string { return &c.ID })
	if maxID < longestKey {
		names = append(names, fmt.Sprintf("an id above %d bytes", maxID))
	}
	if maxConsumer < longestKey {
		names = append(names, fmt.Sprintf("a consumer above %d bytes", maxConsumer))
	}
	maxKey := max(keyWithMaxConsumer, keyWithMaxID)
	prefix, padding := o.prefix, o.Padding
	accepts = func(consumerName, messageID string) error {
		c := storefuncs.Call{Consumer: prefix + consumerName, ID: padding + messageID}
		if len(c.Consumer) > maxConsumer || len(c.ID) > maxID || len(c.Key()) > maxKey {
			return errors.New("the key is too long")
		}
		for _, odd := range refused {
			if odd.occursIn(consumerName) || odd.occursIn(messageID) {
				return errors.New("the key has " + odd.name)
			}
		}
		return nil
	}
	return accepts, names
}

// longestAccepted returns how long one part of a key may be, and how long the whole key is then.
func (o *observer) longestAccepted(fails func(storefuncs.Call) bool, part func(*storefuncs.Call) *string) (partLength, keyLength int) {
	refuses := func(length int) bool {
		c := o.newCall()
		text := part(&c)
		*text += strings.Repeat("x", max(length-len(*text), 0))
		if fails(c) {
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
