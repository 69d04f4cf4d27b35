package page

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestAssetsOfCRLFCheckoutKeepTheirHash(t *testing.T) {
	checkout := fstest.MapFS{"assets/1.js": {Data: []byte("a()\r\n")}, "assets/2.js": {Data: []byte("b()\r\n")}}
	if got, inBrowser := all(checkout, "*.js"), "a()\nb()\n"; hash(got) != hash(inBrowser) {
		t.Errorf("got %q, but the browser hashes %q", got, inBrowser)
	}
}

// The steps are those of a failure, where a kept write may be the harmful one.
func TestNoStepIsGreen(t *testing.T) {
	for _, name := range []string{"2_sequence.css", "2_timeline.css"} {
		if style := all(assets, name); style == "" || strings.Contains(style, "--good") {
			t.Errorf("%s is missing, or uses the colour of a pass", name)
		}
	}
}
