package selfcheck

import (
	"context"
	"sync"
	"unicode/utf8"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

func isDone(c *target.Call) bool {
	switch c.Kind {
	case model.ApplyOnce:
		return !c.Yes
	case model.Deliver:
		return c.Delivered == model.ResultDuplicate
	}
	return refusedIn(c, model.Done)
}

func isClaimed(c *target.Call) bool { return refusedIn(c, model.Processing) }

func isDead(c *target.Call) bool { return refusedIn(c, model.Dead) }

// refusedIn reports whether a claim was refused in a state, or may have been if the store returns no record.
func refusedIn(c *target.Call, s model.State) bool {
	return c.Kind.Claims() && !c.Yes && (c.Record.State == s || c.Record.State == model.Absent)
}

// startsAgain takes a message for a new one if the store's answer shows that it is not. The store really processes it
// again, under another id.
func startsAgain(known func(*target.Call) bool) func(target.Profile) spoiled {
	return func(p target.Profile) spoiled {
		names := &aliases{contract: p.Contract, latest: map[model.Key]model.Key{}, original: map[model.Key]model.Key{}}
		return spoiled{
			call: func(ctx context.Context, h handle, c *target.Call) error {
				key := c.Key
				c.Key = names.of(key)
				if err := h.do(ctx, c); err != nil || !known(c) || !names.renew(key) {
					return err
				}
				c.Key = names.of(key)
				before := c.Record.Attempts
				err := h.do(ctx, c)
				c.Record.Attempts += before
				return err
			},
			effects: names.restore,
		}
	}
}

// aliases are other ids for messages.
type aliases struct {
	contract model.Contract
	mu       sync.Mutex
	latest   map[model.Key]model.Key // by the plan's key
	original map[model.Key]model.Key // by alias
}

// aliasSuffix consists of digits, because some stores accept only numbers. No plan has such an id of its own.
const aliasSuffix = "99"

func (a *aliases) of(k model.Key) model.Key {
	a.mu.Lock()
	defer a.mu.Unlock()
	if alias, renamed := a.latest[k]; renamed {
		return alias
	}
	return k
}

// renew gives a message an id that the store does not know. It returns false if the store would refuse that id.
func (a *aliases) renew(k model.Key) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	next := k
	if alias, renamed := a.latest[k]; renamed {
		next = alias
	}
	next.ID += aliasSuffix
	if a.contract.AcceptsKey != nil && a.contract.AcceptsKey(next.Consumer, next.ID) != nil {
		return false
	}
	a.latest[k], a.original[next] = next, k
	return true
}

// restore gives the effects their messages back.
func (a *aliases) restore(found []model.Applied) []model.Applied {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range found {
		if k, renamed := a.original[model.Key{Consumer: found[i].Consumer, ID: found[i].MessageID}]; renamed {
			found[i].Consumer, found[i].MessageID = k.Consumer, k.ID
		}
	}
	return found
}

func withoutConsumer(k model.Key) model.Key { return model.Key{ID: k.ID} }

func cut(k model.Key) model.Key {
	_, size := utf8.DecodeLastRuneInString(k.ID)
	return model.Key{Consumer: k.Consumer, ID: k.ID[:len(k.ID)-size]}
}

// mergesKeys treats two messages as one if only a part of their keys is equal. Both go by the key that came first.
func mergesKeys(part func(model.Key) model.Key) func(target.Profile) spoiled {
	return func(target.Profile) spoiled {
		var mu sync.Mutex
		first := map[model.Key]model.Key{}
		return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
			if c.Kind.Keyed() {
				mu.Lock()
				k, known := first[part(c.Key)]
				if !known {
					k = c.Key
					first[part(c.Key)] = k
				}
				c.Key = k
				mu.Unlock()
			}
			return h.do(ctx, c)
		}}
	}
}

// noKeysAlike says that the store accepts no two keys of one plan that have this part in common.
func noKeysAlike(part func(model.Key) model.Key) func(target.Profile) string {
	return func(p target.Profile) string {
		groups := append(generate.ConfusableKeys(), generate.OrdinaryKeys(p.Contract, generate.MaxOrdinaryKeys))
		for _, keys := range groups {
			seen := map[model.Key]bool{}
			for _, k := range keys {
				if !generate.AcceptsKey(p.Contract, k) {
					continue
				}
				if seen[part(k)] {
					return ""
				}
				seen[part(k)] = true
			}
		}
		return "AcceptsKey allows no two such keys"
	}
}
