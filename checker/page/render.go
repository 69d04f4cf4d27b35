package page

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"io/fs"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

//go:embed assets
var assets embed.FS

// view is what the template shows.
type view struct {
	Style                 template.CSS
	Script                template.JS
	StyleHash, ScriptHash string

	Violated, Passed bool
	Tag, Name        string // the invariant or the verdict; the store and its test
	Headline         []part
	EffectCount      []string
	Why              []sentence
	RunAgain, Plan   string
	Text             string // for a bug report, for printers, and for browsers without scripts
	Table            []tableRow
	Own              *chapter // the steps of the report's own result, if the header has its headline
	Chapters         []*chapter
	Sections         []section
	IsHandler        bool // or a loop: its sections are short lists
}

// HTML returns the page of a report. A history that cannot be read is left out, and the page says so.
func HTML(r *checker.Report) ([]byte, error) {
	v, err := newView(r)
	if err != nil {
		return nil, fmt.Errorf("page: %w", err)
	}
	v.Style, v.Script = template.CSS(all(assets, "*.css")), template.JS(all(assets, "*.js"))
	v.StyleHash, v.ScriptHash = hash(string(v.Style)), hash(string(v.Script))
	page, err := template.ParseFS(assets, "assets/*.html")
	if err != nil {
		return nil, fmt.Errorf("page: %w", err)
	}
	var b bytes.Buffer
	if err := page.ExecuteTemplate(&b, "page.html", v); err != nil {
		return nil, fmt.Errorf("page: %w", err)
	}
	return b.Bytes(), nil
}

// newView begins a failure with its table. A report without a table, and a run without a violation, begin with their own headline.
func newView(r *checker.Report) (*view, error) {
	findings, err := chaptersOfFindings(r)
	if err != nil {
		return nil, err
	}
	risks, err := chaptersOfRisks(r)
	if err != nil {
		return nil, err
	}
	v := &view{
		Violated: r.Verdict == checker.Violated, Passed: r.Verdict == checker.Pass, IsHandler: r.OfHandler(),
		Tag: tagOf(r), Name: nameOf(r), EffectCount: r.EffectCount(), RunAgain: r.RunAgain, Plan: r.Plan,
		Table: harmByCause(r.Table, findings, risks), Chapters: slices.Concat(findings, risks),
	}
	if v.Violated && len(r.Table) > 0 {
		v.Headline = headlineOfFindings(r)
	} else {
		own := slices.IndexFunc(v.Chapters, func(c *chapter) bool { return c.isOwn })
		v.Own = v.Chapters[own]
		v.Chapters = slices.Delete(v.Chapters, own, own+1)
		v.Headline = v.Own.Headline
		v.Why = slices.Concat(v.Own.Why, v.Own.Remedy)
	}
	if heading, rules := r.Recipe(); heading != "" {
		v.Sections = []section{{Title: "A safe claim", Note: heading, Text: "- " + strings.Join(rules, "\n- ")}}
	}
	if r.AfterFindings != "" {
		v.Sections = append(v.Sections, section{Title: "The rest of the run", Note: r.AfterFindings})
	}
	if v.Violated {
		v.Text = asText(r)
	} else {
		v.Sections = append(v.Sections, summary(r)...)
	}
	return v, nil
}

func asText(r *checker.Report) string {
	text := r.Explain()
	if r.RunAgain != "" {
		text += "\nrun again: " + r.RunAgain + "\n"
	}
	return text
}

// all joins the files of one kind, in the order of their names.
func all(files fs.FS, pattern string) string {
	var b strings.Builder
	names, _ := fs.Glob(files, "assets/"+pattern) // the pattern is valid
	for _, name := range names {
		text, _ := fs.ReadFile(files, name) // embedded, so it exists
		b.Write(text)
	}
	// A browser turns CRLF into LF before it checks the hash, and git may have checked the files out with CRLF.
	return strings.ReplaceAll(b.String(), "\r\n", "\n")
}

// hash is how a Content-Security-Policy names a script or a style.
func hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}
