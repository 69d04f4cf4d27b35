package page

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io/fs"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

//go:embed assets
var assets embed.FS

// view is what the template shows.
type view struct {
	Style                 template.CSS
	Script, Timeline      template.JS
	StyleHash, ScriptHash string

	Violated, Passed bool
	Tag, Name        string // the invariant or the verdict; the store and its test
	Headline         []part
	EffectCount      []string
	Why              []sentence
	RunAgain, Plan   string
	Text             string // for a bug report, for printers, and for browsers without scripts
	Failure          *failure
	Sections         []section
	IsHandler        bool // or a loop: its sections are short lists
}

// HTML returns the page of a report. A history that cannot be read is left out, and the page says so.
func HTML(r *checker.Report) ([]byte, error) {
	var (
		t          *timeline
		f          *failure
		unreadable error
	)
	if model.IsDeliveryLog(r.History) {
		f, unreadable = newFailure(r)
	} else {
		t, unreadable = newTimeline(r)
	}
	v := view{Failure: f, Violated: r.Verdict == checker.Violated, Passed: r.Verdict == checker.Pass, IsHandler: r.OfHandler(), Tag: tagOf(r), Name: nameOf(r), RunAgain: r.RunAgain, Plan: r.Plan}
	v.Headline, v.Why = headline(r, t, f), why(r)
	v.EffectCount = r.EffectCount()
	if unreadable != nil {
		v.Why = append(v.Why, sentence{Parts: []part{{Text: unreadable.Error()}}})
	}
	if v.Violated {
		v.Text, v.Sections = r.Explain(), slices.Concat(harmByCause(r), statementTables(r), furtherFindings(r), acceptedRisks(r))
		if r.Reading != "" {
			v.Text += "\n" + r.Reading + "\n"
		}
		if r.RunAgain != "" {
			v.Text += "\nrun again: " + r.RunAgain + "\n"
		}
	} else {
		v.Sections = slices.Concat(harmByCause(r), furtherFindings(r), acceptedRisks(r), summary(r))
	}
	if t != nil {
		data, err := json.Marshal(t) // escapes <, > and &, so that no text can end the element
		if err != nil {
			return nil, fmt.Errorf("page: %w", err)
		}
		v.Timeline = template.JS(data)
	}
	v.Style, v.Script = template.CSS(all(assets, "*.css")), template.JS(all(assets, "*.js"))
	v.StyleHash, v.ScriptHash = hash(string(v.Style)), hash(string(v.Script))
	page, err := template.ParseFS(assets, "assets/page.html", "assets/sequence.html")
	if err != nil {
		return nil, fmt.Errorf("page: %w", err)
	}
	var b bytes.Buffer
	if err := page.Execute(&b, v); err != nil {
		return nil, fmt.Errorf("page: %w", err)
	}
	return b.Bytes(), nil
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
