package sqlscript

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func read(t *testing.T, texts map[string]string) *Folder {
	t.Helper()
	folder := fstest.MapFS{}
	for name, text := range texts {
		folder[name] = &fstest.MapFile{Data: []byte(text)}
	}
	found, err := Read(folder)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestSkippedMigrationsAreNamed(t *testing.T) {
	want := []string{"2_unique.go", "V3__fill.java", "2026/4_more.sql"}
	texts := map[string]string{}
	for _, name := range append([]string{"1_a.sql", "1_a.down.sql", "1_a_test.go", "embed.go", "V5__readme.md", "meta/0001_snapshot.json", "down/1_a.sql", "queries/q.sql"}, want...) {
		texts[name] = ""
	}
	if got := read(t, texts).Skipped; !slices.Equal(got, want) {
		t.Errorf("skipped %q, want %q", got, want)
	}
}

func TestFirstFileFitsTheTool(t *testing.T) {
	for want, texts := range map[string]map[string]string{
		"dirty boolean":    {"1.up.sql": "ALTER TABLE public.schema_migrations ADD data_version int"},
		"varchar(128)":     {"1.sql": "-- migrate:up\nGRANT SELECT ON schema_migrations TO reader"},
		"is_applied":       {"1.sql": `GRANT SELECT ON "goose_db_version" TO reader`},
		"-- of a dump":     {"1.sql": "-- of a dump\nCREATE TABLE schema_migrations (version text); INSERT INTO schema_migrations VALUES ('1')"},
		"-- of a comment":  {"1.sql": "-- of a comment: schema_migrations"},
		"atlas:checkpoint": {"1.sql": "a", "2.sql": "-- atlas:checkpoint\nb", "3.sql": "c"},
	} {
		if got := read(t, texts).Files[0].Text; !strings.Contains(got, want) {
			t.Errorf("the first file is %q, want %q in it", got, want)
		}
	}
}

func TestHugeFileIsRefusedUnread(t *testing.T) {
	dir := t.TempDir()
	f, err := os.Create(filepath.Join(dir, "dump.sql"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(10 << 30); err != nil {
		t.Skip("this file system has no sparse files:", err)
	}
	if _, err := Read(os.DirFS(dir)); err == nil || !strings.Contains(err.Error(), "with dump.sql the SQL files have more than 256 MiB") {
		t.Errorf("got %v", err)
	}
}

// BenchmarkSplit shows the memory for dumps of 16 MiB.
func BenchmarkSplit(b *testing.B) {
	const size, row = 16 << 20, "(123456, 'a customer', 19.99, NULL, '2026-01-02 03:04:05')"
	fill := func(part string) string { return strings.Repeat(part, size/len(part)) }
	for name, text := range map[string]string{
		"copies":       fill("COPY orders FROM stdin;\n" + strings.Repeat(row+"\n", 10_000) + "\\.\n"),
		"one insert":   "INSERT INTO orders VALUES " + fill(row+",") + row,
		"many inserts": fill("INSERT INTO orders VALUES " + row + ";\n"),
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				if _, err := Split(Postgres, []File{{"dump.sql", text}}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
