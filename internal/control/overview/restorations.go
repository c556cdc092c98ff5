package overview

import (
	"cmp"

	"andon/api"
	"andon/authority"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// restorations notes those that have not ended, and returns the ones that do not go on by themselves.
func (m *maker) restorations() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListRestorations).WithFlag("open", true))
	if len(got.Restorations) > 0 {
		m.out.Restorations = got.Restorations
	}
	for _, r := range got.Restorations {
		if r.State != recovery.Paused && r.State != recovery.Tightened {
			if hold := slicesx.FindPointer(r.Unmet, func(u *api.Unmet) bool { return !u.Overridden }); hold != nil {
				out = append(out, api.WaitingItem{
					Kind:    problem.Restoration.Name,
					ID:      r.ID,
					Says:    "Restoration " + r.ID + " cannot advance: " + hold.Says,
					Details: r.Says,
					Action:  words.ShowRestoration.On(r.ID),
					Route:   ops.GetRestoration.Spec.RequestLine(r.ID),
				})
			}
			continue
		}
		says := "Restoration " + r.ID + " " + words.DescribeRestorationState(r.State)
		if r.Headline != "" {
			says = r.Headline + " (" + r.ID + ")"
		}
		if r.Cause == recovery.ByBreach {
			says += ". Traffic crossed a safety limit"
		}
		out = append(out, api.WaitingItem{
			Kind:    problem.Restoration.Name,
			ID:      r.ID,
			Late:    r.Cause != recovery.ByOperator,
			Says:    says + ": " + cmp.Or(r.Why, r.Cause),
			Details: r.Says + "; " + r.Next.Says,
			Action:  words.ShowRestoration.On(r.ID),
			Route:   ops.GetRestoration.Spec.RequestLine(r.ID),
		})
		if roles, err := authority.ParseRoles(r.Next.Roles...); err == nil && roles != 0 && m.me.ID != "" && !m.has(roles) {
			m.waitsFor(&out[len(out)-1], nil, roles)
		}
	}
	return out, err
}
