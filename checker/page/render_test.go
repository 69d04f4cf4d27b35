package page

import (
	"testing"
	"testing/fstest"
)

func TestAssetsOfCRLFCheckoutKeepTheirHash(t *testing.T) {
	checkout := fstest.MapFS{"assets/1.js": {Data: []byte("a()\r\n")}, "assets/2.js": {Data: []byte("b()\r\n")}}
	if got, inBrowser := all(checkout, "*.js"), "a()\nb()\n"; hash(got) != hash(inBrowser) {
		t.Errorf("got %q, but the browser hashes %q", got, inBrowser)
	}
}
