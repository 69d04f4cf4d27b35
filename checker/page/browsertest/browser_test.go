package browsertest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
)

var pictures = flag.String("pictures", "", "a folder for screenshots of the pages")

const (
	wide, narrow = 1440, 390 // pixels
	height       = 900
)

// patience is for a machine that is busy with other tests. A page needs less than a second.
const patience = 3 * time.Minute

// startBrowser starts Chromium. Each tab of the returned context is closed with its test.
func startBrowser(t *testing.T) context.Context {
	t.Helper()
	path := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && path == "" {
			path = found
		}
	}
	if path == "" {
		t.Skip("Chromium is not installed; on Debian: apt-get install chromium; then add -count=1")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.UserDataDir(t.TempDir()), chromedp.StartTimeout(patience))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium refuses to start for root with it
	}
	// The test's own context would kill the browser, and its other processes could still write to the folder.
	allocator, cancel := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), options...)
	t.Cleanup(cancel)
	ctx, _ := chromedp.NewContext(allocator)
	t.Cleanup(func() {
		if err := chromedp.Cancel(ctx); err != nil {
			t.Errorf("close the browser: %v", err)
		}
	})
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start %s: %v", path, err)
	}
	return ctx
}

// tab is one open page.
type tab struct {
	*testing.T
	ctx context.Context

	mu       sync.Mutex
	problems []string // exceptions, and what the Content-Security-Policy has blocked
}

// open opens the page of a report in a new tab. fragment is empty or "#call-3".
func open(t *testing.T, browser context.Context, r *checker.Report, width int64, fragment string) *tab {
	t.Helper()
	p := &tab{T: t}
	ctx, closeTab := chromedp.NewContext(browser, chromedp.WithListener(p.noteProblem))
	t.Cleanup(closeTab)
	ctx, cancel := context.WithTimeout(ctx, patience)
	t.Cleanup(cancel)
	p.ctx = ctx
	p.call(log.Enable, cdp.Empty{})
	p.call(performance.Enable, performance.EnableParams{TimeDomain: performance.EnableTimeDomainThreadTicks})
	p.call(cdppage.BringToFront, cdp.Empty{}) // a tab behind another one draws nothing
	p.call(emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width, Height: height, DeviceScaleFactor: 1, Mobile: width == narrow})
	p.load(r, fragment)
	if *pictures != "" {
		p.picture(fmt.Sprintf("-%d", width))
	}
	return p
}

func (p *tab) noteProblem(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		p.problems = append(p.problems, (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
	case *log.EventEntryAdded:
		p.problems = append(p.problems, e.Entry.Text)
	}
}

// load writes the page of a report to the disk and opens it from there.
func (p *tab) load(r *checker.Report, fragment string) {
	p.Helper()
	html, err := page.HTML(r)
	if err != nil {
		p.Fatal(err)
	}
	file := filepath.Join(p.TempDir(), "report.html")
	if err := os.WriteFile(file, html, 0o644); err != nil {
		p.Fatal(err)
	}
	p.run(chromedp.Navigate("file://" + file + fragment))
}

func (p *tab) run[T any](action chromedp.Action[T]) T {
	p.Helper()
	result, err := chromedp.Run(p.ctx, action)
	if err != nil {
		p.Fatal(err)
	}
	return result
}

// call sends a command of the browser's protocol.
func (p *tab) call[P, R any](command cdp.Command[P, R], params P) R {
	p.Helper()
	result, err := chromedp.Call(p.ctx, command, params)
	if err != nil {
		p.Fatal(err)
	}
	return result
}

// execute runs a script in the page, and waits for the promise that it may return.
func (p *tab) execute(script string) {
	p.Helper()
	p.run(chromedp.Evaluate[chromedp.Void](script, chromedp.EvalAwaitPromise))
}

// value evaluates an expression in the page. The answer is a text.
func (p *tab) value(expression string) string {
	p.Helper()
	return p.run(chromedp.Evaluate[string]("String(" + expression + ")"))
}

// reactsWithin is far longer than the page needs to react to a click. Some events, such as that of a new link, come only after it.
const reactsWithin = 5 * time.Second

func (p *tab) want(expression, want string) {
	p.Helper()
	got := p.value(expression)
	for began := time.Now(); got != want && time.Since(began) < reactsWithin; {
		got = p.value(expression)
	}
	if got != want {
		p.Errorf("%s is %q, want %q", expression, got, want)
	}
}

func (p *tab) click(selector string) {
	p.Helper()
	p.run(chromedp.Click(chromedp.CSS(selector)))
}

func (p *tab) press(keys string) { p.Helper(); p.run(chromedp.KeyEvent(keys)) }

// worked returns how much time of the processor the page has taken.
func (p *tab) worked() time.Duration {
	p.Helper()
	var seconds float64
	for _, m := range p.call(performance.GetMetrics, cdp.Empty{}).Metrics {
		if m.Name == "TaskDuration" {
			seconds = m.Value
		}
	}
	return time.Duration(seconds * float64(time.Second))
}

// wantNoProblems checks that no script failed and nothing was blocked.
func (p *tab) wantNoProblems() {
	p.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.problems) > 0 {
		p.Errorf("the browser reports %q", p.problems)
	}
}

// picture writes a screenshot into the folder of the flag -pictures.
func (p *tab) picture(suffix string) {
	p.Helper()
	png := p.run(chromedp.CaptureScreenshot())
	name := strings.NewReplacer("/", "-", " ", "_").Replace(p.Name()) + suffix + ".png"
	if err := os.WriteFile(filepath.Join(*pictures, name), png, 0o644); err != nil {
		p.Fatal(err)
	}
}
