package redistest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// The code under test may select another logical database than the one that the kit passes to it. The kit ages and restores
// that database, too, while no other namespace uses it.

// tenants has the namespaces of all tests of the process, because those tests may share a private server.
var tenants = new(tenantRegistry)

type tenantRegistry struct {
	sync.Mutex // also guards each [tenant], and is held during work on an [otherDatabase]
	tenants    []*tenant
}

type tenant struct {
	registry     *tenantRegistry
	addr         string
	number       int  // of its own database
	maySelectAny bool // no gate tells the kit which databases the code selects
	usesOwn      bool // the code has selected its own database
	others       map[int]*otherDatabase
}

type otherDatabase struct {
	keys
	saved      []string
	isSaved    bool
	isRestored bool // at least once
}

func (t *tenant) register() {
	t.registry.Lock()
	defer t.registry.Unlock()
	t.registry.tenants = append(t.registry.tenants, t)
}

func (t *tenant) unregister() (err error) {
	t.registry.Lock()
	defer t.registry.Unlock()
	t.registry.tenants = slices.DeleteFunc(t.registry.tenants, func(listed *tenant) bool { return listed == t })
	for _, o := range t.others {
		err = errors.Join(err, o.Client.Close())
	}
	t.others = nil
	return err
}

// isAloneIn reports whether no other namespace may use a database. The caller has locked the registry.
func (t *tenant) isAloneIn(number int) bool {
	return !slices.ContainsFunc(t.registry.tenants, func(neighbour *tenant) bool {
		return neighbour != t && neighbour.addr == t.addr && neighbour.mayUse(number)
	})
}

func (t *tenant) mayUse(number int) bool {
	return t.maySelectAny || t.number == number || t.others[number] != nil
}

// noteSelect saves a database that the code has chosen. It runs before a worker's first request reaches a database.
func (d *databases) noteSelect(ctx context.Context, name string, number int) {
	db, err := d.borrowed(name)
	if err != nil {
		return
	}
	db.registry.Lock()
	defer db.registry.Unlock()
	if number == db.number {
		db.usesOwn = true
		return
	}
	if db.others == nil { // the namespace was dropped meanwhile
		return
	}
	if db.others[number] != nil { // already noted
		return
	}
	interference.Of(ctx).LeavesNamespace()
	o := &otherDatabase{keys: keys{Client: d.newClient(number), isGuarded: db.isGuarded}}
	db.others[number] = o
	_ = o.takeSnapshot(context.WithoutCancel(ctx)) // the next restore tries again
}

func (o *otherDatabase) takeSnapshot(ctx context.Context) (err error) {
	o.saved, err = o.save(ctx)
	o.isSaved = err == nil
	return err
}

func (t *tenant) forEachOther(do func(*otherDatabase) error) (shared []int, err error) {
	t.registry.Lock()
	defer t.registry.Unlock()
	for _, number := range slices.Sorted(maps.Keys(t.others)) {
		if t.isAloneIn(number) {
			err = errors.Join(err, do(t.others[number]))
		} else {
			shared = append(shared, number)
		}
	}
	return shared, err
}

func describeSharing(numbers []int) string {
	return fmt.Sprintf("your code selects database %d of the Redis, which another test may use, too. "+
		"Let it use the database that the kit passes to it", numbers[0])
}

// restoreOthers restores the other databases that the namespace has to itself. A shared one stays as it is. If the kit has
// restored that one before, the plans may rely on the restore, so the run gets a doubt.
func (t *tenant) restoreOthers(ctx context.Context) error {
	shared, err := t.forEachOther(func(o *otherDatabase) error {
		if !o.isSaved {
			return o.takeSnapshot(ctx)
		}
		o.isRestored = true
		return o.restore(ctx, o.saved)
	})
	t.registry.Lock()
	defer t.registry.Unlock()
	shared = slices.DeleteFunc(shared, func(number int) bool { return !t.others[number].isRestored })
	if len(shared) > 0 {
		interference.Of(ctx).Doubt(describeSharing(shared))
	}
	return err
}

// inUse returns the database for the test's queries: the namespace's own one, unless the code has only used one other.
func (db *database) inUse() keys {
	db.registry.Lock()
	defer db.registry.Unlock()
	others := slices.Collect(maps.Values(db.others))
	if !db.usesOwn && len(others) == 1 {
		return others[0].keys
	}
	return db.keys
}
