package gateway

import (
	"slices"
	"testing"
	"time"

	"andon/internal/gateway/settings"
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
	unseen := openStream(t, g, path, chat("sim-small", "sim: stall=0", `,"stream":true,"max_tokens":100`))
	p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"test"}`)
	unseen.rest(t)
	expect("a stream that is cut before its first token", "sim-small", 3, 5, [2]int64{before + 100, before + 100})

	send(t, g, path, chat("sim-small", "hello"))
	awaitOutput(t, g, "sim-small", 3, 0) // A refusal reaches no upstream.
}
