package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/order"
)

// agentCorrections apply to the agent's API key for the whole run.
var agentCorrections = []string{
	`"kind":"rate","params":{"metric":"spend","amount":"100000","window":"1h","per":"key"}`,
	`"kind":"capability","params":{"clamp":{"session_steps":1000,"session_spend":1000}}`,
	`"kind":"capability","params":{"instruct":{"add":"Say when you are unsure."}}`,
	`"kind":"capability","params":{"filter":{"direction":"output","detector":"secrets","action":"redact"}}`,
	`"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["drop table"],"in":["tool-calls"],"action":"hold","hold_for":"1m"}}`,
}

// makeText returns random words, which are the same for the same seed.
func makeText(seed, words int) string {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	var text strings.Builder
	for range words {
		for range 3 + random.IntN(6) {
			text.WriteByte(byte('a' + random.IntN(26)))
		}
		text.WriteByte(' ')
	}
	return text.String()
}

// agentTurn makes a call whose response has a secret, which must be redacted. A session has 20 turns, and the
// system prompt changes after 1,000.
func (f *fleet) agentTurn(ctx context.Context, round int) error {
	secret := "AKIA" + strings.ToUpper(strings.ReplaceAll(makeText(round, 6), " ", ""))[:16]
	c := f.inTurn(round, fmt.Sprintf("%s\nsim: text=\"The key is %s.\"", makeText(round, 200), secret))
	c.key, c.system, c.session, c.stream = f.agent, makeText(-round/1000, 200), fmt.Sprint("session-", round/20), round%5 == 0
	status, body, err := f.answer(ctx, c)
	switch {
	case err != nil:
		return err
	case strings.Contains(body, secret):
		return fmt.Errorf("%w: %s does not redact a secret", errGotThrough, c.gateway.name)
	case status != http.StatusOK:
		return fmt.Errorf("%s answers %d: %.200s", c.gateway.name, status, body)
	}
	return nil
}

// holdToolCall has the model make a dangerous tool call, and allows or rejects it while the caller waits.
func (f *fleet) holdToolCall(ctx context.Context, round int) error {
	c := f.inTurn(round, fmt.Sprintf(`sim: tool=run args="{\"sql\":\"drop table t%d\"}"`, round))
	c.key = f.agent
	c.tool = "run"
	if round%3 == 0 {
		return f.decideHeld(ctx, c, "reject", http.StatusForbidden)
	}
	return f.decideHeld(ctx, c, "release", http.StatusOK)
}

// decideHeld makes a call that has to be held, and decides on it. The call then has to get a wanted status.
func (f *fleet) decideHeld(ctx context.Context, c call, decision string, want ...int) error {
	answered := make(chan error, 1)
	go func() { answered <- f.expect(ctx, c, want...) }()
	var holds []order.Hold
	err := until(ctx, func() (bool, error) {
		if len(answered) > 0 {
			return false, errors.New("the call has ended without being held")
		}
		list, err := client.Call[api.HoldList](ctx, f.api, http.MethodGet, "/holds", nil)
		holds = slices.DeleteFunc(list.Holds, func(h order.Hold) bool { return (h.Org == codingOrg) != (c.key == f.coder) })
		return len(holds) > 0, err
	})
	for _, h := range holds {
		err = errors.Join(err, f.api.Do(ctx, http.MethodPost, "/holds/"+h.ID+"/"+decision, nil, api.Lift{Reason: "soak test"}, nil))
	}
	return errors.Join(err, <-answered)
}

// blockPrompt blocks a prompt by the ID of a request that had it, and lifts the filter again.
func (f *fleet) blockPrompt(ctx context.Context, round int) error {
	c := call{gateway: f.gateways[round%len(f.gateways)], user: "repeater", text: makeText(-1_000_000-round, 60)}
	var filter api.Correction
	var refused error
	err := until(ctx, func() (bool, error) { // A busy gateway does not fingerprint every prompt.
		resp, err := f.send(ctx, c)
		if err != nil {
			return false, err
		}
		resp.Body.Close()
		filter, refused = f.correct(ctx, fmt.Sprintf(`"kind":"capability","params":{"filter":{"like":%q,"direction":"input","action":"block"}},"scope":{"users":[%q]}`,
			resp.Header.Get("Andon-Request-Id"), c.user))
		return refused == nil, nil
	})
	if err != nil {
		return errors.Join(refused, err)
	}
	return errors.Join(f.everywhere(ctx, c, http.StatusForbidden), f.lift(ctx, filter.ID))
}
