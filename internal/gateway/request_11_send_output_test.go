package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// awaitOutput returns a model's row in the heartbeat once this many attempts have ended and that many run.
func awaitOutput(t *testing.T, g *Gateway, model string, ended, running int64) order.ModelOutput {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(time.Millisecond) {
		var beat order.Beat
		enforcer{g}.Describe(&beat)
		for _, row := range beat.Output.Models {
			if row.Model == model && row.Ended == ended && row.Running == running {
				return row
			}
		}
		if time.Now().After(deadline) {
			t.Fatalf("the totals are %+v, want %d ended and %d running attempts of %s", beat.Output, ended, running, model)
		}
	}
}

func TestOutputTotals_CountEveryAttempt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const path = "/v1/chat/completions"
		p := newPlane(t)
		provider := startSim(t)
		g := p.start(provider, func(c *Config) { c.Models[0].OnFailing = settings.UseFallback })
		expect := func(what, model string, ended, reported int64, estimated [2]int64) {
			t.Helper()
			row := awaitOutput(t, g, model, ended, 0)
			if row.Tokens-row.Estimated != reported || row.Estimated < estimated[0] || row.Estimated > estimated[1] {
				t.Fatalf("%s: got %+v, want %d reported tokens, and estimates in %v", what, row, reported, estimated)
			}
		}
		unused := awaitOutput(t, g, "sim-large", 0, 0)
		if unused.Upstream != "sim" || !slices.Equal(unused.Names, []string{"sim-large", "sim-large-1"}) {
			t.Errorf("before any request, the row is %+v", unused)
		}

		send(t, g, path, chat("large", "sim: tokens=7"))
		send(t, g, path, chat("sim-large-2025-01-01", "sim: tokens=3", `,"stream":true,"stream_options":{"include_usage":true}`))
		expect("an alias and a snapshot", "sim-large", 2, 10, [2]int64{})

		send(t, g, path, chat("sim-large", "sim: tokens=5 error=500 only=sim-large"))
		expect("the attempt that failed", "sim-large", 3, 10, [2]int64{})
		expect("its fallback", "sim-small", 1, 5, [2]int64{})

		left := openStream(t, g, path, chat("sim-small", "sim: tokens=50 stall=20", `,"stream":true`))
		for range 20 {
			left.next(t)
		}
		awaitOutput(t, g, "sim-small", 1, 1)
		left.resp.Body.Close()
		expect("a client that leaves", "sim-small", 2, 5, [2]int64{15, 45})
		before := awaitOutput(t, g, "sim-small", 2, 0).Estimated

		active(t, provider, 0)
		padding := strings.Repeat(" ", 2*bufferSize) // A stream releases a large body, but must keep its maximum.
		unseen := openStream(t, g, path, chat("sim-small", "sim: stall=0", `,"stream":true,"max_tokens":100`+padding))
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"test"}`)
		unseen.rest(t)
		expect("a stream that is cut before its first token", "sim-small", 3, 5, [2]int64{before + 100, before + 100})

		send(t, g, path, chat("sim-small", "hello"))
		awaitOutput(t, g, "sim-small", 3, 0) // A refusal reaches no upstream.
	})
}

func TestOutputTotals_CountAnAdvisorUnderItsOwnModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			advisor = `,"max_tokens":1000,"tools":[{"type":"advisor_20260301","name":"advisor","model":"dear"}]`
			usage   = `"usage":{"input_tokens":20,"output_tokens":100,"iterations":[{"type":"message","input_tokens":10,"output_tokens":60},` +
				`{"type":"advisor_message","model":%q,"input_tokens":50,"output_tokens":800},{"type":"message","input_tokens":10,"output_tokens":40}]}`
		)
		p, g, _ := startPriced(t, "1000", func(w http.ResponseWriter, r *http.Request) {
			query := r.URL.Query()
			switch {
			case query.Has("wait"):
				sendEvents(w, `{"type":"message_start","message":{"usage":{"input_tokens":10,"output_tokens":1}}}`)
				<-r.Context().Done()
			case query.Has("stream"):
				delta := fmt.Sprintf(`{"type":"message_delta","delta":{"stop_reason":"end_turn"},`+usage+`}`, "dear")
				sendEvents(w, delta, `{"type":"message_stop"}`)
			case query.Has("advisor"):
				fmt.Fprintf(w, "{"+usage+"}", query.Get("advisor"))
			default:
				fmt.Fprint(w, `{"usage":{"input_tokens":20,"output_tokens":100}}`)
			}
		})
		expect := func(what, model string, ended, tokens int64) {
			t.Helper()
			row := awaitOutput(t, g, model, ended, 0)
			if row.Tokens != tokens || row.Estimated != 0 {
				t.Fatalf("%s: got %+v, want %d tokens", what, row, tokens)
			}
		}
		send(t, g, "/v1/messages?advisor=dear", chat("small", "hi", advisor))
		send(t, g, "/v1/messages?advisor=dear-20260101", chat("small", "hi", advisor))
		send(t, g, "/v1/messages?stream", chat("small", "hi", advisor, `,"stream":true`))
		expect("the request's model", "small", 3, 300)
		expect("its advisor", "dear", 3, 2400)

		send(t, g, "/v1/messages?advisor=new", chat("small", "hi", advisor))
		send(t, g, "/v1/messages", chat("small", "hi", advisor))
		expect("the request's model", "small", 5, 500)
		expect("an advisor that is not configured", "", 1, 800)
		expect("an advisor that was not asked", "dear", 3, 2400)

		running := openStream(t, g, "/v1/messages?wait", chat("small", "hi", advisor, `,"stream":true`))
		awaitOutput(t, g, "dear", 3, 1)
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["dear"]},"reason":"test"}`)
		running.rest(t)
		expect("a request that the advisor's stop has ended", "dear", 3, 2400)
		refused := send(t, g, "/v1/messages?advisor=dear", chat("small", "hi", advisor))
		if refused.status != http.StatusServiceUnavailable {
			t.Errorf("a request with a stopped advisor has status %d", refused.status)
		}
	})
}
