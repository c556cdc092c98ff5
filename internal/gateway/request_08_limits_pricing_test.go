package gateway

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const largeSpendLimit = `{"kind":"rate","params":{"metric":"spend","amount":"1000","window":"1d"},"scope":{"all":true},"reason":"t"}`

// spendCaps are the two kinds of correction that need prices.
var spendCaps = []string{`{"kind":"capability","params":{"clamp":{"session_spend":100}},"scope":{"all":true},"reason":"t"}`, largeSpendLimit}

// usePricedModels adds a model with every rate, one with a plain price, and second models.
func usePricedModels(c *Config) {
	for name, price := range map[string]settings.Price{
		"full": {TokenRates: settings.TokenRates{InputPerM: "2", OutputPerM: "12", CachedPerM: "0.2", CacheWritePerM: "2.5", CacheWrite1hPerM: "5", AudioInputPerM: "32",
			AudioOutputPerM: "64", ImageOutputPerM: "120"}, PerSearch: "0.01", PerImage: "0.1",
			Tiers:       []settings.PriceTier{{Name: "priority", InputPerM: "4", OutputPerM: "24"}, {Name: "flex", InputPerM: "1", OutputPerM: "6"}},
			Multipliers: map[string]settings.Amount{"fast": "6", "us": "1.1"}},
		"long": {TokenRates: settings.TokenRates{InputPerM: "2", OutputPerM: "12"}, Tiers: []settings.PriceTier{{AboveTokens: 200_000, InputPerM: "4", OutputPerM: "18"},
			{Name: "batch", InputPerM: "1", OutputPerM: "6"}}},
		"small":    {TokenRates: settings.TokenRates{InputPerM: "1", OutputPerM: "5"}},
		"dear":     {TokenRates: settings.TokenRates{InputPerM: "10", OutputPerM: "50"}},
		"free":     {TokenRates: settings.TokenRates{InputPerM: "0", OutputPerM: "0"}},
		"sonar":    {TokenRates: settings.TokenRates{InputPerM: "2", OutputPerM: "12"}, PerSearch: "0.012"},
		"painter":  {PerRequest: "0.2"},
		"unpriced": {},
	} {
		c.Models = append(c.Models, settings.Model{Name: name, Upstream: "sim", Price: price})
	}
}

// sumSpend returns the millionths of a dollar that a limit has counted.
func sumSpend(g *Gateway, id string) (spent int64) {
	for _, u := range g.limits.Used(g.limits.Now(g.clock.Mono()), func(rule string) bool { return rule == id }, 1) {
		spent += u.Used
	}
	return spent
}

func TestPrices_LimitAndHistoryChargeWhatTheProviderBills(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			completions = "/v1/chat/completions"
			messages    = "/v1/messages"
			gemini      = `{"contents":[{"parts":[{"text":"hi"}]}]`
			tokens      = `"usage":{"prompt_tokens":150000,"completion_tokens":25000}`
			maxTokens   = `,"max_tokens":9`
		)
		advised := func(advisor string) string {
			return `{"usage":{"input_tokens":2000,"output_tokens":100,"iterations":[{"type":"message","input_tokens":2000,"output_tokens":100},` +
				`{"type":"advisor_message","model":"` + advisor + `","input_tokens":160000,"output_tokens":8000}]}}`
		}
		cases := map[string]struct {
			path, request, response string
			dollars                 float64
		}{
			"advisor":         {messages, chat("small", "hi", maxTokens, `,"tools":[{"type":"advisor_20260301","name":"advisor","model":"dear"}]`), advised("dear"), 2.0025},
			"unknown-advisor": {messages, chat("small", "hi", maxTokens), advised("new"), 3.0025},
			"router":          {completions, chat("small", "hi", `,"models":["dear"]`), `{"model":"dear",` + tokens + `}`, 2.75},
			"images":          {"/v1/images/generations", `{"model":"painter","prompt":"a lighthouse","n":10}`, `{"data":[]}`, 2},
			"image-route-tokens": {"/v1/images/generations", `{"model":"full","prompt":"a lighthouse"}`,
				`{"usage":{"input_tokens":1000,"output_tokens":4000}}`, 0.482},
			"cache-hit": {completions, chat("full", "hi"), `{"usage":{"prompt_tokens":600000,"completion_tokens":10,"prompt_cache_hit_tokens":599000}}`, 0.12192},
			"hour": {messages, chat("full", "hi", maxTokens),
				`{"usage":{"input_tokens":10,"output_tokens":10,"cache_creation_input_tokens":300000,"cache_creation":{"ephemeral_1h_input_tokens":300000}}}`, 1.50014},
			"12-hours": {"/v1/responses", `{"model":"full","input":"hi"}`, `{"usage":{"input_tokens":300000,"input_tokens_details":` +
				`{"cache_write_tokens":300000,"cache_write_tokens_details":{"ttl_30m_tokens":100000,"ttl_12h_tokens":200000}}}}`, 1.25},
			"12-hours-unreported": {completions, chat("full", "hi", `,"prompt_cache_options":{"mode":"explicit","ttl":"12h"}`),
				`{"usage":{"prompt_tokens":300000,"prompt_tokens_details":{"cache_write_tokens":300000}}}`, 1.5},
			"long":             {"/v1beta/models/long:generateContent", gemini + `}`, `{"usageMetadata":{"promptTokenCount":300000,"candidatesTokenCount":1000}}`, 1.218},
			"priority":         {completions, chat("full", "hi"), `{` + tokens + `,"service_tier":"priority"}`, 1.2},
			"priority-stream":  {completions, chat("full", "hi", `,"stream":true`), `data: {"choices":[],` + tokens + `,"service_tier":"priority"}` + "\n\ndata: [DONE]\n\n", 1.2},
			"priority-denied":  {completions, chat("full", "hi", `,"service_tier":"priority"`), `{"service_tier":"default",` + tokens + `}`, 0.6},
			"priority-unnamed": {completions, chat("full", "hi", `,"service_tier":"priority"`), `{` + tokens + `}`, 1.2},
			"priority-unasked": {completions, chat("small", "hi"), `{` + tokens + `,"service_tier":"priority"}`, 0.6875},
			"flex-unconfirmed": {completions, chat("full", "hi", `,"service_tier":"flex"`), `{` + tokens + `}`, 0.6},
			"flex-header": {"/v1beta/models/full:generateContent", gemini + `,"serviceTier":"flex"}`,
				`{"usageMetadata":{"promptTokenCount":150000,"candidatesTokenCount":25000}}`, 0.3},
			"fast-us": {messages, chat("full", "hi", maxTokens, `,"speed":"fast"`),
				`{"usage":{"input_tokens":100000,"speed":"fast","inference_geo":"us","server_tool_use":{"web_search_requests":3}}}`, 1.35},
			"image-tokens": {"/v1beta/models/full:generateContent", gemini + `}`,
				`{"usageMetadata":{"promptTokenCount":300,"candidatesTokenCount":10000,"candidatesTokensDetails":[{"modality":"IMAGE","tokenCount":10000}]}}`, 1.2006},
			"audio": {completions, chat("full", "hi"), `{"usage":{"prompt_tokens":20000,"completion_tokens":10000,` +
				`"prompt_tokens_details":{"audio_tokens":20000},"completion_tokens_details":{"audio_tokens":10000}}}`, 1.28},
			"unasked-search": {completions, chat("sonar", "hi"), `{` + tokens + `}`, 0.612},
			"chat-search":    {completions, chat("full", "hi", `,"web_search_options":{}`), `{` + tokens + `}`, 0.61},
			"search-route":   {"/v1/alpha/search", `{"model":"full","commands":{"search_query":[{"q":"acme"}]}}`, `{"output":"found"}`, 0.01},
			"codex-search": {"/v1/responses", `{"model":"small","input":"hi","tools":[{"type":"web_search","external_web_access":false}]}`,
				`{"output":[{"type":"web_search_call"}],"usage":{"input_tokens":1000}}`, 0.036},
		}
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			name := r.URL.Query().Get("case")
			if strings.HasPrefix(cases[name].response, "data:") {
				w.Header().Set("Content-Type", "text/event-stream")
			}
			if name == "flex-header" {
				w.Header().Set("X-Gemini-Service-Tier", "flex")
			}
			io.WriteString(w, cases[name].response)
		})
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			usePricedModels(c)
		})
		id := p.apply(1, largeSpendLimit)
		sent := 0
		for name, tc := range cases {
			before := sumSpend(g, id)
			if a := send(t, g, tc.path+"?case="+name, tc.request); a.status != http.StatusOK {
				t.Fatalf("%s: %+v", name, a)
			}
			sent++
			var recorded []order.RecordedRequest
			p.await("the record of "+name, func() bool {
				recorded = g.recorder.Requests(&order.RequestsAsk{Limit: 100}).Requests
				return len(recorded) == sent
			})
			if spent := float64(sumSpend(g, id)-before) / 1e6; math.Abs(spent-tc.dollars) > 2e-6 {
				t.Errorf("%s: the limit has counted $%v, want $%v", name, spent, tc.dollars)
			}
			if cost := recorded[0].Cost; cost == nil {
				t.Errorf("%s: the history has no cost", name)
			} else if math.Abs(*cost-tc.dollars) > 2e-6 {
				t.Errorf("%s: the history has $%v, want $%v", name, *cost, tc.dollars)
			}
		}
		var assumed []string
		for _, family := range must(g.metrics.registry.Gather()) {
			for _, series := range family.GetMetric() {
				if family.GetName() == "andon_assumed_prices_total" {
					labels := series.GetLabel()
					assumed = append(assumed, fmt.Sprint(labels[0].GetValue(), " ", labels[1].GetValue(), " ", series.GetCounter().GetValue()))
				}
			}
		}
		if want := []string{"small per_search 1", "small price 1", "small tiers 1"}; !slices.Equal(assumed, want) {
			t.Errorf("the assumed prices are %q, want %q", assumed, want)
		}
	})
}

func TestPrices_RefusalHasTheFormThatEachAgentShows(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), usePricedModels)
		p.apply(1, largeSpendLimit)
		const responses, request = "/v1/responses", `{"model":"unpriced","input":"hi"}`
		a := send(t, g, responses, request, "User-Agent", "codex_exec/0.177.4")
		if !strings.Contains(a.body, `"type":"usage_limit_reached"`) || strings.Contains(a.body, "resets_at") ||
			!strings.Contains(a.header.Get("X-Codex-Promo-Message"), "gateway.prices_file") {
			t.Errorf("Codex gets %+v", a)
		}
		a = send(t, g, responses, request)
		if a.status != http.StatusTooManyRequests || strings.Contains(a.body, "usage_limit_reached") {
			t.Errorf("another client gets %+v", a)
		}
		a = send(t, g, "/v1beta/models/unpriced:generateContent", `{"contents":[{"parts":[{"text":"hi"}]}]}`, "User-Agent", "GeminiCLI/0.72.0")
		if a.status != http.StatusBadRequest || !strings.Contains(a.body, "andon_no_price") {
			t.Errorf("Gemini CLI gets %+v", a)
		}
	})
}

func TestPrices_CapsRefuseOptionsWithoutAPrice(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			completions = "/v1/chat/completions"
			messages    = "/v1/messages"
			search      = `,"max_tokens":9,"tools":[{"name":"f"},{"type":"web_search_20250305","name":"web_search"}]`
			advisor     = `,"max_tokens":9,"tools":[{"type":"advisor_20260301","name":"advisor","model":"unpriced"}]`
			hourly      = `,"max_tokens":9,"system":[{"type":"text","text":"s","cache_control":{"type":"ephemeral","ttl":"1h"}}]`
		)
		cases := []struct{ path, request, refusedFor string }{
			{completions, chat("small", "hi", `,"service_tier":"priority"`), "the service tier priority"},
			{completions, chat("full", "hi", `,"service_tier":"ultrafast"`), "the service tier ultrafast"},
			{completions, chat("small", "hi", `,"modalities":["audio"]`), "audio_output_per_m"},
			{messages, chat("small", "hi", `,"max_tokens":9,"speed":"fast","inference_geo":"us"`), "the service tier fast and the region us"},
			{messages, chat("small", "hi", search), "per_search"},
			{messages, chat("small", "hi", advisor), "the second model unpriced"},
			{messages, chat("free", "hi", advisor), "the second model unpriced"},
			{messages, chat("full", "hi", search, `,"speed":"fast"`), ""},
			{messages, chat("free", "hi", search), ""},
			{messages, chat("small", "hi", hourly), ""},
			{completions, chat("small", "hi", `,"service_tier":"flex"`), ""},
			{completions, chat("small", "hi", `,"service_tier":"auto"`), ""},
		}
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"usage":{"input_tokens":1}}`) })
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			usePricedModels(c)
			pass(c)
		})
		for _, tc := range cases {
			if a := send(t, g, tc.path, tc.request); a.status != http.StatusOK {
				t.Errorf("without a limit, %s: %+v", tc.request, a)
			}
		}
		p.await("the records", func() bool { return len(g.recorder.Requests(&order.RequestsAsk{Limit: 100}).Requests) == len(cases) })
		const withOptions = 5 // The history does not say which second models a request has named.
		if preview := must(g.newPreviewer().Preview([]byte(largeSpendLimit))); preview.Refused < withOptions {
			t.Errorf("the preview has %d refused requests, want at least %d", preview.Refused, withOptions)
		}

		for _, correction := range spendCaps {
			id := p.apply(1, correction)
			for _, tc := range cases {
				a := send(t, g, tc.path, tc.request)
				isRefused := strings.Contains(a.body, "andon_no_price") && strings.Contains(a.body, tc.refusedFor)
				if tc.refusedFor == "" && a.status != http.StatusOK || tc.refusedFor != "" && !isRefused {
					t.Errorf("%s under %s: %+v", tc.request, correction, a)
				}
			}
			p.lift(1, id)
		}

		p.apply(1, largeSpendLimit)
		p.apply(1, `{"kind":"capability","params":{"disable":["web_search"]},"scope":{"all":true},"reason":"t"}`)
		if a := send(t, g, messages, chat("small", "hi", search)); a.status != http.StatusOK {
			t.Errorf("a search that the gateway removes needs a price: %+v", a)
		}
		batch := `{"requests":[{"custom_id":"a","params":` + chat("small", "hi", `,"max_tokens":9,"inference_geo":"us"`) + `}]}`
		if a := send(t, g, "/v1/messages/batches", batch); !strings.Contains(a.body, "the region us") {
			t.Errorf("a batch with an unpriced option: %+v", a)
		}
	})
}

func TestPrices_ReservationsUseTheRatesOfTheRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), usePricedModels)
		p.apply(1, spendLimit) // It has room for 4,096 output tokens at $12 per million, but not at $50 or more.
		for members, isRefused := range map[string]bool{
			``:                   false,
			`,"speed":"fast"`:    true,
			`,"models":["dear"]`: true,
		} {
			a := send(t, g, "/v1/messages", chat("full", "hi", `,"max_tokens":4096`, members))
			if strings.Contains(a.body, "more than the whole") != isRefused {
				t.Errorf("%q: %+v", members, a)
			}
		}
	})
}

func TestPrices_RealtimeAudioNeedsAPrice(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			c.Models[1].Price = settings.Price{InputPerM: "4", OutputPerM: "16"}
		})
		for _, correction := range spendCaps {
			id := p.apply(1, correction)
			session := openRealtime(t, g, "?model=sim-small", nil)
			session.send(`{"type":"response.create","response":{"output_modalities":["text"]}}`)
			session.want("response.done")
			session.send(`{"type":"response.create","response":{"output_modalities":["audio"]}}`)
			if refusal := session.want("error"); !strings.Contains(refusal, "audio_output_per_m") {
				t.Errorf("the refusal does not name the missing rate: %s", refusal)
			}
			p.lift(1, id)
		}
	})
}

func TestPrices_RefusalSaysWhetherTheModelHasAnyPrice(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), usePricedModels)
		p.apply(1, largeSpendLimit)
		if a := send(t, g, chatPath, chat("unpriced", "hi")); !strings.Contains(a.body, "no price for the model") {
			t.Errorf("a model without a price gets %s", a.body)
		}
		if a := send(t, g, "/v1/audio/speech", `{"model":"long","input":"hi"}`); !strings.Contains(a.body, "no price for this kind of request") {
			t.Errorf("a model with a price for tokens gets %s", a.body)
		}
	})
}
