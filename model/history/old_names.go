package history

import (
	"strings"

	"github.com/effectonce/effectonce/model/textfile"
)

// oldNames maps names in the text of older histories to the names that replaced them. Parse still reads the old ones;
// Print writes only the new ones.
var oldNames = map[string]string{
	"mark": "situation", // the first word of a line
	"late": "hung",      // the flag of an operation

	// Names of faults. They are the names in a plan now.
	`"request lost"`:   `"request-lost"`,
	`"reply lost"`:     `"reply-lost"`,
	`"half a request"`: `"half-request"`,
	`"half a reply"`:   `"half-reply"`,
	`"connection cut"`: `"connection-cut"`,
	`"batch cut"`:      `"batch-cut"`,
	`"crash before"`:   `"crash-before"`,
	`"crash after"`:    `"crash-after"`,
	`"crash within"`:   `"crash-within"`,
	`"answer unseen"`:  `"unseen"`,

	`"context cancelled before the call"`: `"context-cancelled"`,
	`"time-out of the store's own"`:       `"store-timeout"`,
	`"effect's request lost"`:             `"effect-request-lost"`,
	`"effect's reply lost"`:               `"effect-reply-lost"`,
	`"connections ended"`:                 `"connections-ended"`,
	`"worker killed"`:                     `"worker-killed"`,
	`"kill"`:                              `"server-killed"`,
	`"pause"`:                             `"server-paused"`,
	`"stop"`:                              `"server-stopped"`,
	`"starve"`:                            `"connections-exhausted"`,
	`"fail-over"`:                         `"server-failed-over"`,
}

// lineWithNewNames replaces a name only where it has its meaning, because a message id may contain the same words.
func lineWithNewNames(line string) string {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "mark": // mark "name" 3
		return oldNames[word] + " " + rest
	case "fault": // fault 1 "name" worker=0 ...
		number, named, _ := strings.Cut(rest, " ")
		name, after := textfile.CutWord(named)
		if renamed, old := oldNames[name]; old {
			return "fault " + number + " " + renamed + " " + after
		}
	case "op": // op 1 ... -> pending late fault=1
		const flag = " late"
		at := strings.LastIndex(line, flag)
		if at < 0 {
			break
		}
		after := line[at+len(flag):]
		if after == "" || strings.HasPrefix(after, " fault=") && !strings.Contains(after, `"`) {
			return line[:at] + " " + oldNames["late"] + after
		}
	}
	return line
}
