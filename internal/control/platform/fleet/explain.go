package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) requestRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ExplainRequest, c.explainRequest),
	}
}

// findOwner returns the listed gateway whose latest process made a request ID, or "".
func (c *Service) findOwner(request string) string {
	var owners []string
	c.View(func(*state.State) {
		for name, p := range c.registry.Points {
			if strings.HasSuffix(p.Boot(), "-") && strings.HasPrefix(request, p.Boot()) {
				owners = append(owners, name)
			}
		}
	})
	if len(owners) != 1 { // If two gateways claim to be the same process, neither is trusted.
		return ""
	}
	return owners[0]
}

// explainTime bounds how long gateways may take to explain a request. It only passes if one
// of them does not answer.
const explainTime = 2 * time.Second

// Explain asks the gateways about a request, since only they remember their last
// decisions. A request id begins with the boot id of its gateway. All live gateways are
// asked, and each answers whether it remembers the request. So "not found" is never
// answered while the gateway that knows the request is silent or disconnected. Without an error there is at
// least one decision. If no gateway remembers the request, ClickHouse may have its record.
func (c *Service) Explain(ctx context.Context, id string) (v api.Request, err error) {
	if err := api.CheckLine("id", id, 200); err != nil {
		return v, err
	}
	v = api.Request{RequestID: id, Decisions: []order.Decision{}, Corrections: []api.Correction{}, Silent: []string{}}
	owner := c.findOwner(id)
	question := registry.Question{Subject: order.SubjectExplain, Body: order.ExplainRequest{RequestID: id, All: true, Files: true}, Within: explainTime, Period: c.registry.FindKeptPeriod()}
	answers, err := registry.Ask[order.Decision](ctx, c.registry, question, nil)
	if err != nil {
		return v, err
	}
	for _, d := range answers.All {
		if d.RequestID == id && (owner == "" || d.Gateway == owner) { // Other gateways cannot know the request.
			v.Decisions = append(v.Decisions, *d)
		}
	}
	for _, name := range answers.Asked {
		if !slices.Contains(answers.From, name) {
			v.Silent = append(v.Silent, name)
		}
	}
	if len(v.Decisions) > 0 {
		return v, nil
	}
	unanswered := explainUnanswered(api.Short(id), owner, v.Silent, answers)
	if !c.registry.StoresRequests() {
		return v, cmp.Or(unanswered, explainNotRemembered(api.Short(id), owner, answers))
	}
	stored, err := c.above.FindStored(ctx, id)
	if err != nil {
		return v, api.NewProblem("not_answered", fmt.Sprintf("The outcome of request %s is unknown, because no gateway remembers it and ClickHouse could not be searched (%s). Try again later.",
			api.Short(id), registry.NewStoreGap(err).Why))
	}
	if stored == nil || owner != "" && stored.Gateway != owner {
		return v, cmp.Or(unanswered, c.explainNotStored(api.Short(id)))
	}
	v.Decisions = append(v.Decisions, *explain.FromRecord(stored.Gateway, id, stored))
	return v, nil
}

// explainNotStored returns the error for a request that neither a gateway nor ClickHouse knows.
func (c *Service) explainNotStored(id string) error {
	advice := "It may be older than control.requests.keep. Check the ID against the andon-request-id response header."
	losses := core.Read(c.Core, func(s *state.State) []api.MissingRecord {
		return c.registry.ListStoredLosses(s, c.registry.FindStoredPeriod())
	})
	if len(losses) > 0 {
		advice += " The record may also be lost, because " + recordgap.Summarize(losses) + "."
	}
	return api.NewProblem("not_found", fmt.Sprintf("Neither ClickHouse nor a gateway has a record of request %s. %s", id, advice))
}

// explainUnanswered returns an error if a gateway that may know a request has not answered.
func explainUnanswered(id, owner string, silent []string, answers registry.Answers[order.Decision]) error {
	unreachable := slicesx.Filter(answers.Gaps, func(gap api.MissingRecord) bool {
		return gap.Kind.IsTemporary() && (owner == "" || gap.Gateway == owner)
	})
	switch {
	case slices.Contains(silent, owner):
		return api.NewProblem("not_answered", fmt.Sprintf("The outcome of request %s is unknown, because gateway %s, which handled it, did not respond within %s. Try again.", id, api.Short(owner), explainTime))
	case owner == "" && len(silent) > 0:
		return api.NewProblem("not_answered", fmt.Sprintf("%d of %d connected gateways did not respond within %s (%s), so the outcome of request %s is unknown. Try again.",
			len(silent), len(answers.Asked), explainTime, strings.Join(words.FewItems(silent, 10), ", "), id))
	case len(unreachable) > 0:
		return api.NewProblem("not_answered", fmt.Sprintf("The outcome of request %s is unknown, because %s. Try again when all gateways are connected.", id, recordgap.Summarize(unreachable)))
	}
	return nil
}

// explainNotRemembered returns the error for a request that no gateway knows.
func explainNotRemembered(id, owner string, answers registry.Answers[order.Decision]) error {
	if owner != "" {
		return api.NewProblem("not_found", fmt.Sprintf("Request %s was handled by gateway %s, which has no record of it. Gateways keep only their most recent requests, and none from callers whom they cannot identify.", id, api.Short(owner)))
	}
	advice := "Gateways keep only their most recent requests. Check the ID against the andon-request-id response header."
	if len(answers.Gaps) > 0 {
		advice = "The record may be lost, because " + recordgap.Summarize(answers.Gaps) + "."
	}
	return api.NewProblem("not_found", fmt.Sprintf("No connected gateway (%d checked) has a record of request %s. %s", len(answers.Asked), id, advice))
}

func (c *Service) explainRequest(cl *core.Call) (api.Request, error) {
	id := cl.R.PathValue("id")
	if !api.IsRequestID(id) && api.CheckLine("id", id, 200) == nil {
		found, _ := c.above.FindRequestID(cl.R.Context(), id) // Explain says why records are missing.
		id = cmp.Or(found, id)
	}
	v, err := c.Explain(cl.R.Context(), id)
	v.Holds = c.above.FindHolds(v.RequestID)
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
