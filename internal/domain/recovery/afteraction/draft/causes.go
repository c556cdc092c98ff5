package draft

import (
	"slices"

	"andon/api"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/words"
	"andon/plan"
	"andon/signaltype"
)

// draftCauses returns the contributing causes that the ledger shows, without duplicates.
func (f *Facts) draftCauses() (out []api.DraftedCause) {
	add := func(cause, why string) {
		if !slices.ContainsFunc(out, func(c api.DraftedCause) bool { return c.Cause == cause }) {
			out = append(out, api.DraftedCause{Cause: cause, Why: why})
		}
	}
	if f.Severity == "" && len(f.Corrections) == 0 { // The postmortem is only about a use of break-glass.
		return nil
	}
	in := &f.Measured
	if unread := in.Detected.Sub(in.FirstSignal); len(f.Signals) == 0 {
		add(afteraction.NoSignal, "an operator noticed it first")
	} else if unread > f.Limits.Triage {
		add(afteraction.Unread, "the incident was detected "+afteraction.Span(unread)+" after the first signal")
	}
	if len(f.Signals) > 0 && len(f.Triggers) == 0 {
		add(afteraction.NoTrigger, "an operator had to respond manually to "+signaltype.One(f.Signals[0].Type))
	}
	if len(f.Playbooks) == 0 {
		add(afteraction.NoPlaybook, "the audit log shows no playbook run for this incident")
	}
	causeOfReason := map[string]string{
		afteraction.Ineffective: afteraction.Ineffective,
		afteraction.TooWide:     afteraction.TooWide,
		afteraction.Appeal:      afteraction.TooWide,
		afteraction.Breach:      afteraction.RestoredEarly,
	}
	for _, r := range f.Row.Reasons {
		if cause := causeOfReason[r.Kind]; cause != "" {
			same := slices.DeleteFunc(slices.Clone(f.Row.Reasons), func(x api.AfterActionReason) bool {
				return x.Kind != r.Kind || x.Entry != r.Entry
			})
			add(cause, afteraction.Whys(same)[0])
		}
	}
	for _, n := range f.Notices {
		if n.Totals != nil && n.Totals.Failed > 0 {
			add(afteraction.NobodyReached, "notice "+n.ID+" failed for "+words.Plural(int64(n.Totals.Failed), "contact"))
		}
	}
	for _, w := range f.Waits {
		if w.Until.IsZero() {
			w.Until = f.Now
		}
		if took := w.Until.Sub(w.From); w.Approval != "" && (w.Late || took > f.Limits.Decide) {
			add(afteraction.SlowApproval, "approval request "+w.Approval+" waited for "+afteraction.Span(took))
		}
	}
	for _, s := range f.Signals {
		for i := range f.Corrections {
			c := &f.Corrections[i]
			r := in.Restrictions[i]
			during := !s.At.Before(r.From) && (r.Until.IsZero() || s.At.Before(r.Until))
			fallback := firstCommon(s.Models, c.Instead)
			if during && s.Type == signaltype.UpstreamFailing && fallback != "" {
				add(afteraction.FallbackFailed, fallback+" failed while it was the fallback for correction "+c.ID)
			}
		}
	}
	if f.findFirstEntry("incident.reopened") != nil {
		add(afteraction.RestoredEarly, "the incident was reopened")
	}
	return out
}

// listThreats returns the threats that the incident matched. A threat that was added to the plan after the incident
// opened counts only if the incident names it.
func (f *Facts) listThreats() []string {
	if f.Plan == nil {
		return f.Threats
	}
	named := slices.DeleteFunc(f.matchThreats(f.Plan), func(name string) bool { return !slices.Contains(f.Threats, name) })
	then := f.matchThreats(f.Then)
	if len(named) == 0 {
		return then
	}
	for _, name := range then {
		if slices.Contains(f.Threats, name) && !slices.Contains(named, name) {
			named = append(named, name)
		}
	}
	return named
}

// matchThreats returns the threats of a plan that the incident names. If it names none, it returns the threats that
// have the first signal as an indicator and cover one of the incident's models. The threat that this postmortem
// proposed never matches.
func (f *Facts) matchThreats(p *plan.Plan) (names []string) {
	if p == nil {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(p.Threats), func(t plan.Threat) bool { return t.Name == PatchName(f.Row.ID) })
	for _, t := range others {
		if slices.Contains(f.Threats, t.Name) {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 || len(f.Signals) == 0 {
		return names
	}
	first := f.Signals[0]
	for _, t := range others {
		indicates := slices.ContainsFunc(t.Indicators, func(in plan.Indicator) bool {
			return in.Matches(first.Type, first.Source)
		})
		if indicates && (len(t.Models) == 0 || len(f.Models) == 0 || firstCommon(t.Models, f.Models) != "") {
			names = append(names, t.Name)
		}
	}
	return names
}
