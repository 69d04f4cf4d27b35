package sqlitetest

import (
	"strings"
	"testing"
)

func TestDumpIsRefusedAsSchema(t *testing.T) {
	const row = "INSERT INTO t VALUES (1, 'some text of a dump');\n"
	err := new(files).readSchema(t.Context(), strings.Repeat(row, 17<<20/len(row)))
	if err == nil || !strings.Contains(err.Error(), "at most 16 are possible") {
		t.Error(err)
	}
}
