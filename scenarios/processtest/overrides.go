package processtest

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/address"
)

func withoutOverrides(texts []string) (cleaned []string) {
	kitURL := regexp.MustCompile(`postgres[\w+]*://[^/]*@127\.0\.0\.1:\d+/[^?\s]*\?[^\s'"]*`)
	clean := func(url string) string {
		base, query, _ := strings.Cut(url, "?")
		kept := slices.DeleteFunc(strings.Split(query, "&"), address.IsOverride)
		return base + "?" + strings.Join(kept, "&")
	}
	for _, text := range texts {
		cleaned = append(cleaned, kitURL.ReplaceAllStringFunc(text, clean))
	}
	return cleaned
}
