package fleet

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) requestRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ExplainRequest, c.explainRequest),
	}
}

func (c *Service) LivePoints() int {
	return core.Read(c.Core, func(*state.State) int {
		now, n := c.Cfg.Now(), 0
		for _, p := range c.Points {
			if now.Before(p.Lease) {
				n++
			}
		}
		return n
	})
}

// GatherWithin asks gateways and collects answers until max have answered or the time is
// over.
func (c *Service) GatherWithin(ctx context.Context, within time.Duration, subject string, data []byte, max int) [][]byte {
	if c.Cfg.Bus == nil || max < 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answers, err := c.Cfg.Bus.Gather(ctx, subject, data, max)
	if err != nil {
		c.Log.Warn("cannot send a query to the gateways", "subject", subject, "error", err)
	}
	out := make([][]byte, 0, len(answers))
	for _, a := range answers {
		if name, err := claimedBy(a.Data); err == nil && c.TrustsSender(a.From, cmp.Or(name, a.From)) {
			out = append(out, a.Data)
		}
	}
	return out
}

// claimedBy returns the member gateway of an answer; "" if it has none. It does not read further,
// since answers can be long: the reader of the whole answer refuses a second such member.
func claimedBy(answer []byte) (name string, err error) {
	if rest, ok := bytes.CutPrefix(answer, []byte(`{"gateway":"`)); ok { // as gateways write it
		if end := bytes.IndexAny(rest, `"\`); end >= 0 && rest[end] == '"' {
			return string(rest[:end]), nil
		}
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(answer))
	if t, err := d.ReadToken(); err != nil || t.Kind() != '{' {
		return "", cmp.Or(err, errors.New("the gateway's reply is not a JSON object"))
	}
	for d.PeekKind() != '}' {
		member, err := d.ReadToken()
		if err != nil {
			return "", err
		}
		if member.String() == "gateway" {
			err = json.UnmarshalDecode(d, &name)
			return name, err
		}
		if err := d.SkipValue(); err != nil {
			return "", err
		}
	}
	return "", nil
}

// liveFor returns the gateways with a valid lease, and which of them made a request id
// since it started; "" if none.
func (c *Service) liveFor(request string) (names []string, owner string) {
	return core.ReadPair(c.Core, func(*state.State) (names []string, owner string) {
		now, owners := c.Cfg.Now(), 0
		for name, p := range c.Points {
			if !now.Before(p.Lease) {
				continue
			}
			names = append(names, name)
			if strings.HasSuffix(p.boot, "-") && strings.HasPrefix(request, p.boot) {
				owner = name
				owners++
			}
		}
		slices.Sort(names)
		if owners != 1 { // two gateways claim to be the same process: trust neither
			owner = ""
		}
		return names, owner
	})
}

// explainTime bounds how long gateways may take to explain a request. It only passes if one
// of them does not answer.
const explainTime = 2 * time.Second

// Explain asks the gateways about a request, since only they remember their last
// decisions. A request id begins with the boot id of its gateway. All live gateways are
// asked, and each answers whether it remembers the request. So "not found" is never
// answered while the gateway that knows the request is silent. Without an error there is at
// least one decision.
func (c *Service) Explain(ctx context.Context, id string) (v api.Request, err error) {
	if err := api.CheckLine("id", id, 200); err != nil {
		return v, err
	}
	ask, err := json.Marshal(order.ExplainRequest{RequestID: id, All: true})
	if err != nil {
		return v, err
	}
	v = api.Request{RequestID: id, Decisions: []order.Decision{}, Corrections: []api.Correction{}, Silent: []string{}}
	live, owner := c.liveFor(id)
	answered := map[string]bool{}
	for _, data := range c.GatherWithin(ctx, explainTime, order.SubjectExplain, ask, len(live)) {
		var d order.Decision
		if json.Unmarshal(data, &d) != nil || d.Gateway == "" {
			continue
		}
		answered[d.Gateway] = true
		// Ignore answers of other gateways about this request.
		if d.RequestID == id && (owner == "" || d.Gateway == owner) {
			v.Decisions = append(v.Decisions, d)
		}
	}
	for _, name := range live {
		if !answered[name] {
			v.Silent = append(v.Silent, name)
		}
	}
	switch {
	case len(v.Decisions) > 0:
	case owner != "" && !answered[owner]:
		return v, api.NewProblem("not_answered", fmt.Sprintf("The outcome of request %s is unknown, because gateway %s, which handled it, did not respond within %s. Try again.", api.Short(id), api.Short(owner), explainTime))
	case owner == "" && len(v.Silent) > 0:
		return v, api.NewProblem("not_answered", fmt.Sprintf("%d of %d connected gateways did not respond within %s (%s), so the outcome of request %s is unknown. Try again.",
			len(v.Silent), len(live), explainTime, strings.Join(words.FewItems(v.Silent, 10), ", "), api.Short(id)))
	case owner != "":
		return v, api.NewProblem("not_found", fmt.Sprintf("Request %s was handled by gateway %s, which no longer has a record of it. Gateways keep only their most recent requests.", api.Short(id), api.Short(owner)))
	default:
		return v, api.NewProblem("not_found", fmt.Sprintf("No connected gateway (%d checked) has a record of request %s. Gateways keep only their most recent requests. Check the ID against the andon-request-id response header.", len(live), api.Short(id)))
	}
	return v, nil
}

func (c *Service) explainRequest(cl *core.Call) (api.Request, error) {
	v, err := c.Explain(cl.R.Context(), cl.R.PathValue("id"))
	v.Holds = c.FindHolds(v.RequestID)
	if err != nil && len(v.Holds) == 0 { // A request that is still held has no decision yet.
		return api.Request{}, err
	}
	var ids []string
	for _, h := range v.Holds {
		ids = append(ids, h.Correction)
	}
	for _, d := range v.Decisions {
		ids = append(ids, d.Corrections...)
	}
	v.Corrections = c.ViewIDs(cl.Op, ids)
	return v, nil
}

// ViewIDs returns the corrections with these ids, each once, as the operator may see them.
func (c *Service) ViewIDs(op *state.Operator, ids []string) []api.Correction {
	return core.UpdateValue(c.Core, func(s *state.State) []api.Correction {
		out, seen := []api.Correction{}, map[string]bool{}
		for _, id := range ids {
			if r := s.Correction(id); r != nil && !seen[id] {
				seen[id] = true
				out = append(out, c.ViewFor(s, op, r))
			}
		}
		return out
	})
}
