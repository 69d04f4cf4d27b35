package statement_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

func TestKeyIsBuiltFromNestedNames(t *testing.T) {
	for requests, want := range map[string]string{
		"GET p:<id>|SET p:lock:<id> ? NX":           "lock:<id>",
		"SET <id> ? NX|SET <id>:result ?":           "<id>:result",
		"MULTI; DEL l:<id>; SET <id>; EXEC":         "l:<id>",
		"GET <id>|SET l:<id>|DEL l:<id>|SET <id>:r": "<id>:r l:<id>",
		"GET p:done:<id>|SET p:lock:<id> ?":         "",
		"GET {<id>}:done|SET {<id>}:lock ?":         "",
		"GET <id>:done|SET <id>:lock ?":             "",
		"SET p:<id> ? NX|DEL p:<id>|GET all":        "",
	} {
		got := strings.Join(statement.CollidingKeys(strings.Split(requests, "|"), "<id>"), " ")
		if got != want {
			t.Errorf("%s: got %q, want %q", requests, got, want)
		}
	}
}
