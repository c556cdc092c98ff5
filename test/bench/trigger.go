package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"andon/api"
)

// firingsEach is how many rounds one trigger serves: it may have ten containments in force.
const firingsEach = 10

// triggerRow has one key after the other hit a filter on two gateways, which reaches a trigger that blocks it.
func triggerRow(b *bench) (*result, error) {
	rounds := pick(b, 10, 3, 3)
	p, clients, err := withTriggers(b, (rounds+firingsEach-1)/firingsEach)
	if err != nil {
		return nil, err
	}
	var took [5][]time.Duration
	err = b.profiled("trigger", func() error {
		for round := range rounds {
			steps, err := fireOnce(p, clients, round/firingsEach)
			if err != nil {
				return err
			}
			for i, d := range steps {
				took[i] = append(took[i], d)
			}
			b.tick()
		}
		return nil
	}, p.child)
	if err != nil {
		return nil, err
	}
	r := &result{detail: fmt.Sprintf("An API key matches a filter on two gateways, and a trigger blocks it. At the median, the deciding signal waits %s at its gateway.", span(median(took[0])))}
	r.add(figure{what: triggerDelay, unit: nanoseconds, of: beside(worst(took[4]), "`block`", b.blockTime),
		most: float64(100 * time.Millisecond), peer: "`block`", bound: 8})
	return r, nil
}

// withTriggers starts a control plane and two gateways, with n filters and a trigger for each.
func withTriggers(b *bench, n int) (p *realPlane, clients []*client, err error) {
	provider, err := b.provider("provider")
	if err != nil {
		return nil, nil, err
	}
	if p, err = b.control(0); err != nil {
		return nil, nil, err
	}
	gateways, err := b.fleet(p, 2, provider.addr)
	if err != nil {
		return nil, nil, err
	}
	for _, g := range gateways {
		c, err := dial(g.addr)
		if err != nil {
			return nil, nil, err
		}
		b.onEnd(c.close)
		clients = append(clients, c)
	}
	var triggers []string
	for i := range n {
		id, _, err := p.correct(fmt.Sprintf(`{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["marker %d."],"action":"block"}},
			"scope":{"models":["sim-large"]},"reason":"benchmark"}`, i))
		if err != nil {
			return nil, nil, err
		}
		triggers = append(triggers, fmt.Sprintf(`{"name":"t-%d","signal":"filter.matched","where":{"source":"filter:%s"},"count":2,"window":"1m","per":"key",
			"playbook":"block","stop_gap":true,"owner":"ops"}`, i, id))
	}
	return p, clients, p.ask(request("/api/v1/plan", p.hello.Token, `{"replaces":0,"reason":"benchmark","plan":{"andon":1,"org":"acme","review_by":"2199-01-01","owner":"ops",
		"models":[{"name":"sim-large","surfaces":["api"],"owner":"ops"}],"surfaces":[{"name":"api","route":"gateway","gateways":["gw-1","gw-2"],"owner":"ops"}],
		"teams":[{"name":"ops","members":["bench"]}],"triggers":[`+strings.Join(triggers, ",")+`],"playbooks":[{"name":"block","owner":"ops","vars":[{"name":"key"}],
		"stop_gap":{"for":"1h","corrections":[{"kind":"access","params":{"mode":"block"},"scope":{"keys":["__key__:value"]},"reason":"benchmark"}]}}]}}`), new(struct{}))
}

// fireOnce reaches trigger n with a new key, and returns the times of the four steps and of the whole.
func fireOnce(p *realPlane, clients []*client, n int) ([]time.Duration, error) {
	var key struct {
		ID     string `json:"id"`
		Secret string `json:"secret"`
	}
	if err := p.ask(request("/api/v1/keys", p.hello.Token, `{"org":"acme"}`), &key); err != nil {
		return nil, err
	}
	// until repeats a call at each gateway until it gets this status.
	until := func(text string, want int) error {
		req := request(chatPath, key.Secret, fmt.Sprintf(`{"model":"sim-large","messages":[{"role":"user","content":%q}]}`, text))
		for _, c := range clients {
			for end := time.Now().Add(patience); ; time.Sleep(4 * pollPause) {
				status, err := c.status(req)
				if err != nil || time.Now().After(end) {
					return errors.Join(fmt.Errorf("a call with %q is answered %d, not %d", text, status, want), err)
				}
				if status == want {
					break
				}
			}
		}
		return nil
	}
	if err := until("Hello", 200); err != nil {
		return nil, err
	}
	began := time.Now()
	if err := errors.Join(until(fmt.Sprintf("marker %d.", n), 403), until("Hello", 403)); err != nil {
		return nil, err
	}
	whole := time.Since(began)
	req := fmt.Appendf(nil, "GET /api/v1/triggers/t-%d HTTP/1.1\r\nHost: control\r\nAuthorization: Bearer %s\r\n\r\n", n, p.hello.Token)
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		var v api.Trigger
		if err := p.ask(req, &v); err != nil {
			return nil, err
		}
		if len(v.Latest) > 0 && v.Latest[0].Subject == "key "+key.ID && !v.Latest[0].Times.InForce.IsZero() {
			t := v.Latest[0].Times
			return []time.Duration{t.Sent.Sub(t.Seen), t.Counted.Sub(t.Sent), t.Fired.Sub(t.Counted), t.InForce.Sub(t.Fired), whole}, nil
		}
	}
	return nil, errors.New("the firing has no time at which it was enforced")
}
