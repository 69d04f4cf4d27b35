package instance

import (
	"context"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// databases follows the logical databases that the code uses.
type databases struct {
	mu       sync.Mutex
	byServer map[int]*redisDatabases
}

// redisDatabases are the logical databases of one Redis that have got a request.
type redisDatabases struct {
	notice func(number int)
	known  []int
}

// OnDatabase calls notice before the first request that an instance sends to a logical database of the Redis at addr. alive is the
// instance's Env.Alive; with another context it does nothing.
func OnDatabase(alive context.Context, addr string, notice func(number int)) {
	host := HostOf(alive)
	if host == nil {
		return
	}
	i := host.current()
	i.databases.mu.Lock()
	defer i.databases.mu.Unlock()
	if i.databases.byServer == nil {
		i.databases.byServer = map[int]*redisDatabases{}
	}
	server := 1 + slices.Index(i.Env.MoreAddrs, addr) // 0, the main server, if addr is not among them
	i.databases.byServer[server] = &redisDatabases{notice: notice}
}

func (i *Instance) noticeDatabase(r *proxy.Request) {
	if r.Protocol != proxy.Redis {
		return
	}
	i.databases.mu.Lock()
	defer i.databases.mu.Unlock()
	if d := i.databases.byServer[r.Server]; d != nil && !slices.Contains(d.known, r.Database) {
		d.known = append(d.known, r.Database)
		d.notice(r.Database)
	}
}
