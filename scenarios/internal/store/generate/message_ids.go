package generate

import (
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

const (
	// MaxOrdinaryKeys is how many ordinary messages a random plan chooses from.
	MaxOrdinaryKeys = 3
	// maxSpareKeys bounds the messages that a plan can add while it is drawn, if its first ones are DONE for good.
	maxSpareKeys = 12
)

// numberPlaceholder stands in every message key until InsertPlanNumber replaces it.
const numberPlaceholder = "№"

// OrdinaryKeys returns n keys with plain ids that the store accepts. It returns nil if the store refuses all of them.
func OrdinaryKeys(c model.Contract, n int) []model.Key {
	for _, shape := range []string{numberPlaceholder + "-m%d", numberPlaceholder + "%d", "%d" + numberPlaceholder, "m%d" + numberPlaceholder} {
		var keys []model.Key
		for i := range n {
			keys = append(keys, model.Key{Consumer: "orders", ID: strings.Replace(shape, "%d", strconv.Itoa(i+1), 1)})
		}
		if !slices.ContainsFunc(keys, func(k model.Key) bool { return !AcceptsKey(c, k) }) {
			return keys
		}
	}
	return nil
}

// AcceptsKey reports whether the store accepts a key once the plan's number is in it.
func AcceptsKey(c model.Contract, k model.Key) bool {
	numbered := strings.NewReplacer(numberPlaceholder, planNumber(1))
	return c.AcceptsKey == nil || c.AcceptsKey(numbered.Replace(k.Consumer), numbered.Replace(k.ID)) == nil
}

// InsertPlanNumber writes the plan's number into its keys. Plans run one after the other in the same namespace, and no
// plan may meet the records of another.
func InsertPlanNumber(p *plan.Plan, i int) {
	number := planNumber(i)
	for k := range p.Keys {
		p.Keys[k].ID = strings.ReplaceAll(p.Keys[k].ID, numberPlaceholder, number)
		p.Keys[k].Consumer = strings.ReplaceAll(p.Keys[k].Consumer, numberPlaceholder, number)
	}
}

// planNumber has the same length for every plan, and no confusable id begins with its first digit. Otherwise a number
// and the digits next to it could form a key of another plan.
func planNumber(i int) string { return strconv.Itoa(7_000_000 + i) }

// drawKeys picks the messages of a plan. They are few, so that much happens to each of them.
func (d *planDrawer) drawKeys() []model.Key {
	ordinary := slices.Clone(d.ordinary) // the plan's number is written into them
	if !d.bool.Draw(d.t, "") {
		return ordinary[:1+d.intn(2)]
	}
	confusable := d.accepted(slices.Clone(d.confusable[d.confusableIndex.Draw(d.t, "")]))
	if len(confusable) < 2 {
		return ordinary[:1+d.intn(len(ordinary))]
	}
	return confusable
}

// drawManyKeys picks many messages, from many groups of confusable keys. Little happens to each of them.
func (d *planDrawer) drawManyKeys() []model.Key {
	var all []model.Key
	for i, most := d.confusableIndex.Draw(d.t, ""), 4+d.intn(60); len(all) < most && i < 4*len(d.confusable); i++ {
		all = wording.AppendNew(all, d.accepted(d.confusable[i%len(d.confusable)])...)
		if i%8 == 0 { // some stores accept only few confusable keys
			for _, k := range d.ordinary {
				k.ID += strconv.Itoa(i)
				if AcceptsKey(d.Contract, k) && !slices.Contains(all, k) {
					all = append(all, k)
				}
			}
		}
	}
	return all
}

// accepted returns the keys that the store accepts.
func (d *planDrawer) accepted(keys []model.Key) []model.Key {
	if d.Contract.AcceptsKey == nil {
		return keys
	}
	var kept []model.Key
	for _, k := range keys {
		if AcceptsKey(d.Contract, k) {
			kept = append(kept, k)
		}
	}
	return kept
}
