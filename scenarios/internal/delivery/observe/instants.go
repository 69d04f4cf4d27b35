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

// recent is as far from now as ageing reaches, and a bit more.
const recent = 200 * 24 * time.Hour

// instantOf reads a match of [instants]. A round time of long ago is fixed, and so is a number that is no recent time.
func instantOf(match string) (at time.Time, mayFollowClock bool) {
	part := instants.FindStringSubmatch(match)
	if date, clock := part[1], cmp.Or(part[2], "00:00:00"); date != "" {
		zone := (strings.NewReplacer(":", "", "Z", "+00").Replace(cmp.Or(part[3], "Z")) + "00")[:len("+0000")]
		at, err := time.Parse("2006-01-02 15:04:05 -0700", date+" "+clock+" "+zone)
		return at, err == nil && (time.Since(at) < recent || at.Minute()+at.Second() > 0)
	}
	n, _ := strconv.ParseFloat(cmp.Or(part[4], match), 64)
	for _, perSecond := range []float64{1, 1e3, 1e6, 1e9} {
		if at := time.UnixMilli(int64(max(0, min(n/perSecond, 1e11)) * 1e3)); time.Since(at).Abs() < recent {
			return at, true
		}
	}
	return time.Time{}, false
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
