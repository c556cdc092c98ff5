//go:build slow

package app

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"andon/internal/console/consoletest"
)

// test/bench/README.md has the command for these benchmarks, and their figures.

func inMS(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// BenchmarkConsoleOnTheScreen measures how long after a command was sent a page that is open shows it,
// in a real browser.
func BenchmarkConsoleOnTheScreen(b *testing.B) {
	in := install(b)
	w := person(b, in.a.ControlURL(), in.a.control.LocalLink(firstOperator, false))
	w.open("/corrections")
	w.live()
	var took []time.Duration
	for b.Loop() {
		for range 21 {
			org := fmt.Sprintf("org-%d", len(took))
			began := time.Now()
			in.do("POST", in.a.ControlURL()+"/api/v1/corrections", in.a.OperatorToken, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["`+org+`"]},"reason":"r"}`)
			w.reads("Organization " + org + " blocked")
			took = append(took, time.Since(began))
		}
	}
	slices.Sort(took)
	b.ReportMetric(inMS(took[len(took)/2]), "ms-median")
	b.ReportMetric(inMS(took[len(took)-1]), "ms-max")
}

// BenchmarkConsoleOnASlowLine measures the time from opening the link of an alert until the page says that
// the restriction is in force: on a phone with an empty cache, 400 kbit/s and a delay of 400 ms. It
// includes the log-in by a link.
func BenchmarkConsoleOnASlowLine(b *testing.B) {
	in := install(b)
	in.expect("a call", 200, in.d.CallerKey, "sim-large")
	in.command(in.a.OperatorToken, "POST", "/signals", `{"type":"misuse","source":"monitor","title":"A key of acme is misused","subject":{"orgs":["acme"]}}`, nil)
	for b.Loop() {
		w := person(b, in.a.ControlURL(), "about:blank", onPhone)
		slow := &network.Conditions{Latency: 400, DownloadThroughput: 50_000, UploadThroughput: 50_000}
		if _, err := chromedp.Call(w.ctx, network.EmulateNetworkConditionsByRule, network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: []*network.Conditions{slow}}); err != nil {
			b.Fatal(err)
		}
		began := time.Now()
		w.open(in.a.control.LocalLink(firstOperator, false))
		w.open("/triage/t-1")
		w.clicks("Add correction")
		w.operates("#suggested button", "Block")
		w.acceptsWideEffect()
		w.operates("#apply", "Block organization acme")
		w.reads("is active on 1 of 1 gateways")
		b.ReportMetric(inMS(time.Since(began)), "ms-alert-to-effect")
	}
}

// BenchmarkConsoleBesideTraffic measures what 50 open consoles take from a gateway's traffic at the worst:
// control plane, gateway, provider, consoles and callers are one process, and 8 callers send as fast as
// they can. Rounds with and without consoles take turns.
func BenchmarkConsoleBesideTraffic(b *testing.B) {
	in := install(b)
	in.command(in.a.OperatorToken, "POST", "/incidents", `{"title":"wrong doses","subject":{"models":["sim-large"]}}`, nil)
	transport := &http.Transport{MaxIdleConnsPerHost: 100}
	defer transport.CloseIdleConnections()
	callers, consoles := &http.Client{Transport: transport}, &http.Client{Transport: transport, Jar: in.window(in.a.control.LocalLink(firstOperator, false)).jar}
	call := func() error {
		req, err := http.NewRequestWithContext(b.Context(), http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", strings.NewReader(`{"model":"sim-large","max_tokens":1,"messages":[{"role":"user","content":"hello"}]}`))
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+in.d.CallerKey)
		req.Header.Set("Content-Type", "application/json")
		resp, err := callers.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if _, err = io.Copy(io.Discard, resp.Body); resp.StatusCode != http.StatusOK {
			err = fmt.Errorf("a call: %s", resp.Status)
		}
		return err
	}
	round := func(open int) (perSecond float64) {
		stop := consoletest.Watch(b.Context(), consoles, in.a.ControlURL(), consoletest.Watched("i-1"), open)
		var calls atomic.Int64
		var all sync.WaitGroup
		began := time.Now()
		for range 8 {
			all.Go(func() {
				for ; time.Since(began) < 2*time.Second; calls.Add(1) {
					if err := call(); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		all.Wait()
		perSecond = float64(calls.Load()) / time.Since(began).Seconds()
		if err := stop(); err != nil {
			b.Fatal(err)
		}
		return perSecond
	}
	round(0) // connections and buffers
	rates := map[int][]float64{}
	for b.Loop() {
		for _, open := range []int{0, 50, 50, 0, 0, 50, 50, 0, 0, 50} {
			rates[open] = append(rates[open], round(open))
		}
	}
	without, with := slices.Sorted(slices.Values(rates[0])), slices.Sorted(slices.Values(rates[50]))
	usual := without[len(without)/2]
	b.ReportMetric(usual, "calls/s-without")
	b.ReportMetric(with[len(with)/2], "calls/s-with")
	b.ReportMetric(100*(1-with[len(with)/2]/usual), "%-slower")
	b.ReportMetric(100*(without[len(without)-1]-without[0])/usual, "%-spread")
}
