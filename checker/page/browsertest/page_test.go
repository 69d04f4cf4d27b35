package browsertest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/effectonce/effectonce/checker"
)

const (
	heading  = `document.querySelector('#detail h2').textContent`
	headline = `document.querySelector('h1').textContent`
	position = `document.querySelector('.stepper span').textContent`
)

// TestPage opens all pages in one browser.
func TestPage(t *testing.T) {
	ctx := startBrowser(t)
	for name, test := range map[string]func(*testing.T, context.Context){
		"opens at the wrong call": opensAtWrongCall, "steps with keys": stepsWithKeys, "links to calls": linksToCalls, "filters": filters, "copies": copies,
		"hostile id": hostileID, "light and dark": lightAndDark, "many calls": manyCalls, "deliveries": deliveries, "lost offset": lostOffset,
		"other connection": otherConnection, "long statement": longStatement, "whole log": wholeLog, "without scripts": withoutScripts,
		"print": prints, "all histories": allHistories,
		"rows lead to steps": rowsLeadToSteps, "accepted row": acceptedRow, "keys move one timeline": keysMoveOneTimeline,
	} {
		t.Run(name, func(t *testing.T) { test(t, ctx) })
	}
}

func opensAtWrongCall(t *testing.T, ctx context.Context) {
	for _, width := range []int64{wide, narrow} {
		p := open(t, ctx, staleOwner(t), width, "")
		p.want(headline, "A worker that had lost m-1 could still complete it, and its effect happened twice.")
		p.want(heading, "#3 commit-effect")
		p.want(`document.querySelector('.call.wrong b').textContent`, "commit-effect")
		p.want(`[...document.querySelectorAll('.star')].map(star => star.textContent)`, "★ first,★ second")
		p.want(`[...document.querySelectorAll('.state')].map(state => state.textContent)`, "PROCESSING for w1,PROCESSING for w2,DONE")
		p.want(`document.documentElement.scrollWidth <= innerWidth`, "true")
		p.wantNoProblems()
	}
}

func stepsWithKeys(t *testing.T, ctx context.Context) {
	p := open(t, ctx, staleOwner(t), wide, "")
	for _, step := range []struct{ key, want string }{
		{kb.ArrowRight, "#4 commit-effect"}, {kb.ArrowRight, "#4 commit-effect"}, {kb.ArrowLeft, "#3 commit-effect"}, {kb.Home, "#1 begin"}, {kb.End, "#4 commit-effect"}, {"g", "#3 commit-effect"},
	} {
		p.press(step.key)
		p.want(heading, step.want)
	}
	p.click(`[aria-label="Previous call"]`)
	p.want(heading, "#2 begin")
	p.click(`.call.wrong`)
	p.want(heading, "#3 commit-effect")
	p.want("location.hash", "#call-3")
	p.wantNoProblems()
}

func linksToCalls(t *testing.T, ctx context.Context) {
	p := open(t, ctx, staleOwner(t), wide, "#call-2")
	p.want(heading, "#2 begin")
	p.click(`header a[href="#call-4"]`)
	p.want(heading, "#4 commit-effect")
}

func filters(t *testing.T, ctx context.Context) {
	p := open(t, ctx, long(t, 200), wide, "")
	p.want(position, "3 of 4")
	p.click(`#scope button:last-child`)
	p.want(position, "53 of 200")
	p.run(chromedp.SetValue("#worker", "3"))
	p.execute(`document.getElementById('worker').dispatchEvent(new Event('change'))`)
	p.want(`document.getElementById('found').textContent`, "48 found")
	p.run(chromedp.SetValue("#kind", "begin"))
	p.execute(`document.getElementById('kind').dispatchEvent(new Event('change'))`)
	p.want(`document.getElementById('found').textContent`, "24 found")
	p.press("/")
	p.press("order-2")
	p.want(`[...document.querySelectorAll('.call')].every(call => call.textContent.includes('order-2'))`, "true")
	p.press(kb.Escape)
	p.press("g")
	p.want(heading, "#53 commit-effect")
	p.click(`#detail .link`)
	p.want(position, "3 of 4")
	p.wantNoProblems()
}

func copies(t *testing.T, ctx context.Context) {
	r := staleOwner(t)
	p := open(t, ctx, r, wide, "")
	for _, name := range []string{"clipboard-read", "clipboard-write"} {
		p.call(browser.SetPermission, browser.SetPermissionParams{Permission: &browser.PermissionDescriptor{Name: name}, Setting: browser.PermissionSettingGranted})
	}
	for of, want := range map[string]string{"command": r.RunAgain, "plan": r.Plan, "text": r.Explain() + "\nrun again: " + r.RunAgain + "\n"} {
		p.click(`[data-copy=` + of + `]`)
		p.run(chromedp.WaitVisible(`//button[text()="Copied"]`))
		got := p.run(chromedp.Evaluate[string](`navigator.clipboard.readText()`, chromedp.EvalAwaitPromise))
		if got != want {
			t.Errorf("%s: copied %q, want %q", of, got, want)
		}
	}
}

func hostileID(t *testing.T, ctx context.Context) {
	for _, id := range []string{
		`"><img src=x onerror=hacked=1>`, `</script><script>hacked=1</script>`, `<!--<script>`, `javascript:hacked=1`, "\u202e{{.}}\x00\xff ` ${hacked=1}", `' onclick=hacked=1 '`,
	} {
		p := open(t, ctx, withID(t, id), wide, "")
		p.want(`typeof hacked + document.images.length + document.scripts.length + document.querySelectorAll('iframe, object, embed, form').length`, "undefined020")
		p.want(`document.querySelector('h1 q').textContent.length > 5`, "true")
		p.want(`document.querySelector('[onclick], [onerror]')`, "null")
		p.want(heading, "#3 commit-effect")
		p.wantNoProblems()
		p.execute(`document.body.append(Object.assign(document.createElement('script'), { textContent: 'hacked = 1' }))`)
		p.want("typeof hacked", "undefined") // the policy blocks even a script that got in
	}
}

func lightAndDark(t *testing.T, ctx context.Context) {
	script, err := os.ReadFile("contrast.js")
	if err != nil {
		t.Fatal(err)
	}
	for scheme, background := range map[string]string{"light": "rgb(255, 255, 255)", "dark": "rgb(19, 20, 22)"} {
		passed := &checker.Report{Scenario: "handler", Verdict: checker.Pass, HandWritten: []string{`the request "BEGIN" was lost`, "a worker crashed"}}
		for _, r := range []*checker.Report{golden(t, "stale_commit_and_the_owners_commit_both_wrote"), golden(t, "lost_complete_that_was_applied"), doubled(t), lost(t), recorded(t, "other_connection"), passed, withFindings(t, "wrapper")} {
			p := open(t, ctx, r, wide, "")
			p.call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
			p.want("getComputedStyle(document.body).backgroundColor", background)
			p.want(string(script), "") // texts that are hard to read
			if *pictures != "" {
				p.picture("-" + scheme)
			}
		}
	}
}

// The browser may work for so long until a page of 10,000 calls is complete, and for each frame while it scrolls. This is time of
// the processor, because a busy machine lets the browser wait.
const (
	toOpen  = time.Second
	toFrame = time.Second / 60
)

func manyCalls(t *testing.T, ctx context.Context) {
	p := open(t, ctx, long(t, 10_000), wide, "#call-1")
	p.want(position, "1 of 10,000")
	opened := p.worked()
	const frames = 100
	p.execute(fmt.Sprintf(`(async () => {
		for (let i = 0; i < %d; i++) {
			document.getElementById('timeline').scrollLeft += 300;
			await new Promise(requestAnimationFrame);
		}
	})()`, frames))
	frame := (p.worked() - opened) / frames
	if t.Logf("the browser worked for %v, and for %v at each frame", opened, frame); opened > toOpen || frame > toFrame {
		t.Errorf("want at most %v, and %v at each frame", toOpen, toFrame)
	}
	p.press(kb.End)
	p.want(position, "10,000 of 10,000")
	if nodes, _ := strconv.Atoi(p.value("document.querySelectorAll('*').length")); nodes > 1000 {
		t.Errorf("the document has %d elements, want only those in sight", nodes)
	}
	if *pictures != "" {
		p.press("g")
		p.picture("-all")
	}
	p.wantNoProblems()
}

// texts is an expression for the texts of all elements that fit a selector.
func texts(selector string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].map(node => node.textContent).join('|')`, selector)
}

// Only the repeated effect is wrong, and not its delivery.
func deliveries(t *testing.T, ctx context.Context) {
	for _, width := range []int64{wide, narrow} {
		p := open(t, ctx, doubled(t), width, "")
		p.want(headline, "When two workers received the message at once, the effect happened 2 times.")
		p.want(texts("#findings tbody tr > *"), "effect|1|2")
		p.want(texts(".injected .event"), "fault stands still before the effect")
		p.want(texts("#story .wrong .event"), "★ the effect happens for the 2nd time")
		p.want(`document.querySelector('#call-1 .event').getBoundingClientRect().x < document.querySelector('#call-2 .event').getBoundingClientRect().x`, "true")
		p.want(`['#story thead', '#call-2 .who'].filter(part => document.querySelector(part).checkVisibility())`, map[int64]string{wide: "#story thead", narrow: "#call-2 .who"}[width])
		p.want(`document.documentElement.scrollWidth <= innerWidth`, "true")
		p.wantNoProblems()
	}
}

// The commit that passed the failed message stands out, and not the message.
func lostOffset(t *testing.T, ctx context.Context) {
	p := open(t, ctx, lost(t), wide, "")
	p.want(headline, "When the handler failed at a message, the loop committed past offset 1, which had failed.")
	p.want(texts("#story .wrong .event"), "wrong commits past offset 2: this passes offset 1, which had failed")
	p.want(texts("#story th"), "time|consumer 1")
	p.wantNoProblems()
}

func otherConnection(t *testing.T, ctx context.Context) {
	for _, width := range []int64{wide, narrow} {
		p := open(t, ctx, recorded(t, "other_connection"), width, "")
		p.want(texts(".outside .remark"), "another connection sent it, outside tx1|another connection sent it, outside tx2")
		p.want(`[scrollY, document.querySelector('.outside').getBoundingClientRect().bottom < innerHeight]`, "0,true")
		p.want(`[...document.querySelectorAll('.outside .rail')].map(rail => getComputedStyle(rail, '::before').borderLeftStyle)`, "dashed,solid")
		p.want(`document.documentElement.scrollWidth <= innerWidth`, "true")
		p.wantNoProblems()
	}
}

func longStatement(t *testing.T, ctx context.Context) {
	statement := "INSERT INTO <img/src=x/onerror=hacked=1> " + strings.Repeat("x", 300) + strings.Repeat(" (column)", 60)
	r := ofDeliveries(t, strings.ReplaceAll(recorded(t, "lock_expires").History, "INSERT INTO orders", statement))
	for _, width := range []int64{wide, narrow} {
		p := open(t, ctx, r, width, "")
		p.want(fmt.Sprintf(`document.getElementById('story').innerText.includes(%q)`, statement), "true")
		p.want(`[...document.querySelectorAll('.event, .acts')].every(node => node.scrollWidth <= node.clientWidth + 1)`, "true")
		p.want(`[document.documentElement.scrollWidth <= innerWidth, document.images.length]`, "true,0")
		p.wantNoProblems()
	}
}

func wholeLog(t *testing.T, ctx context.Context) {
	const isOpen = `document.getElementById('whole').open`
	r := ofDeliveries(t, strings.Replace(doubled(t).History, "end 8", "9ms m1 delivery=3 w1 delivered \"once more, as a check\"\n9ms m1 delivery=3 w1 acknowledged\nend 10", 1))
	p := open(t, ctx, r, wide, "#call-2")
	p.want(`document.querySelector('#story :target .event').textContent`, "worker 2receives the message delivery 2")
	p.want(isOpen, "false")
	p.run(chromedp.Focus(chromedp.CSS("#whole summary")))
	p.press(kb.Enter)
	p.want(isOpen, "true")
	p = open(t, ctx, r, wide, "#call-3")
	p.want(`document.querySelector('#whole :target').checkVisibility()`, "true")
	p.wantNoProblems()
}

func withoutScripts(t *testing.T, ctx context.Context) {
	r := recorded(t, "other_connection")
	p := open(t, ctx, r, wide, "")
	p.call(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	p.load(r, "")
	p.want(`document.documentElement.className`, "")
	for _, media := range []string{"screen", "print"} {
		p.call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: media})
		p.want(`['findings', 'story', 'text'].filter(id => document.getElementById(id).checkVisibility())`, "findings,story")
	}
}

func prints(t *testing.T, ctx context.Context) {
	p := open(t, ctx, staleOwner(t), wide, "")
	p.call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"})
	p.want(`[...document.querySelectorAll('#text, #timeline')].every(part => part.checkVisibility())`, "true")
	p.want(`[...document.querySelectorAll('#tools, .run button')].some(part => part.checkVisibility())`, "false")
	if *pictures != "" {
		p.picture("-print")
	}
}

// allHistories opens the page of each golden history of the checker.
func allHistories(t *testing.T, ctx context.Context) {
	files, err := filepath.Glob(filepath.Join("..", "..", "stores", "testdata", "*.txt"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no histories: %v", err)
	}
	p := open(t, ctx, staleOwner(t), narrow, "")
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txt")
		p.load(golden(t, name), "")
		if got := p.value(`[document.documentElement.scrollWidth <= innerWidth, document.querySelectorAll('.call').length > 0]`); got != "true,true" {
			t.Errorf("%s: fits into the window, shows calls: %s", name, got)
		}
		if *pictures != "" {
			p.picture("-" + name)
		}
		p.wantNoProblems()
	}
}
