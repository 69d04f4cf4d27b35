package redistest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/redisguard"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

func (d *databases) query(ctx context.Context, name, query, id string) (adapters.Rows, error) {
	words := strings.Fields(strings.ToLower(query))
	if len(words) == 0 {
		return adapters.Rows{}, errors.New("redistest: the query is empty")
	}
	db, neighbours := d.find(name)
	if db == nil {
		return adapters.Rows{}, fmt.Errorf("redistest: query: the namespace %s does not exist", name)
	}
	if neighbours > 0 && !strings.Contains(query, "$1") {
		interference.Of(ctx).Doubt(fmt.Sprintf("several plans had to share database %d of the Redis, and so the result of %q. "+
			"Watch a key with $1 in its name", db.Client.Options().DB, query))
	}
	client := db.inUse().Client
	if err := d.checkReadOnly(ctx, client, words[0]); err != nil {
		return adapters.Rows{}, failed("query", err)
	}
	var command []any
	for word := range strings.FieldsSeq(query) {
		command = append(command, strings.ReplaceAll(word, "$1", id))
	}
	rows := adapters.Rows{Columns: columnsOf(words)}
	reply, err := client.Do(ctx, command...).Result()
	if errors.Is(err, redis.Nil) {
		return rows, nil
	}
	if err != nil {
		return rows, failed("query", err)
	}
	cells := cellsOf(reply, len(rows.Columns))
	if words[0] == "keys" {
		cells = slices.DeleteFunc(cells, func(key string) bool { return strings.HasPrefix(key, redisguard.KeyPrefix) })
	}
	rows.Values = slices.Collect(slices.Chunk(cells, len(rows.Columns)))
	if slices.Contains([]string{"hgetall", "hkeys", "hvals", "keys", "smembers", "sinter", "sunion", "sdiff"}, words[0]) {
		slices.SortFunc(rows.Values, slices.Compare) // their order is arbitrary
	}
	return rows, nil
}

// columnsOf names the columns of a command's reply. The command's words are in lower case.
func columnsOf(words []string) []string {
	switch {
	case words[0] == "hgetall", slices.Contains(words, "withscores"):
		return []string{"field", "value"}
	case words[0] == "xrange", words[0] == "xrevrange":
		return []string{"id", "value"}
	}
	return []string{"value"}
}

// cellsOf flattens the outer levels of a reply. A list below them becomes one cell.
func cellsOf(reply any, levels int) (cells []string) {
	list, isList := reply.([]any)
	switch {
	case reply == nil:
		return []string{"NULL"}
	case !isList || levels == 0:
		return []string{fmt.Sprint(reply)}
	}
	for _, element := range list {
		cells = append(cells, cellsOf(element, levels-1)...)
	}
	return cells
}

func (d *databases) checkReadOnly(ctx context.Context, client *redis.Client, command string) error {
	if _, known := d.readOnly.Load(command); known {
		return nil
	}
	info, err := client.Do(ctx, "COMMAND", "INFO", command).Result()
	if err != nil {
		return err
	}
	const levelOfFlags = 3 // the list of commands, a command's fields, its flags
	if !slices.Contains(cellsOf(info, levelOfFlags), "readonly") {
		return fmt.Errorf("%s is not a Redis command that only reads", strings.ToUpper(command))
	}
	d.readOnly.Store(command, true)
	return nil
}
