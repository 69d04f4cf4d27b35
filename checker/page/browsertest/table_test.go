package browsertest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/effectonce/effectonce/checker"
)

// laptop is a width in pixels.
const laptop = 1280

// withFindings is the report of a real test that has gone on after its first finding.
func withFindings(t *testing.T, kind string) *checker.Report {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "testdata", kind+"_with_findings.json"))
	if err != nil {
		t.Fatal(err)
	}
	var r checker.Report
	if err := json.Unmarshal(text, &r); err != nil {
		t.Fatal(err)
	}
	r.RunAgain = "env EFFECTONCE_PLAN='effectonce plan 1; end 0' go test -run '^TestOrders$' ."
	return &r
}

func rowsLeadToSteps(t *testing.T, ctx context.Context) {
	const harms = `[...document.querySelectorAll('#harms tr:has(.bad, .accepted)')]`
	const hasDrawing = `row => document.querySelector(row.querySelector('a').hash + ' :is(.sequence, .call.wrong)').checkVisibility()`
	const ids = `[...document.querySelectorAll('[id]')].map(node => node.id)`
	for kind, want := range map[string]string{
		"wrapper": "4 findings: DOUBLED, LOST.",
		"store":   "2 findings: WRONG ANSWER, DOUBLED.",
		"loop":    "2 findings: DOUBLED, LOST.",
	} {
		t.Run(kind, func(t *testing.T) {
			for _, width := range []int64{laptop, narrow} {
				p := open(t, ctx, withFindings(t, kind), width, "")
				p.want(headline, want)
				p.want(`document.getElementById('harms').getBoundingClientRect().bottom < innerHeight`, "true")
				p.want(fmt.Sprintf(`%s.length > 2 && %s.every(%s)`, harms, harms, hasDrawing), "true")
				p.want(fmt.Sprintf(`new Set(%s).size === %s.length`, ids, ids), "true")
				p.want(`document.documentElement.scrollWidth <= innerWidth`, "true")
				p.click(`#harms a[href="#finding-2"]`)
				p.want(`Math.round(document.getElementById('finding-2').getBoundingClientRect().top)`, "0")
				if *pictures != "" {
					p.picture(fmt.Sprintf("-%d-second", width))
				}
				p.wantNoProblems()
			}
		})
	}
}

func acceptedRow(t *testing.T, ctx context.Context) {
	p := open(t, ctx, withFindings(t, "wrapper"), laptop, "")
	p.want(`new Set(['bad', 'accepted', 'good'].map(name => getComputedStyle(document.querySelector('#harms .' + name)).color)).size`, "3")
	p.want(texts("#harms tr:has(.accepted) :is(th, a)"), "the store fails|Accepted risk")
	p.want(texts("#finding-2 .line"), `scenarios.Accept(scenarios.Lost.After(scenarios.FailedWork), "why that is so"),`+"\n")
}

func keysMoveOneTimeline(t *testing.T, ctx context.Context) {
	const headings = `[...document.querySelectorAll('.detail h2')].slice(0, 2).map(node => node.textContent)`
	p := open(t, ctx, withFindings(t, "store"), laptop, "")
	p.want(headings, "#2 begin,#4 commit-effect")
	p.click(`#finding-2 .call.wrong`)
	p.press(kb.Home)
	p.want(headings, "#2 begin,#1 begin")
	p.want("location.hash", "#finding-2-call-1")
	p.wantNoProblems()
}
