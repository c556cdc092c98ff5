//go:build unix

package control

import (
	"bytes"
	"compress/gzip"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/console"
	"andon/internal/console/consoletest"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// test/bench/README.md has the command for these benchmarks, and their figures.

// withConsole serves the console, too, and logs little.
func withConsole(c *core.Config) {
	c.Logger = slog.New(slog.DiscardHandler)
	now := time.Now
	if c.Now != nil {
		now = c.Now
	}
	c.Pages = func(api http.Handler) (http.Handler, error) {
		return console.New(console.Config{API: api, Now: now, Log: c.Logger})
	}
}

// visit logs in by a link and returns a client with the session.
func (w *world) visit() *http.Client {
	w.t.Helper()
	jar, err := cookiejar.New(nil)
	must(w.t, err)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DialContext: bubble.Network(w.t).DialContext, MaxIdleConnsPerHost: 100}}
	w.t.Cleanup(client.CloseIdleConnections)
	_, _, err = consoletest.Read(w.t.Context(), client, "http://"+w.c.Addr()+w.c.LocalLink("ann", false))
	must(w.t, err)
	return client
}

// BenchmarkConsoleLarge measures a large installation: each page, and 50 open consoles.
func BenchmarkConsoleLarge(b *testing.B) {
	l := newLarge(b)
	client, base := l.visit(), "http://"+l.c.Addr()
	changed := change.DescribePrompt(order.PromptChange{At: time.Now(), Model: largeThings["model"], Key: "k-1", Added: 1,
		Edit: order.PromptEdit{Added: []order.PromptHash{2}}})
	entries, err := l.c.Execute(b.Context(), core.System, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: change.TypeRecorded, Body: changed}}, nil
	})
	must(b, err)
	things := maps.Clone(largeThings)
	things["change"] = change.FormatID(entries[0].Seq)
	board := consoletest.Page{Name: "oversight-board", Path: "/oversight?board=true"}
	for _, p := range append(slices.Clone(consoletest.Pages), board) {
		b.Run(p.Name, func(b *testing.B) {
			path, err := p.Address(things)
			must(b, err)
			runtime.GC() // of what came before
			var took []time.Duration
			first, cpu := time.Now(), cpuTime(b)
			for b.Loop() {
				for i := 0; i < 21 && (i < 1 || time.Since(first) < 5*time.Second); i++ {
					l.ahead.Add(int64(2 * time.Second)) // so that the counts of the last minute are never those of the last page
					began := time.Now()
					status, _, err := consoletest.Read(b.Context(), client, base+path)
					if took = append(took, time.Since(began)); err != nil || (status == http.StatusOK) == (p.Name == "missing") {
						b.Fatal(status, err)
					}
				}
			}
			b.ReportMetric(took[0].Seconds()*1000, "ms-first")
			slices.Sort(took)
			b.ReportMetric(took[len(took)/2].Seconds()*1000, "ms-median")
			b.ReportMetric((cpuTime(b)-cpu).Seconds()*1000/float64(len(took)), "ms-cpu") // that of the gateways, the bus and the client included
		})
	}
	b.Run("50-open", func(b *testing.B) {
		l.catchUp() // the pages have moved the clock
		l.openConsoles(b, largeThings["incident"])
	})
}

// BenchmarkConsoleSmall measures an installation with three gateways: the size of the overview with all
// that it loads, and 50 open consoles.
func BenchmarkConsoleSmall(b *testing.B) {
	w := newWorld(b, func(c *core.Config) { withConsole(c); c.Lease = time.Hour })
	w.create(stopLarge)
	w.ok(201, "POST", "/incidents", `{"title":"wrong doses","subject":{"models":["sim-large"]}}`, nil)
	w.connect(3, []string{"sim-large", "sim-small"})
	w.openConsoles(b, "i-1")
}

// openConsoles reports what 50 open consoles cost an idle control plane, in processor cores, and the
// size of the first page.
func (w *world) openConsoles(b *testing.B, incident string) {
	idle := func(d time.Duration) float64 {
		began, cpu := time.Now(), cpuTime(b)
		time.Sleep(d)
		return float64(cpuTime(b)-cpu) / float64(time.Since(began))
	}
	client, base := w.visit(), "http://"+w.c.Addr()
	for b.Loop() {
		size := w.c.Cfg.Log.Size()
		alone := idle(10 * time.Second)
		stop := consoletest.Watch(b.Context(), client, base, consoletest.Watched(incident), 50)
		b.ReportMetric(idle(20*time.Second)-alone, "cores") // the consoles are spread evenly over their periods
		must(b, stop())
		b.ReportMetric(float64(w.c.Cfg.Log.Size()-size), "entries") // each has every page read again; an idle control plane writes none
		b.ReportMetric(firstPage(b, base, "/", client)/1000, "KB-first-page")
	}
}

var asset = regexp.MustCompile(`(?:src|href|hx-get)="(/static/[^"]+)"|url\("?([a-z-]+\.woff2)`)

// firstPage returns the bytes of a page and of what it loads, as a browser with an empty cache gets them.
func firstPage(tb testing.TB, base, page string, client *http.Client) (sum float64) {
	seen := map[string]bool{}
	var load func(path string)
	load = func(path string) {
		if seen[path] {
			return
		}
		seen[path] = true
		req, err := http.NewRequest(http.MethodGet, base+path, nil)
		must(tb, err)
		req.Header.Set("Accept-Encoding", "gzip")
		resp, err := client.Do(req)
		must(tb, err)
		defer resp.Body.Close()
		data, err := io.ReadAll(resp.Body)
		must(tb, err)
		if resp.StatusCode != http.StatusOK {
			tb.Fatalf("%s: %s", path, resp.Status)
		}
		sum += float64(len(data))
		if resp.Header.Get("Content-Encoding") == "gzip" {
			r, err := gzip.NewReader(bytes.NewReader(data))
			must(tb, err)
			data, err = io.ReadAll(r)
			must(tb, err)
		}
		if strings.Contains(path, ".js") || strings.Contains(path, ".woff2") {
			return
		}
		for _, m := range asset.FindAllStringSubmatch(string(data), -1) {
			if m[1] != "" {
				load(m[1])
			} else {
				load("/static/" + m[2])
			}
		}
	}
	load(page)
	return sum
}

// TestTheFirstPageIsSmall checks what a browser has to load before the first page can be read.
func TestTheFirstPageIsSmall(t *testing.T) {
	t.Parallel()
	h, err := console.New(console.Config{API: http.NotFoundHandler(), Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	must(t, err)
	s := httptest.NewServer(h)
	defer s.Close()
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	if size := firstPage(t, s.URL, "/login", &http.Client{Transport: transport}); size > 100_000 {
		t.Errorf("the first page has %.0f bytes, compressed; at most 100,000", size)
	}
}
