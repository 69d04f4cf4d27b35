package plan

import (
	"os"
	"strings"
	"testing"
)

func TestPlansOfReleaseOpenWhole(t *testing.T) {
	for _, release := range []string{"d8dfd00", "b2cd4b3", "fdc246f7", "57d6024a", "357ec4e1", "d9c26a98", "baccaebc"} {
		all, err := os.ReadFile("../../../ci/releases/testdata/" + release + "/plans.txt")
		if err != nil {
			t.Fatal(err)
		}
		for text := range strings.SplitSeq(strings.TrimSpace(string(all)), "\n\n") {
			if p, err := Parse(text); err != nil {
				t.Errorf("%v\n%s", err, text)
			} else if p.Print() != text+"\n" {
				t.Errorf("%s\nbecame\n%s", text, p.Print())
			}
		}
	}
}
