package app

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

func (b *inbox) subscribeTo(event string) []config.Alert {
	return []config.Alert{{Name: "hook", URL: b.URL, Secret: "whsec_" + strings.Repeat("k", 32), Events: []string{event}}}
}

func (b *inbox) expectOnce(in *installation, text string) {
	in.t.Helper()
	b.gets(in, text)
	b.mu.Lock()
	defer b.mu.Unlock()
	if strings.Count(b.text, text) != 1 {
		in.t.Errorf("%s was sent more than once:\n%s", text, b.text)
	}
}

func TestPublicIncident_WithdrawnModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var withdrawn atomic.Bool
		var served atomic.Int64
		provider := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if withdrawn.Load() {
				http.Error(w, `{"error":{"code":"model_not_found"}}`, http.StatusNotFound)
				return
			}
			served.Add(1)
			fmt.Fprint(w, `{"choices":[]}`)
		}))
		t.Cleanup(provider.Close)
		alerts, f, gateways := newInbox(t), newFleet(t), []string{"gw-1", "gw-2"}
		f.stopControl()
		f.cfg.Control.Alerts = alerts.subscribeTo("failover")
		f.startControl()
		in := &installation{t: t, a: f.control}
		f.upstreams = []settings.Upstream{{Name: "acme", Wire: "openai", BaseURL: provider.URL, Key: "k"}}
		f.models = []settings.Model{{Name: "gpt-x", Upstream: "acme", Fallback: "sim-small", OnWithdrawn: "fallback"}, {Name: "sim-small", Upstream: "sim"}}
		for _, name := range gateways {
			f.folders[name] = t.TempDir()
			f.startGateway(name)
			testx.WaitFor(t, name+" serves", func() bool { return f.call(name, f.key, "gpt-x") == 200 })
		}
		sendLoad := func(each int, halfway func()) {
			var callers sync.WaitGroup
			for i := range 8 {
				callers.Go(func() {
					for n := range each {
						if n == each/2 {
							halfway()
						}
						if status := f.call(gateways[i%2], f.key, "gpt-x"); status != 200 {
							t.Errorf("a request failed with status %d", status)
						}
					}
				})
			}
			callers.Wait()
		}
		awaitFailovers := func() {
			testx.WaitFor(t, "both gateways report the failover", func() bool {
				var o api.Overview
				f.do("GET", "/overview", "", &o)
				return len(o.Failovers) == 1 && len(o.Failovers[0].Gateways) == 2
			})
		}

		sendLoad(40, func() { withdrawn.Store(true) })
		awaitFailovers()
		alerts.gets(in, `"model":"gpt-x","fallback":"sim-small","cause":"withdrawn"`)
		in.says(in.printed("status", "--all"), "sim-small", "andon requests list --model gpt-x", "withdrawn", "next trial", "andon models retry gpt-x")
		in.says(in.printed("explain", "org=acme"), "sim-small responds instead (failover")
		in.says(in.printed("stop", "sim-small", "--preview"), "currently fail over to sim-small")
		in.printed("disable", "tool:send_email", "model=gpt-x", "--reason", "it sends spam")
		in.says(in.printed("explain", "org=acme"), "sim-small responds instead (failover", "c-1")

		for _, name := range gateways {
			f.stopGateway(name)
			f.startGateway(name)
		}
		sendLoad(2, func() {})
		awaitFailovers()

		withdrawn.Store(false)
		in.visitor(f.control.control.LocalLink(firstOperator, false)).opens("/models/gpt-x").reads("try the fallback sim-small").presses("Retry model").misses("Retry model")
		in.says(in.printed("models", "retry", "gpt-x"), "No gateway has reported a failover")
		served.Store(0)
		if sendLoad(2, func() {}); served.Load() != 16 {
			t.Errorf("the model served %d of 16 requests after the retry", served.Load())
		}
		alerts.expectOnce(in, `"alert.failover.over"`)
		alerts.expectOnce(in, `"alert.failover"`)
	})
}

func TestPublicIncident_FakeAccounts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		login := newInbox(t)
		in := install(t, func(c *config.Config) { c.Control.Alerts = login.subscribeTo("correction") })
		accounts := make([]string, 24_000)
		for i := range accounts {
			accounts[i] = fmt.Sprint("fake-", i)
		}
		in.callAs("fake-0", 200)

		in.loadUsers("copiers", accounts...)
		in.printed("block", "--list", "copiers", "--reason", "They copy the model.")
		for i := 0; i < len(accounts); i += 233 { // from the first to the last
			in.callAs(accounts[i], 403)
		}
		in.callAs("customer", 200)
		login.expectOnce(in, `"change":"began","kind":"access","scope":{"lists":["copiers"]}`)

		in.printed("callers", "lists", "remove", "copiers", "fake-7", "--reason", "This is a real customer.")
		in.callAs("fake-7", 200)
		login.expectOnce(in, `"change":"changed"`)

		in.printed("lift", "c-1", "--reason", "The accounts are closed.")
		in.callAs("fake-0", 200)
		login.expectOnce(in, `"change":"ended"`)
	})
}
