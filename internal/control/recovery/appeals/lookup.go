package appeals

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/appeal"
	"andon/order"
)

const (
	askAgain = 30 * time.Second // about requests whose gateway did not answer
	askFor   = time.Hour        // after that, such a request counts as unknown

	// restartTime is how long a gateway that has left may take to return with its disk.
	restartTime = 10 * time.Minute
)

// lookUpAll asks the gateways about the requests of new appeals, one at a time, until the control
// plane stops.
func (c *Service) lookUpAll(ctx context.Context) {
	tick := time.NewTicker(askAgain)
	defer tick.Stop()
	asked := map[string]bool{} // since the last tick
	for {
		for _, a := range c.pending() {
			if ctx.Err() == nil && !asked[a.ID] {
				asked[a.ID] = true
				c.lookUp(ctx, &a)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-c.arrived:
		case <-tick.C:
			clear(asked)
		}
	}
}

// pending returns copies of the appeals that have not been looked up.
func (c *Service) pending() (out []appeal.Appeal) {
	return core.Read(c.Core, func(s *state.State) (out []appeal.Appeal) {
		for _, a := range s.Appeals.All() {
			if a.Found == nil {
				out = append(out, *a)
			}
		}
		return out
	})
}

// lookUp records what the gateways know of an appeal's request. It records nothing while the
// gateway that may know it is silent, disconnected or being restarted.
func (c *Service) lookUp(ctx context.Context, a *appeal.Appeal) {
	found, sure := c.ask(ctx, a)
	if !sure && c.EarliestNow().Sub(a.At) < askFor || ctx.Err() != nil {
		return
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if s.Appeals.Get(a.ID).Found != nil {
			return nil, nil
		}
		b := found
		b.Corrections = slices.DeleteFunc(slices.Clone(b.Corrections), func(id string) bool { return s.Correction(id) == nil })
		return []core.Draft{{Kind: appeal.TypeLookedUp, Body: b}}, nil
	})
	if err != nil && ctx.Err() == nil {
		c.Log.Warn("cannot record which request an appeal refers to; retrying", "appeal", a.ID, "error", err)
	}
}

func (c *Service) ask(ctx context.Context, a *appeal.Appeal) (found appeal.LookedUp, sure bool) {
	found.ID = a.ID
	text, erased, err := c.Personal(ctx, a.Words)
	if erased || err != nil {
		return found, erased
	}
	words, err := api.Read[appeal.Words]([]byte(text))
	if err != nil {
		return found, true
	}
	v, err := c.fleet.Explain(ctx, words.Request)
	if err != nil {
		return found, api.AsProblem(err).Code == "not_found" && !c.mayGatewayReturn()
	}
	d := &v.Decisions[0]
	found.Call = &api.AppealedCall{Request: words.Request, At: d.At.UTC(), Model: api.Short(d.Model), Org: d.Org, Key: d.Key, User: order.Pseudonym(d.User), Action: d.Action}
	if d.Action != order.ActionShadow {
		found.Corrections = d.Corrections
	}
	return found, true
}

// mayGatewayReturn reports whether no gateway is connected, or one has only just left.
func (c *Service) mayGatewayReturn() bool {
	connected, gaps := c.registry.ListAskable(registry.Question{Period: registry.Period{Since: c.Cfg.Now().Add(-restartTime)}})
	return len(connected) == 0 || slices.ContainsFunc(gaps, func(gap api.MissingRecord) bool { return gap.Kind == api.GapDeparted })
}
