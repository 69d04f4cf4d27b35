package statement

import (
	"slices"
	"strings"
)

// CollidingKeys looks at the requests of one message, in which placeholder stands for its key. If one name in Redis extends
// another, as p:lock:KEY extends p:KEY, then the key lock:KEY reaches a record of KEY. CollidingKeys returns each such key.
func CollidingKeys(requests []string, placeholder string) (keys []string) {
	names := strings.Fields(strings.ReplaceAll(strings.Join(requests, " "), ";", " "))
	names = slices.DeleteFunc(names, func(word string) bool { return !strings.Contains(word, placeholder) })
	slices.Sort(names)
	for _, short := range names {
		prefix, suffix, _ := strings.Cut(short, placeholder)
		for _, long := range names {
			rest, hasPrefix := strings.CutPrefix(long, prefix)
			built, hasSuffix := strings.CutSuffix(rest, suffix)
			if !hasPrefix || !hasSuffix {
				continue
			}
			isOtherKey := built != placeholder && strings.Contains(built, placeholder)
			if isOtherKey && !slices.Contains(keys, built) {
				keys = append(keys, built)
			}
		}
	}
	return keys
}
