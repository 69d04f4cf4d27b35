package model

import (
	"strconv"
	"strings"
)

// QueueLosesJob is the risk of a queue in Redis that removes a job before it is done. keys are those of the queue; a star stands for
// any text.
//
// It excuses the loss of a job if its worker died or lost its network after it had removed the job from these keys, or if a fault hit a
// worker's request to them. These remain violations:
//   - a repeated effect
//   - a loss after a fault at a single request to other keys
//   - a job that was never enqueued
//   - a job that came back and skipped its work
func QueueLosesJob(keys ...string) Risk {
	var quoted []string
	for _, key := range keys {
		quoted = append(quoted, strconv.Quote(key))
	}
	return Risk("QueueLosesJob(" + strings.Join(quoted, ", ") + ")")
}

// Split returns the name of a risk, and the keys of [QueueLosesJob].
func (r Risk) Split() (name string, keys []string) {
	name, rest, _ := strings.Cut(string(r), "(")
	for {
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return name, keys
		}
		key, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		keys = append(keys, key)
		rest = strings.TrimPrefix(rest[len(quoted):], ", ")
	}
}
