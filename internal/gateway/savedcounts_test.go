package gateway

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/domain/counts"
	"andon/internal/lib/bus"
)

// unansweredBus is a bus without a control plane.
type unansweredBus struct{ Bus }

func (unansweredBus) Request(context.Context, string, []byte) ([]byte, error) {
	return nil, bus.ErrNoResponders
}

func TestSavedCounts_OutliveTheirGateway(t *testing.T) {
	t.Parallel()
	p, s := newPlane(t), startSim(t)
	book := counts.NewBook()
	p.serve(counts.Subject, func(m bus.Msg) []byte {
		time.Sleep(50 * time.Millisecond) // A gateway that did not wait for the reply would serve before it.
		return must(json.Marshal(book.Apply(must(counts.DecodeRequest(m.Data)), time.Now(), nil)))
	})
	// countServed runs a gateway for some requests.
	countServed := func(name, disk string, requests int, change func(*Config)) (served int) {
		g, stop := p.launch(s, func(c *Config) {
			c.Name, c.Data = name, disk
			change(c)
		})
		defer stop()
		if p.revision() == 1 {
			p.apply(1, rateBy("requests", 10, "1h"))
		}
		for range requests {
			if send(t, g, "/v1/chat/completions", chat("sim-large", "hello")).status == http.StatusOK {
				served++
			}
		}
		return served
	}
	online := func(*Config) { p.setSilent(false) }
	offline := func(c *Config) {
		p.setSilent(true)
		c.Bus = unansweredBus{c.Bus}
	}
	disk := t.TempDir()
	for _, step := range []struct {
		what, name, disk string
		requests, want   int
		change           func(*Config)
	}{
		{"the first gateway", "gw-1", disk, 3, 3, online},
		{"another gateway", "gw-2", t.TempDir(), 3, 3, online},
		{"the same name with an empty disk", "gw-2", t.TempDir(), 2, 2, online},
		{"the first gateway with its disk", "gw-1", disk, 4, 2, online},
		{"the first gateway without a control plane", "gw-1", disk, 2, 0, offline},
		{"a new gateway", "gw-3", t.TempDir(), 2, 0, online},
	} {
		if served := countServed(step.name, step.disk, step.requests, step.change); served != step.want {
			t.Errorf("%s has served %d requests, want %d", step.what, served, step.want)
		}
	}
}
