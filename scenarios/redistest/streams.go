package redistest

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
)

// pendingScript returns each consumer group, and how often each of its pending entries was delivered. An entry that is deleted from
// its stream cannot come again.
const pendingScript = prelude + `
for _, key in ipairs(keys) do
	for _, group in ipairs(redis.call('TYPE', key).ok == 'stream' and redis.call('XINFO', 'GROUPS', key) or {}) do
		local deliveries = {}
		for _, pending in ipairs(redis.call('XPENDING', key, group[2], '-', '+', 100000)) do
			if #redis.call('XRANGE', key, pending[1], pending[1]) > 0 then deliveries[#deliveries + 1] = pending[4] end
		end
		add(key .. ' ' .. group[2], table.concat(deliveries, ' '))
	end
end
return out`

func (d *databases) unacknowledged(ctx context.Context, name string) (map[string][]int, error) {
	db, err := d.borrowed(name)
	if err != nil {
		return nil, err
	}
	pending := map[string][]int{}
	read := func(k keys) error {
		found, err := k.onKeys(ctx, pendingScript).StringSlice()
		for entry := range slices.Chunk(found, 2) {
			var deliveries []int
			for number := range strings.FieldsSeq(entry[1]) {
				n, _ := strconv.Atoi(number) // the script has written it
				deliveries = append(deliveries, n)
			}
			pending[entry[0]] = deliveries
		}
		return err
	}
	_, err = db.forEachOther(func(o *otherDatabase) error { return read(o.keys) })
	return pending, failed("read the pending entries", errors.Join(err, read(db.keys)))
}
