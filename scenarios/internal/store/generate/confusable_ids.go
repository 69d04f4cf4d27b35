package generate

import (
	"strings"

	"github.com/effectonce/effectonce/model"
)

// confusableTexts lists different texts that some stores treat as equal, one group for each known cause: they fold the
// case, trim, truncate, unescape, compare numbers or compare hashes.
func confusableTexts() [][]string {
	x := strings.Repeat("x", 255)
	return [][]string{
		{"Order-", "order-"},
		{"m", "m ", " m"},
		{"m", "m\n", "m\r\n", "m\t"},
		{"a b", "a  b", "a\tb", "a\u00a0b"},
		{"m", "m\u200b", "\ufeffm"},
		{"caf\u00e9", "cafe\u0301"},
		{"\u00e9", "\u00c9", "\u00fc"},
		{"fi", "\ufb01"}, {"K", "\u212a"}, {"ss", "\u00df"},
		{x[:30] + "a", x[:30] + "b"},
		{x[:62] + "a", x[:62] + "b"},
		{x[:126] + "a", x[:126] + "b"},
		{x + "a", x + "b"},
		{x + x[:255] + "a", x + x[:255] + "b"},
		{x + x + x + x[:245] + "a", x + x + x + x[:245] + "b"},
		{"a-" + x, "b-" + x},
		{"m\x00a", "m\x00b", "m", "m\x00"},
		{"\xff", "\xfe", "\ufffd", "?"},
		{"m%", "m_", "m*", "mm"},
		{"m'", "m\"", "m", "'m'", "\"m\"", "m\\"},
		{"a/b", "a%2Fb", "a%2fb"}, {"a b", "a+b", "a%20b"}, {"a&b", "a&amp;b"},
		{"a/b", "a//b", "a/./b", "a/b/"},
		{"0-1-2", "012", "{0-1-2}"},
		{"a-m", "b-m"}, {"m.1", "m.2"}, {"m#1", "m#2"}, {"m?1", "m?2"}, {"m:1", "m:2"}, {"m/1", "m/2"}, {"m@1", "m@2"},
		{"0", "00", "0.0", "+0"},
		{"9007199254740992", "9007199254740993", "9007199254740992.0"},
		{"1e3", "1000", "1E3"},
		// Equal under a weak hash: CRC-32, FNV-1a, FNV-1, the hashes that multiply by 31 and by 33, Adler-32, the sum of the bytes.
		{"plumless", "buckeroo"}, {"declinate", "macallums"}, {"creamwove", "quists"}, {"Aa", "BB"}, {"ab", "bA"}, {"aca", "bab"}, {"abc", "cba"},
	}
}

// ConfusableKeys lists groups of different keys that some stores treat as one key. The consumer or the id is confusable,
// or the way in which the store joins them.
func ConfusableKeys() [][]model.Key {
	const n = numberPlaceholder
	groups := [][]model.Key{
		{{Consumer: "orders", ID: n + "-m1"}, {Consumer: "orders", ID: n + "-m2"}, {Consumer: "orders", ID: n + "-m3"}},
		{{Consumer: "orders", ID: n + "-m"}, {Consumer: "billing", ID: n + "-m"}},
		{{Consumer: "a", ID: "b" + n}, {Consumer: "b" + n, ID: "a"}},
		{{Consumer: "a\\", ID: "b:c" + n}, {Consumer: "a:b", ID: "c" + n}},
		{{Consumer: "a", ID: ":b:c" + n}, {Consumer: "a:b", ID: "c" + n}},
	}
	for _, texts := range confusableTexts() {
		var after, before, consumers []model.Key
		for _, t := range texts {
			after = append(after, model.Key{Consumer: "orders", ID: n + t})
			before = append(before, model.Key{Consumer: "orders", ID: t + n})
			consumers = append(consumers, model.Key{Consumer: t, ID: n + "-m"})
		}
		groups = append(groups, after, before, consumers)
	}
	for _, separator := range []string{
		":", "|", "/", "-", ".", "_", "#", "\x00", " ", "", ",", ";", "@", "~", "=", "+", "\t", "\n", "::", "->", "--",
	} {
		groups = append(groups, []model.Key{
			{Consumer: "a" + separator + "b", ID: "c" + n}, {Consumer: "a", ID: "b" + separator + "c" + n},
		})
	}
	return groups
}
