package wire

import "strings"

// Split is a place in a Redis pipeline at which the server can run a command of another client.
type Split struct {
	Commands int    // how many commands the server has executed by then
	Text     string // those commands, as Describe shows them
	End      int    // where their bytes end
	Owed     int    // how many answers the rest of the pipeline gets
}

// Splits lists the splits of a batch. There is none between MULTI and EXEC.
func (p Protocol) Splits(b Batch) (splits []Split) {
	if p != Redis {
		return nil
	}
	var texts []string
	end := 0
	inMulti := b.InTransaction
	for _, command := range redisCommands(b.Bytes) {
		if command.executes && !inMulti && len(texts) > 0 {
			splits = append(splits, Split{Commands: len(texts), Text: oneLine(strings.Join(texts, "; ")), End: end})
		}
		if command.executes {
			texts = append(texts, command.text())
		}
		if !command.empty {
			for i := range splits {
				splits[i].Owed++
			}
		}
		end += len(command.bytes)
		inMulti = command.inMultiAfter(inMulti)
	}
	return splits
}

// Owed counts the Redis commands that have no answer yet.
func Owed(c Conversation) int {
	if redis, ok := c.(*redisConversation); ok {
		return redis.unanswered
	}
	return 0
}
