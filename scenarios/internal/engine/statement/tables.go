package statement

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/sqltext"
)

var (
	sources = regexp.MustCompile(`\b(?:from|join)\s+([^\s;)]+)`)
	// listsTables matches a FROM with a comma, whose further tables sources would miss.
	listsTables = regexp.MustCompile(`\bfrom\b.*,|\btable\b`)
)

// Mentions reports whether a statement names a table or a column, with its schema or without.
func Mentions(text, name string) bool {
	parts := words(name)
	return len(parts) > 0 && slices.Contains(words(text), parts[len(parts)-1])
}

// IsApplyTx reports whether a statement writes the kit's own table of effects. On Postgres, the tables of the finished store can lie in
// the same schema.
func IsApplyTx(text string) bool {
	return strings.Contains(text, "effectonce.effects") || strings.Contains(text, "effectonce_effects")
}

func words(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return strings.ContainsRune(" \t\r\n.,;()=<>|\"`", r) })
}

// Sources returns the tables that a query reads, in lower case. It returns nil if it may miss one.
func Sources(query string) (tables []string) {
	query = strings.NewReplacer(`"`, "", "`", "").Replace(strings.ToLower(query))
	if listsTables.MatchString(query) {
		return nil
	}
	for _, found := range sources.FindAllStringSubmatch(query, -1) {
		tables = append(tables, found[1])
	}
	return tables
}

// MayRead reports whether a statement can read a column. A plain INSERT only writes it.
func MayRead(text, table, column string) bool {
	reading := strings.Fields(strings.ToUpper(text))
	if len(reading) > 0 && reading[0] == "INSERT" {
		at := slices.IndexFunc(reading, func(word string) bool {
			return slices.Contains([]string{"SELECT", "(SELECT", "UPDATE", "RETURNING"}, word)
		})
		if at < 0 {
			return false
		}
		reading = reading[at:]
	}
	rest := strings.ReplaceAll(strings.Join(reading, " "), "(*)", " ")
	return Mentions(text, table) && (Mentions(rest, column) || strings.Contains(rest, "*"))
}

// NameWithTable is [Name] for writes that are long and alike, such as those of a queue.
func NameWithTable(r *proxy.Request) string {
	if write := sqltext.FirstWrite(r.Text); write.Table != "" && r.Protocol != proxy.Redis {
		return write.Words
	}
	return Name(r)
}

// ChangedNoRow trusts the server's count only for a plain statement, because it leaves out the rows of a WITH.
func ChangedNoRow(text, reply string) bool {
	return !strings.HasPrefix(Verb(text), "WITH") && slices.Contains([]string{"INSERT 0 0", "UPDATE 0", "DELETE 0"}, reply)
}

// FoundNothing reports whether a reply is that of a poll without a result.
func FoundNothing(reply string) bool {
	return slices.Contains([]string{"nil", "0", "0 rows", "UPDATE 0", "DELETE 0"}, reply)
}
