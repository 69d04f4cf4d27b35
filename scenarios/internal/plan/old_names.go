package plan

import (
	"cmp"
	"slices"
	"strings"
)

// oldNames translates what older versions printed. Parse reads these names; nothing prints them.
func oldNames() map[string]string {
	return map[string]string{
		"tier by-name": "tier handwritten",
		"tier real":    "tier concurrent",

		"circumstances": "chaos",
		"style":         "effect",
		"fate":          "delivery-fault",
		"nemesis":       "environment-fault",

		"class=calm":         "class=none",
		"class=zombie":       "class=stalled-worker",
		"class=lost-replies": "class=request",
		"class=effect-link":  "class=external-effect",
		"class=starvation":   "class=connections",
		"class=everything":   "class=all",

		"fault=cut": "fault=connection-cut",

		"trouble=ack-lost":            "fault=ack-lost",
		"trouble=burst":               "fault=duplicated",
		"trouble=again":               "fault=redelivered",
		"trouble=crash":               "fault=crash",
		"trouble=stall":               "fault=stall",
		"trouble=call-cancelled":      "fault=context-cancelled",
		"trouble=handler-error":       "fault=handler-failed",
		"trouble=poison":              "fault=poisoned",
		"trouble=effect-request-lost": "fault=effect-request-lost",
		"trouble=effect-reply-lost":   "fault=effect-reply-lost",
		"trouble=kill":                "fault=server-killed",
		"trouble=pause":               "fault=server-paused",
		"trouble=stop":                "fault=server-stopped",
		"trouble=starve":              "fault=connections-exhausted",
		"trouble=fail-over":           "fault=server-failed-over",
		"trouble=skew":                "fault=clock-skewed",
		"trouble=freeze":              "fault=clock-frozen",
		"trouble=jump":                "fault=clock-jumped",
		"trouble=prune":               "fault=prune-runs",
		"trouble=reorder":             "fault=reordered",

		// The fault stood in a field of its own beside these.
		"trouble=call-broken": "",
		"trouble=network":     "",
	}
}

// withNewNames translates one line of a printed plan.
func withNewNames(line string, newNames map[string]string) string {
	if strings.HasPrefix(line, "key ") { // it holds quoted text
		return line
	}
	if tier, is := newNames[line]; is && strings.HasPrefix(line, "tier ") {
		return tier
	}
	words := strings.Split(line, " ")
	if !slices.ContainsFunc(words, func(word string) bool { _, old := newNames[word]; return old || word == "external" }) {
		return line
	}
	crashes := slices.Contains(words, "trouble=crash")
	fault := ""
	words = slices.DeleteFunc(words, func(word string) bool {
		new, old := newNames[word]
		if kind, network := strings.CutPrefix(word, "disturbance="); network {
			new, old = "fault="+kind, true
		}
		if !old {
			new = word
		}
		if !strings.HasPrefix(new, "fault=") {
			return false
		}
		fault = cmp.Or(fault, new)
		return true
	})
	for i, word := range words {
		verb := i == 0 || i == 1 && strings.HasPrefix(words[0], "w") // behind a worker
		if new, old := newNames[word]; old && (verb || strings.Contains(word, "=")) {
			words[i] = new
		}
	}
	words = slices.DeleteFunc(words, func(word string) bool { return word == "" })
	if slices.Contains(words, "external") { // external effects had the names of the proxy's faults
		fault = strings.Replace(strings.Replace(fault, "=request-lost", "=effect-request-lost", 1), "=reply-lost", "=effect-reply-lost", 1)
	}
	if fault == "" {
		return strings.Join(words, " ")
	}
	if crashes && fault != "fault=crash" { // the worker crashed in the middle of a call, or right after it
		if fault = "fault=" + string(CrashWithin); !strings.Contains(line, "request=") {
			fault = "fault=" + string(CrashAfter)
		}
	}
	return strings.Join(append(words, fault), " ")
}

// TierNamed returns the tier with a name, which may be an old one.
func TierNamed(name string) Tier {
	if line, old := oldNames()["tier "+name]; old {
		name = strings.TrimPrefix(line, "tier ")
	}
	return Tier(name)
}
