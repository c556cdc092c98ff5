package overview

import (
	"cmp"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// outside is what people outside of the organisation wait for.
func (m *maker) outside() (out []api.WaitingItem, err error) {
	for _, part := range []func() ([]api.WaitingItem, error){m.legalOrders, m.remedies, m.appeals} {
		items, failed := part()
		out = append(out, items...)
		err = cmp.Or(err, failed)
	}
	return out, err
}

// legalOrders are orders that no correction carries out in time and as they demand, and corrections that
// outlast their order.
func (m *maker) legalOrders() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListLegalOrders))
	for i := range got.Orders {
		o := &got.Orders[i]
		t := api.WaitingItem{
			Kind:  problem.LegalOrder.Name,
			ID:    o.ID,
			Yours: m.acts(),
			Late:  o.Late,
			Route: ops.GetLegalOrder.Spec.RequestLine(o.ID),
		}
		switch name := "Legal order " + o.ID + " from " + legalorder.Title(&o.LegalOrderTerms); {
		case o.State == "open" || o.Late:
			t.Says = name + " has not been carried out"
			t.Due = o.Deadline
			t.Action = words.ShowLegalOrder.On(o.ID)
		case o.Differs && (o.State == "in_force" || o.State == "scheduled"):
			t.Says = name + " demands something different from the corrections that were applied"
			t.Due = o.Deadline
			t.Action = words.ShowLegalOrder.On(o.ID)
			t.Late = m.now.After(o.Deadline)
			if len(o.Differences) > 0 {
				t.Says += ": " + o.Differences[0]
				setEffect(&t, t.Says, "; ", strings.Join(o.Differences[1:], "; "))
			}
		case len(o.Gaps) > 0:
			t.Says = name + " is not fully enforced: " + strings.TrimSuffix(o.Gaps[0], ".")
			t.Due = o.Deadline
			t.Action = words.ShowLegalOrder.On(o.ID)
			t.Late = m.now.After(o.Deadline)
		case (o.State == "closed" || o.State == "ended") && len(o.Standing) > 0:
			t.Says = name + " no longer applies, but callers are still restricted by " + strings.Join(o.Standing, ", ")
			t.Action = words.Lift.On(strings.Join(o.Standing, ",")).Flag("reason", o.ID+" no longer applies")
		default:
			continue
		}
		out = append(out, t)
	}
	return out, err
}

// appeals is one item for all appeals that wait, since anyone can send them.
func (m *maker) appeals() ([]api.WaitingItem, error) {
	got, err := read(m, ops.Call(ops.ListAppeals).With("status", "waiting").With("order", "oldest").With("limit", "1"))
	if err != nil || got.Total == 0 {
		return nil, err
	}
	a := &got.Appeals[0]
	t := api.WaitingItem{
		Kind:   problem.Appeal.Name,
		ID:     a.ID,
		Yours:  m.acts(),
		Action: words.ShowAppeal.On(a.ID),
		Route:  ops.DecideAppeal.Spec.RequestLine(a.ID),
		Says:   "Appeal " + a.ID + " from a restricted caller needs a decision, received " + words.Until(a.ReceivedAt, m.now),
	}
	if got.Total > 1 {
		t.Says = words.Plural(int64(got.Total), "appeal") + " from restricted callers need a decision, the oldest received " + words.Until(a.ReceivedAt, m.now)
		t.Action = words.ListAppeals.New().Flag("status", "waiting")
	}
	return []api.WaitingItem{t}, nil
}

// remedies are callers who are still restricted although their appeal was overturned.
func (m *maker) remedies() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListAppeals).WithFlag("remedies", true).With("order", "oldest"))
	said := map[string]bool{}
	for _, a := range got.Appeals {
		for _, r := range a.Remedies {
			if !said[r.Says] && r.Approval == "" { // one that waits is among the approvals
				said[r.Says] = true
				out = append(out, api.WaitingItem{
					Kind:   problem.Appeal.Name,
					ID:     a.ID,
					Yours:  m.acts(),
					Says:   "Appeal " + a.ID + " succeeded, but the caller is still restricted: " + r.Says,
					Action: r.Action,
					Route:  remedyRoute(&r),
				})
			}
		}
	}
	return out, err
}

// remedyRoute returns the request that carries out a remedy, or else shows its correction.
func remedyRoute(r *api.AppealRemedy) string {
	switch r.Do {
	case "remove":
		return ops.RemoveListEntries.Spec.RequestLine(r.List)
	case "lift":
		return ops.LiftCorrection.Spec.RequestLine(r.Correction)
	case "except":
		return ops.ExceptFromCorrection.Spec.RequestLine(r.Correction)
	}
	return ops.GetCorrection.Spec.RequestLine(r.Correction)
}
