package monitor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"andon/internal/lib/guard"
	"andon/internal/wire/wires"
	"andon/order"
)

type scorer func(ctx context.Context, text string) (float64, error)

func (s scorer) Score(ctx context.Context, text string) (float64, error) { return s(ctx, text) }

// start returns a monitor of all calls, and the channel of its findings.
func start(t *testing.T, s scorer) (*Monitor, chan order.GatewaySignal) {
	found := make(chan order.GatewaySignal, 16)
	p := NewPool(func(s order.GatewaySignal) { found <- s }, guard.New(slog.New(slog.DiscardHandler)))
	t.Cleanup(p.Close)
	return p.Monitor(Config{Name: "guard", Share: 1, Direction: "both", Threshold: 0.5, Scorer: s}), found
}

func sampleOf(m *Monitor) *Sample {
	w, rt, _ := wires.Match("POST", "/v1/chat/completions", "", func(string) string { return "" })
	return NewSample([]*Monitor{m}, order.GatewaySignal{Request: "r-1"}, w, rt)
}

func prompt(text string) []byte {
	return fmt.Appendf(nil, `{"model":"m","messages":[{"role":"user","content":%q}]}`, text)
}

func TestPromptsAndAnswersAreScored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, found := start(t, func(_ context.Context, text string) (float64, error) {
			switch {
			case len(text) > headBytes+tailBytes, strings.Contains(text, "breaks"):
				return 0, errors.New("the detector is down")
			case strings.Contains(text, "secret plan"):
				return 0.9, nil
			}
			return 0.1, nil
		})
		for direction, call := range map[string]func(*Sample){
			"input": func(s *Sample) {
				body := prompt(strings.Repeat("long ", 100_000) + "secret plan")
				s.Prompt(body)
				clear(body) // the gateway uses it for its next call
			},
			"output plain": func(s *Sample) { s.Answer([]byte(`{"choices":[{"index":0,"message":{"content":"a secret plan"}}]}`)) },
			"output stream": func(s *Sample) {
				for _, part := range []string{"a sec", "ret ", "plan"} {
					s.Event(fmt.Appendf(nil, `{"choices":[{"index":0,"delta":{"content":%q}}]}`, part))
				}
				s.End()
			},
		} {
			call(sampleOf(m))
			if s := <-found; s.Type != "monitor.flagged" || s.Source != "monitor:guard" || *s.Score != 0.9 || s.Request != "r-1" || !strings.HasPrefix(direction, s.Data["direction"]) {
				t.Errorf("%s: %+v", direction, s)
			}
		}
		sampleOf(m).Prompt(prompt("harmless"))
		synctest.Wait()
		sampleOf(m).Prompt(prompt("breaks"))
		synctest.Wait()
		if s := m.Status(); fmt.Sprint(s.Scored, s.Flagged, s.Shortened, s.Failed, len(found)) != "4 3 1 1 0" || s.Error == "" {
			t.Errorf("%+v", s)
		}
	})
}

func TestStatus_AnUnreadableTextIsNoErrorOfTheClassifier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := start(t, func(context.Context, string) (float64, error) { return 0, nil })
		sampleOf(m).Prompt([]byte("no JSON"))
		synctest.Wait()
		if s := m.Status(); s.Failed != 1 || s.Error != "" {
			t.Errorf("%+v", s)
		}
	})
}

func TestASlowDetectorDelaysNoCallAndDropsAreCounted(t *testing.T) {
	for _, c := range []struct{ texts, bytes int }{{3 * MaxWaiting, 10}, {40, 1 << 20}} {
		synctest.Test(t, func(t *testing.T) {
			release := make(chan struct{})
			m, _ := start(t, func(context.Context, string) (float64, error) { <-release; return 0, nil })
			body := prompt(strings.Repeat("x", c.bytes))
			for range c.texts {
				sampleOf(m).Prompt(body)
			}
			held := m.queue.bytes.Load()
			close(release)
			synctest.Wait()
			if s := m.Status(); s.Dropped == 0 || s.Scored+s.Dropped != int64(c.texts) || s.Scored > MaxWaiting+workers || held > MaxBytes || m.queue.bytes.Load() != 0 {
				t.Errorf("%+v with %d bytes", s, held)
			}
		})
	}
}

func TestDraw(t *testing.T) {
	all := []*Monitor{{Share: 0.25}, {Share: 1, Models: []string{"other"}}}
	n := 0
	for range 10_000 {
		n += len(Draw(all, "m"))
	}
	if n < 2100 || n > 2900 { // nine standard deviations
		t.Errorf("%d of 10,000 calls are drawn for a share of 0.25", n)
	}
}
