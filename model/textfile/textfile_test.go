package textfile_test

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/effectonce/effectonce/model/textfile"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestEncodingsAndLineEnds(t *testing.T) {
	const clean = "key \"Müller 😀\"\nend\n"
	windows := strings.ReplaceAll(clean, "\n", "\r\n")
	for name, text := range map[string]string{
		"clean":        clean,
		"CR":           strings.ReplaceAll(clean, "\n", "\r"),
		"BOM and CRLF": "\ufeff" + windows,
		"UTF-16LE":     inUTF16(binary.LittleEndian, "\ufeff"+windows),
		"UTF-16BE":     inUTF16(binary.BigEndian, "\ufeff"+clean),
	} {
		if got := strings.Join(slices.Collect(textfile.Split(text)), ""); got != clean {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestDecodeKeepsCarriageReturns(t *testing.T) {
	const statement = "INSERT INTO notes VALUES ('a\r\nb\rc');\r\n"
	if got := textfile.Decode("\ufeff" + statement); got != statement {
		t.Errorf("got %q", got)
	}
}

func TestLinesKeepTheirNumbersAndQuotedText(t *testing.T) {
	got := maps.Collect(textfile.Lines("# a \"note\n\n\tkey\u00a0 \"a  # \\\" b\\\\\"  claim=#1 # why\n \nend "))
	want := map[int]string{3: `key "a  # \" b\\" claim=#1`, 5: "end"}
	if !maps.Equal(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestUnquote(t *testing.T) {
	for word, want := range map[string]string{`"Müller"`: "Müller", `"M\u00FCller"`: "Müller", `"\ud83d\ude00\/"`: "😀/", `"\xff"`: "\xff"} {
		if got, err := textfile.Unquote(word); err != nil || got != want {
			t.Errorf("%s: got %q, %v", word, got, err)
		}
	}
	for _, word := range []string{"", "a", "'a'", "“a”", `"a`, `"a"b`, `"\q"`, `"\ud83d"`, "\"M\xfcller\""} {
		if got, err := textfile.Unquote(word); err == nil {
			t.Errorf("%q: got %q, want an error", word, got)
		}
	}
}

func FuzzQuotedTextSurvives(f *testing.F) {
	f.Add("a  # \"b\"\\\r\n\xff")
	f.Fuzz(func(t *testing.T, text string) {
		word, _ := textfile.CutWord(maps.Collect(textfile.Lines(" " + strconv.Quote(text) + " next #" + text))[1])
		if got, err := textfile.Unquote(word); err != nil || got != text {
			t.Errorf("got %q, %v", got, err)
		}
	})
}
