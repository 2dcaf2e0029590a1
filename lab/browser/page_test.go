// Package browser_test opens the pages of 'certbook report' in a real Chromium. It is a module of
// its own, so that nobody who builds Certbook needs what controls a browser. 'make report-test' runs
// it.
package browser_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// TestPages opens each page in $PAGES in both color schemes, on a desktop and a phone, with and
// without scripts. It saves screenshots and a print beside them.
func TestPages(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join(os.Getenv("PAGES"), "*.html"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages in %q: run 'make report-test'", os.Getenv("PAGES"))
	}
	axe, err := os.ReadFile(os.Getenv("AXE"))
	if err != nil {
		t.Fatal(err)
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.StartTimeout(5*time.Minute))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	allocator, stop := chromedp.NewExecAllocator(t.Context(), options...)
	defer stop()
	browser, closeBrowser := chromedp.NewContext(allocator)
	defer closeBrowser()
	if err := chromedp.Do(browser); err != nil {
		t.Fatal(err)
	}
	for _, file := range pages {
		name := strings.TrimSuffix(filepath.Base(file), ".html")
		t.Run(name, func(t *testing.T) {
			with := open(t, browser, file, "light", 1100, true)
			without := open(t, browser, file, "light", 1100, false)
			if a, b := with.text(t), without.text(t); a != b || len(a) < 200 {
				t.Errorf("the text is different without scripts")
			}
			with.print(t)
			with.sort(t)
			with.filter(t)
			for _, tab := range []*tab{open(t, browser, file, "light", 1100, true), open(t, browser, file, "dark", 1100, true), open(t, browser, file, "light", 390, true)} {
				tab.audit(t, string(axe))
				tab.shoot(t)
			}
		})
	}
}

// tab is a page in the browser.
type tab struct {
	context.Context
	file string // of the page, without .html, but with what is special about this tab
}

// open opens a page. The test fails if the page makes a request or reports an error.
func open(t *testing.T, browser context.Context, file, scheme string, width int64, scripts bool) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 10*time.Minute)
	t.Cleanup(cancel)
	address := "file://" + file
	err := chromedp.Listen(ctx, func(event any) {
		switch e := event.(type) {
		case *network.EventRequestWillBeSent:
			if e.Request.URL != address {
				t.Errorf("request to %s", e.Request.URL)
			}
		case *runtime.EventExceptionThrown:
			t.Errorf("exception: %v", e.ExceptionDetails)
		case *runtime.EventConsoleAPICalled:
			t.Errorf("console: %s", e.Type)
		case *log.EventEntryAdded: // also what the policy has blocked
			t.Errorf("console: %s", e.Entry.Text)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	call(t, ctx, network.Enable, network.EnableParams{})
	call(t, ctx, log.Enable, cdp.Empty{})
	call(t, ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !scripts})
	call(t, ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	run(t, ctx, chromedp.EmulateViewport(width, 900))
	run(t, ctx, chromedp.Navigate(address))
	size := "desktop"
	if width < 600 {
		size = "phone"
	}
	return &tab{ctx, strings.TrimSuffix(file, ".html") + "-" + scheme + "-" + size}
}

func run[T any](t *testing.T, ctx context.Context, action chromedp.Action[T]) T {
	t.Helper()
	out, err := chromedp.Run(ctx, action)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func call[P, R any](t *testing.T, ctx context.Context, command cdp.Command[P, R], params P) {
	t.Helper()
	if _, err := chromedp.Call(ctx, command, params); err != nil {
		t.Fatal(err)
	}
}

// text returns the text that people can see.
func (tab *tab) text(t *testing.T) string {
	t.Helper()
	return run(t, tab, chromedp.Evaluate[string]("document.body.innerText"))
}

// audit runs axe-core, which finds what people with disabilities could not use.
func (tab *tab) audit(t *testing.T, axe string) {
	t.Helper()
	run(t, tab, chromedp.Evaluate[chromedp.Void](axe+"; 0"))
	for _, problem := range run(t, tab, chromedp.Evaluate[[]string](
		"axe.run().then(r => r.violations.map(v => [v.id, v.help, v.nodes.length, v.nodes[0].html, v.nodes[0].failureSummary].join(', ')))", chromedp.EvalAwaitPromise)) {
		t.Errorf("%s: %s", filepath.Base(tab.file), problem)
	}
	if run(t, tab, chromedp.Evaluate[bool]("document.documentElement.scrollWidth > innerWidth")) {
		t.Errorf("%s is wider than the screen", filepath.Base(tab.file))
	}
}

// sort sorts the first table by its second column, twice.
func (tab *tab) sort(t *testing.T) {
	t.Helper()
	for _, order := range []string{"ascending", "descending"} {
		sorted := run(t, tab, chromedp.Evaluate[string](`(() => {
			const table = document.querySelector(".list");
			if (!table) return "";
			const th = table.tHead.rows[0].cells[1];
			th.querySelector("button").click();
			const cells = [...table.tBodies[0].rows].map(row => row.cells[1].textContent);
			if (th.ariaSort === "descending") cells.reverse();
			const order = new Intl.Collator("en", {numeric: true});
			return cells.every((cell, i) => i === 0 || order.compare(cells[i-1], cell) <= 0) ? th.ariaSort : "not sorted";
		})()`))
		if sorted != order {
			t.Errorf("sorted: %q, want %q", sorted, order)
		}
	}
}

// filter types two words into the filter of a long list, if the page has one. It must leave exactly the rows that have
// both, also those that were folded away.
func (tab *tab) filter(t *testing.T) {
	t.Helper()
	problem := run(t, tab, chromedp.Evaluate[string](`(() => {
		const input = document.querySelector(".filter input");
		if (!input) return "";
		input.value = "Offline store-29";
		input.dispatchEvent(new Event("input", {bubbles: true}));
		const rows = [...document.querySelectorAll(".list tbody tr")];
		const matches = row => row.cells[0].textContent.includes("store-29") && row.cells[2].textContent.startsWith("offline");
		if (!input.checkVisibility() || !rows.some(matches)) return "nothing to filter";
		return rows.find(row => row.checkVisibility() !== matches(row))?.textContent ?? "";
	})()`))
	if problem != "" {
		t.Errorf("filtered wrongly: %s", problem)
	}
}

// shoot saves what the whole page looks like.
func (tab *tab) shoot(t *testing.T) {
	t.Helper()
	save(t, tab.file+".png", run(t, tab, chromedp.FullScreenshot(100)))
}

// print saves the page as it is printed on A4.
func (tab *tab) print(t *testing.T) {
	t.Helper()
	paper := run(t, tab, chromedp.PrintToPDF(chromedp.PDFPreferCSSPageSize()))
	save(t, strings.TrimSuffix(tab.file, "-light-desktop")+".pdf", paper)
}

func save(t *testing.T, file string, data []byte) {
	t.Helper()
	if err := os.WriteFile(file, data, 0o644); err != nil {
		t.Fatal(err)
	}
}
