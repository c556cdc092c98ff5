package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// backgroundAPI describes the background responses of one API. Each uses 40,000 input and 3,000 output tokens.
type backgroundAPI struct{ path, usage, event string }

var backgroundAPIs = map[string]backgroundAPI{
	"responses":    {"/v1/responses", `{"input_tokens":40000,"output_tokens":3000}`, `{"type":"response.%s","response":%s}`},
	"interactions": {"/v1beta/interactions", `{"total_input_tokens":40000,"total_output_tokens":3000}`, `{"event_type":"interaction.%s","interaction":%s}`},
}

const backgroundRequest = `{"model":"sim-large","input":"Write a market study.","background":true}`

// backgroundProvider runs one response until its status is set.
type backgroundProvider struct {
	backgroundAPI
	status    atomic.Value // "missing" stands for a response that was deleted
	hideUsage atomic.Bool
	deaf      atomic.Bool // it does not answer the gateway's own questions
}

func startBackground(t *testing.T, api backgroundAPI) (*backgroundProvider, *provider) {
	p := &backgroundProvider{backgroundAPI: api}
	p.status.Store("in_progress")
	return p, newProvider(t, p.serve)
}

func (p *backgroundProvider) serve(w http.ResponseWriter, r *http.Request) {
	status, usage := p.status.Load().(string), p.usage
	if status == "in_progress" || p.hideUsage.Load() {
		usage = "null"
	}
	object := fmt.Sprintf(`{"id":"bg1","status":%q,"model":"sim-large","usage":%s}`, status, usage)
	switch {
	case status == "missing":
		w.WriteHeader(http.StatusNotFound)
	case p.deaf.Load() && r.UserAgent() == "andon-gateway":
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Query().Has("stream"):
		sendEvents(w, fmt.Sprintf(p.event, status, object))
	default:
		io.WriteString(w, object)
	}
}

func TestBill_ChargesTheFinalUsageOnce(t *testing.T) {
	t.Parallel()
	for name, api := range backgroundAPIs {
		for _, how := range []string{"fetched", "resumed", "canceled", "never fetched", "other gateway", "streamed"} {
			t.Run(name+" "+how, func(t *testing.T) {
				t.Parallel()
				bubble.Run(t, func(t *testing.T) {
					bg, pr := startBackground(t, api)
					bg.deaf.Store(how == "fetched" || how == "resumed" || how == "canceled")
					b := startBilling(t, pr, "100")
					if how == "streamed" {
						send(t, b.g, api.path+"?stream=true", strings.Replace(backgroundRequest, "{", `{"stream":true,`, 1))
					} else {
						idOf(t, send(t, b.g, api.path, backgroundRequest))
					}
					method, path, through := "GET", api.path+"/bg1", b.g
					bg.status.Store("completed")
					switch how {
					case "resumed":
						path += "?stream=true"
					case "canceled":
						bg.status.Store("cancelled")
						method, path = "POST", path+"/cancel"
					case "other gateway":
						through = b.start(startSim(t), func(c *Config) { pricedAt(pr)(c); c.Name = "other" })
					case "never fetched", "streamed":
						b.checkCharge(40000, 3000)
					}
					for range 3 {
						if a := ask(t, through, method, path, "", ""); a.status != 200 {
							t.Fatalf("%+v", a)
						}
					}
					b.checkCharge(40000, 3000)
					if other := (&billing{g: through}); through != b.g && other.used(b.tokens)+other.used(b.spend) != 0 {
						t.Error("the other gateway has charged the response, too")
					}
				})
			})
		}
	}
}

func TestBill_WithoutFinalUsage(t *testing.T) {
	t.Parallel()
	request := strings.Replace(backgroundRequest, "{", `{"max_output_tokens":9000,`, 1)
	for status, want := range map[string][2]int64{"cancelled": {promptOf(request), 0}, "failed": {0, 0}, "missing": {promptOf(request), 9000}} {
		t.Run(status, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				bg, pr := startBackground(t, backgroundAPIs["responses"])
				bg.hideUsage.Store(true)
				b := startBilling(t, pr, "100")
				id := idOf(t, send(t, b.g, bg.path, request))
				bg.status.Store(status)
				b.await("the bill to close", func() bool { return !b.g.jobs.HasBill(b.g.jobs.Find("sim", id)) })
				b.checkCharge(want[0], want[1])
			})
		})
	}
}

func TestBill_QueuedResponsesShareTheLimitAcrossRestarts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		bg, pr := startBackground(t, backgroundAPIs["responses"])
		p, s, dir := newPlane(t), startSim(t), t.TempDir()
		change := func(c *Config) { pricedAt(pr)(c); c.Data = dir }
		g, stop := p.launch(s, change)
		id := p.apply(1, spendOf("1"))
		idOf(t, send(t, g, bg.path, backgroundRequest))
		if a := send(t, g, bg.path, backgroundRequest); a.status != 429 || !strings.Contains(a.body, "reserved") {
			t.Errorf("a second response was queued: %+v", a)
		}
		stop()
		bg.status.Store("completed")
		for range 2 {
			g, stop = p.launch(s, change)
			ask(t, g, "GET", bg.path+"/bg1", "", "")
			if a := send(t, g, bg.path, `{"model":"sim-large","input":"`+strings.Repeat("long ", 50_000)+`"}`); a.status != 429 {
				t.Errorf("a prompt of 63 cents was served: %d", a.status)
			}
			b := &billing{g: g}
			p.await("the final charge", func() bool { return b.used(id) == 550_000 })
			stop()
		}
	})
}

func TestBill_SessionCap(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for limit, served := range map[string]bool{"0.5": false, "0.6": true} { // The response costs 55 cents.
			bg, pr := startBackground(t, backgroundAPIs["responses"])
			p := newPlane(t)
			g := p.start(startSim(t), pricedAt(pr))
			g.jobs.Pace = time.Hour
			p.apply(1, `{"kind":"capability","params":{"clamp":{"session_spend":`+limit+`}},"scope":{"all":true},"reason":"t"}`)
			idOf(t, send(t, g, bg.path, backgroundRequest))
			const next = `{"model":"sim-large","input":"More.","previous_response_id":"bg1"}`
			if a := send(t, g, bg.path, next); a.status == 200 {
				t.Errorf("the session went on while its response could cost more than $%s", limit)
			}
			bg.status.Store("completed")
			for range 2 {
				ask(t, g, "GET", bg.path+"/bg1", "", "")
			}
			if a := send(t, g, bg.path, next); (a.status == 200) != served {
				t.Errorf("under a cap of $%s: %+v", limit, a)
			}
		}
	})
}
