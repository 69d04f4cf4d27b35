package browsertest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
)

// traceIsRead imports traces into the viewer that Go ships for "go tool trace". It reads the same format as Perfetto, and lists
// what it does not understand.
func traceIsRead(t *testing.T, browser context.Context) {
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Skipf("go env: %v", err)
	}
	viewer := filepath.Join(t.TempDir(), "viewer.html")
	var html strings.Builder
	for _, name := range []string{"webcomponents.min.js", "trace_viewer_full.html"} {
		text, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "src", "internal", "trace", "traceviewer", "static", name))
		if err != nil {
			t.Skipf("this version of Go has its trace viewer elsewhere: %v", err)
		}
		if strings.HasSuffix(name, ".js") {
			text = []byte("<script>" + string(text) + "</script>")
		}
		html.Write(text)
	}
	if err := os.WriteFile(viewer, []byte(html.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	ctx, closeTab := chromedp.NewContext(browser)
	defer closeTab()
	p := &tab{T: t, ctx: ctx}
	for _, c := range []struct {
		report *checker.Report
		want   string // for each worker, the slices with the instants, and the leases
	}{
		{staleOwner(t), "w1 3 1,w2 3 1"},
		{doubled(t), "worker 1 5 0,worker 2 3 0"},
	} {
		trace, err := page.Trace(c.report)
		if err != nil {
			t.Fatal(err)
		}
		p.run(chromedp.Navigate("file://" + viewer))
		got := p.run(chromedp.Evaluate[string](fmt.Sprintf(`(() => {
			const model = new tr.Model();
			new tr.importer.Import(model).importTraces([%q]);
			const threads = model.getAllThreads().map(thread => [thread.userFriendlyName, thread.sliceGroup.length, thread.asyncSliceGroup.length].join(' '));
			return [...model.importWarnings.map(warning => warning.message), ...threads].join();
		})()`, trace)))
		if got != c.want {
			t.Errorf("the viewer reads %q, want %q", got, c.want)
		}
	}
}
