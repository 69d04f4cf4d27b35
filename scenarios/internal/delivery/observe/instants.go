package observe

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// This file finds the times in a watched value that may follow the clock.

// instants matches a written time, the id of an entry in a Redis stream, or a number.
var instants = regexp.MustCompile(`(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d:\d\d(?:\.\d+)?)(?: ?(Z|[+-]\d\d(?::?\d\d)?))?)?|(\d{13})-\d+|-?\d+(?:\.\d+)?`)

// recentPeriod is as far from now as ageing reaches, and a bit more.
const recentPeriod = 200 * 24 * time.Hour

// instantOf reads a match of [instants]. A round time of long ago is a constant, and so is a number that is no recent time.
func instantOf(match string) (at time.Time, mayFollowClock bool) {
	groups := instants.FindStringSubmatch(match)
	if date := groups[1]; date != "" {
		clock, zone := groups[2], groups[3]
		at, err := time.Parse("2006-01-02 15:04:05 -0700", date+" "+cmp.Or(clock, "00:00:00")+" "+zoneOffset(zone))
		isWholeHour := at.Minute() == 0 && at.Second() == 0
		return at, err == nil && (time.Since(at) < recentPeriod || !isWholeHour)
	}

	// A number may be a Unix time in any unit.
	const maxSeconds = 1e11 // keeps the conversion from overflowing
	streamMillis := groups[4]
	n, _ := strconv.ParseFloat(cmp.Or(streamMillis, match), 64)
	for _, perSecond := range []float64{1, 1e3, 1e6, 1e9} {
		seconds := max(0, min(n/perSecond, maxSeconds))
		at := time.UnixMilli(int64(seconds * 1e3))
		if time.Since(at).Abs() < recentPeriod {
			return at, true
		}
	}
	return time.Time{}, false
}

// zoneOffset turns a zone such as "Z", "+02" or "+02:00" into the form "+0200". No zone means UTC.
func zoneOffset(zone string) string {
	if zone == "" || zone == "Z" {
		return "+0000"
	}
	offset := strings.ReplaceAll(zone, ":", "")
	if len(offset) == len("+02") {
		offset += "00"
	}
	return offset
}

func hideInstants(value string) string {
	return instants.ReplaceAllStringFunc(value, func(match string) string {
		if _, is := instantOf(match); is {
			return string(instant)
		}
		return match
	})
}

// latestIn returns the zero time if the values have none.
func latestIn(values []string) (latest time.Time) {
	for _, match := range instants.FindAllString(strings.Join(values, "\n"), -1) {
		if at, is := instantOf(match); is && at.After(latest) {
			latest = at
		}
	}
	return latest
}
