package stage

import (
	"context"
	"log/slog"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/monitor"
	"andon/internal/lib/guard"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/order"
)

// wordScorer scores a text by the words in it.
type wordScorer struct{}

func (wordScorer) Score(_ context.Context, text string) (float64, error) {
	switch {
	case strings.Contains(text, "quartz"):
		return 0.5, nil
	case strings.Contains(text, "garbled"):
		return math.NaN(), nil
	case strings.Contains(text, "timeout"):
		return 1, context.DeadlineExceeded
	}
	return 0.49, nil
}

// callRig is a chat request in one stage, with detectors that look for the word "quartz".
type callRig struct {
	*Call
	counter   Counter
	detectors map[string]Detector
	signals   chan order.GatewaySignal
}

func newCallRig(t *testing.T, route wire.Route) *callRig {
	rule, err := filter.Compile("c-1", &correction.Filter{Direction: "both", Detector: "patterns", Patterns: []string{"quartz"}, Action: "block"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	patterns, err := filter.New([]filter.Rule{rule})
	if err != nil {
		t.Fatal(err)
	}
	pool := monitor.NewPool(nil, guard.New(slog.New(slog.DiscardHandler)))
	t.Cleanup(pool.Close)
	classifier := pool.Monitor(monitor.Config{Name: "harm", Direction: "both", Threshold: 0.5, Scorer: wordScorer{}})
	r := &callRig{signals: make(chan order.GatewaySignal, 8), detectors: map[string]Detector{
		"filter":        {Filter: "c-1", Action: "block", Direction: "both", Patterns: patterns},
		"input-filter":  {Filter: "c-2", Action: "block", Direction: monitor.Input, Patterns: patterns},
		"output-filter": {Filter: "c-3", Action: "block", Direction: monitor.Output, Patterns: patterns},
		"classifier":    {Name: "harm", Direction: "both", Classifier: classifier},
		"missing":       {Name: "missing", Direction: "both"},
	}}
	route.API = openai.Chat
	r.Call = NewCall(openai.Wire, route, order.GatewaySignal{}, func(s order.GatewaySignal) { r.signals <- s })
	return r
}

// play runs steps such as "send:filter prompt:hello served", and waits for the classifier.
func (r *callRig) play(t *testing.T, story string) {
	outcomes := map[string]Outcome{"served": Served, "failed": Failed, "cut": Cut, "refused": Refused, "left": Left}
	for step := range strings.FieldsSeq(story) {
		verb, argument, _ := strings.Cut(step, ":")
		switch verb {
		case "join":
			r.Join(&r.counter)
		case "skip":
			r.Skip(&r.counter)
		case "fail":
			r.Fail()
		case "again":
			r.Again()
		case "send":
			var detectors []Detector
			for name := range strings.FieldsFuncSeq(argument, func(c rune) bool { return c == ',' }) {
				detectors = append(detectors, r.detectors[name])
			}
			r.Send(&r.counter, detectors)
		case "prompt":
			r.Prompt([]byte(`{"messages":[{"role":"user","content":"` + argument + `"}]}`))
		case "answer":
			r.Answer([]byte(`{"choices":[{"message":{"content":"` + argument + `"}}]}`))
		case "event", "comment":
			data := `{"choices":[{"delta":{"content":"` + argument + `"}}]}`
			r.Event([]byte("data: "+data+"\n\n"), []byte(data), verb == "event")
		case "responded":
			r.Responded()
		case "unreadable":
			r.Unreadable(argument)
		default:
			outcome, known := outcomes[verb]
			if !known {
				t.Fatalf("unknown step %s", step)
			}
			r.End(outcome, 0)
		}
	}
	synctest.Wait()
}

func TestCall_IsCountedOnce(t *testing.T) {
	type counts = order.StageCounts
	plain, stream, session := wire.Route{}, wire.Route{SSE: true}, wire.Route{Upgrade: true}
	clean := counts{Served: 1, Checked: 1}
	flagged := counts{Served: 1, Checked: 1, Finds: 1}
	unread := counts{Served: 1, Unchecked: 1}
	for _, tc := range []struct {
		name  string
		route wire.Route
		story string
		want  counts
	}{
		{"served", plain, "join send served", counts{Served: 1}},
		{"never sent", plain, "join served", counts{Refused: 1}},
		{"refused after it was sent", plain, "send refused", counts{Cut: 1}},
		{"moved out of the stage", plain, "send again served", counts{Cut: 1}},
		{"served by a fallback", plain, "send fail again served", counts{Errors: 1}},
		{"failed, and then failed elsewhere", plain, "send fail again fail served", counts{Errors: 1}},
		{"failed only elsewhere", plain, "join fail served", counts{Refused: 1}},
		{"kept from a failing provider", plain, "skip served", counts{Errors: 1}},
		{"sent after all", plain, "skip send served", counts{Served: 1}},
		{"abandoned", plain, "send:filter prompt:hello left", counts{}},
		{"abandoned after a match", plain, "send:filter prompt:quartz left", counts{Checked: 1, Finds: 1}},
		{"clean", plain, "send:filter prompt:hello answer:hello served", clean},
		{"two matches", plain, "send:filter,classifier prompt:quartz answer:quartz served", flagged},
		{"a match in the other direction", plain, "send:input-filter prompt:hello answer:quartz served", clean},
		{"a second filter", plain, "send:input-filter,output-filter prompt:hello answer:quartz served", flagged},
		{"a match in a fallback's response", plain, "send:filter again answer:quartz served", counts{Cut: 1, Checked: 1}},
		{"a request is checked once", plain, "send:filter prompt:hello again send:filter prompt:quartz answer:hello served", clean},
		{"each event of a session is checked", session, "send:filter prompt:hello prompt:quartz served", flagged},
		{"a session without a response", session, "send:filter served", clean},
		{"a response that was not seen", plain, "send:filter served", unread},
		{"an error has no response", plain, "send:filter failed", counts{Errors: 1, Checked: 1}},
		{"audio", plain, "send:filter unreadable:input answer:hello served", unread},
		{"audio and a match", plain, "send:filter unreadable:input answer:quartz served", flagged},
		{"a missing detector", plain, "send:classifier,missing prompt:hello answer:hello served", unread},
		{"a match across events", stream, "send:filter event:qua event:rtz served", flagged},
		{"no match across attempts", stream, "send:filter event:qua again send:filter event:rtz served", clean},
		{"a score below the threshold", plain, "send:classifier answer:hello served", clean},
		{"a score at the threshold", plain, "send:classifier answer:quartz served", flagged},
		{"a score that is no number", plain, "send:classifier answer:garbled served", flagged},
		{"a scored request", plain, "send:classifier prompt:quartz answer:hello served", flagged},
		{"a classifier that fails", plain, "send:classifier answer:timeout served", unread},
		{"a scored stream", stream, "send:classifier event:quartz served", flagged},
		{"an event without data", stream, "send:classifier comment:quartz served", clean},
		{"a session that goes on", session, "send:classifier,input-filter event:quartz responded", counts{Finds: 1}},
		{"a session with a filter goes on", session, "send:filter event:hello responded", counts{}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newCallRig(t, tc.route)
				r.play(t, tc.story)
				got := r.counter.Counts()
				if (len(got.Latency) > 0) != (got.Served > 0) {
					t.Errorf("%d served requests have the latencies %v", got.Served, got.Latency)
				}
				got.Latency = nil
				if !reflect.DeepEqual(got, tc.want) {
					t.Errorf("got  %+v\nwant %+v", got, tc.want)
				}
			})
		})
	}
}

func TestCall_SignalsTheFirstMatchOfEachDetector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCallRig(t, wire.Route{})
		r.play(t, "send:filter,classifier again send:filter,classifier prompt:quartz answer:quartz served")
		var got []string
		for len(r.signals) > 0 {
			s := <-r.signals
			got = append(got, s.Type+" from "+s.Source)
		}
		slices.Sort(got)
		want := []string{"filter.matched from filter:c-1", "monitor.flagged from " + monitor.Source("harm")}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
