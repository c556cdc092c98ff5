package casework

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/effect/stopparts"
	"andon/internal/domain/monitoring/incident"
	"andon/playbook"
)

// rowOf returns an incident as a list shows it to an operator. early is the earliest time that it
// can be now.
func rowOf(s *state.State, op *state.Operator, in *incident.Incident, early time.Time) api.IncidentRow {
	v := api.IncidentRow{ID: in.ID, Title: in.Title, Kind: in.Kind, Entry: in.Entry, Status: in.Status, Severity: in.Severity, Assumed: in.Assumed, Lead: in.Lead(),
		OpenedAt: in.OpenedAt, OpenedBy: in.OpenedBy, ChangedAt: in.ChangedAt, ClosedAt: in.ClosedAt, Closing: in.Closing, Subject: in.Subject,
		TLP: in.Marking.Label(), Restricted: in.NeedToKnow(), NearMiss: in.NearMiss, MergedInto: in.MergedInto, InternalUse: in.InternalUse}
	if t, ok := in.Time("first_signal_at"); ok {
		v.FirstSignal, v.Fired = t.Value, core.FiredAt(s, in, t.Value)
	}
	f := factsOf(s, in, early)
	if !slices.EqualFunc(f.Scopes, v.About(), func(a, b incident.Subject) bool { return slices.Equal(a.Conditions(), b.Conditions()) }) {
		v.Scopes = f.Scopes
	}
	v.InForce = len(f.KeptStops)
	for _, c := range f.Corrections {
		if c.Stands {
			v.InForce++
		}
	}
	if root := s.Book().Root(in.ID); s.Book().Sees(s.ReaderOf(op), root) {
		next := f.Next(s.Book(), in)
		v.Again, v.Restorable = f.Again, next.Restorable
		setStep(&v, stepFor(s, op, next))
	}
	return v
}

// setStep sets an incident's next step in all its forms.
func setStep(v *api.IncidentRow, step *api.Step) {
	v.Step, v.NextStep, v.NextCommand = step, step.Line(), ""
	if step != nil && step.Who == "" {
		v.NextCommand = step.Action.Command()
	}
}

// viewIncident returns an incident for a reader who may see it. Incidents merged into it
// are included as far as the reader may see them. The caller holds mu.
func (c *Service) viewIncident(s *state.State, op *state.Operator, in *incident.Incident) api.Incident {
	b, r, early := s.Book(), s.ReaderOf(op), c.EarliestNow()
	sees := func(id string) bool { return b.Sees(r, b.Incident(id)) }
	seen := func(ids []string) []string {
		out := []string{}
		for _, id := range ids {
			if sees(id) {
				out = append(out, id)
			}
		}
		return out
	}
	v := api.Incident{IncidentRow: rowOf(s, op, in, early), Harm: in.Harm, Roles: slices.Clone(in.Roles), Hypotheses: slices.Clone(in.Hypotheses),
		Tasks: slices.Clone(in.Tasks), Decisions: in.Decisions, Merged: seen(in.Merged), Splits: seen(in.Splits), Next: incident.Next[in.Status]}
	v.Findings = b.ListFindings(&r, in.ID)
	v.Redactions = listRedactions(b, r, in)
	if in.Marking != nil {
		v.Need = in.Marking.Need
	}
	if done := s.AfterActions.Get(in.ID).Completion; done != nil && done.Waive == "" {
		v.ReviewCompletedBy = s.LabelOf(done.By)
	}
	if !sees(in.MergedInto) {
		v.MergedInto = ""
	}
	if sees(in.SplitFrom) {
		v.SplitFrom = in.SplitFrom
	}
	if sees(in.DuplicateOf) {
		v.DuplicateOf = in.DuplicateOf
	}
	for _, t := range in.Times {
		if !takenBack(in.Status, &t) {
			v.Times = append(v.Times, incident.TimeHeld{Name: t.Name, History: slices.Clone(t.History)})
		}
	}
	v.Warnings = (&incident.Incident{Times: v.Times}).TimeWarnings(c.Cfg.Now())
	slices.SortFunc(v.Times, func(a, b incident.TimeHeld) int {
		return slices.Index(incident.TimeNames, a.Name) - slices.Index(incident.TimeNames, b.Name)
	})
	for _, f := range b.Family(in.ID) {
		if b.Sees(r, f) {
			c.addContents(s, &v, r, f, early)
		}
	}
	if in.Status == incident.StatusContained {
		f := factsOf(s, in, early)
		if why := f.Misses(); why != "" && b.Sees(r, b.Root(in.ID)) {
			v.Warnings = append(v.Warnings, "The incident is marked as contained, but "+why+".")
		}
	}
	if in.Status == incident.StatusResolved {
		v.Warnings = append(v.Warnings, stillInForce(v.Corrections)...)
	}
	if (in.Status == incident.StatusResolved || in.Status == incident.StatusClosed) && in.MergedInto == "" {
		for _, u := range correct.IncidentUnmet(s, in) {
			v.Warnings = append(v.Warnings, "The incident is "+string(in.Status)+", but "+correct.ViewUnmet(s, op, u).Says+".")
		}
	}
	if in.Status == incident.StatusClosed && in.MergedInto == "" && v.Again != "" {
		v.Warnings = append(v.Warnings, "After the incident's status was last set, "+v.Again+". If the problem continues, reopen the incident: andon incidents reopen "+in.ID+` --reason "the problem has returned"`)
	}
	v.Version, v.Viewers = in.Entries[len(in.Entries)-1], c.Hub.Viewers(in.ID)
	if in.Status != incident.StatusClosed {
		v.Missing = b.Open(in, nil, factsOf(s, in, early))
	}
	return v
}

// stillInForce warns of the corrections that a resolved incident still has in force.
func stillInForce(all []api.IncidentCorrection) []string {
	const named = 5
	var ids []string
	for _, x := range all {
		if x.Status.Active() && x.PartOf == "" && x.KeptBy == "" && !x.ServesFix {
			ids = append(ids, x.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	if len(ids) > named {
		ids = append(ids[:named], "and more")
	}
	return []string{"Resolving an incident does not lift its corrections. These are still active: " + strings.Join(ids, ", ") + "."}
}

// addContents adds to the view of an incident what the reader may see in f: that incident itself, or
// one that was merged into it.
func (c *Service) addContents(s *state.State, v *api.Incident, r incident.Reader, f *incident.Incident, early time.Time) {
	b := s.Book()
	from := ""
	if f.ID != v.ID {
		from = f.ID
		v.Decisions += f.Decisions
	}
	for _, a := range f.Attachments {
		m := f.MarkingOf(a.Entry)
		if !f.Reads(r, a.Entry) {
			continue
		}
		tlp := v.TLP
		if m != nil && m.TLP != "" {
			tlp = m.TLP
		}
		v.Attachments = append(v.Attachments, api.Attachment{Attachment: a, TLP: tlp, Incident: f.ID})
	}
	for _, l := range f.Corrections {
		x := api.IncidentCorrection{ID: l.ID, Owner: l.Owner, Incident: from}
		if rec := s.Correction(l.ID); rec != nil {
			whole := preview.WithDependants(s, rec, early)
			x.Kind = string(rec.Kind)
			x.KeptBy = rec.KeptBy
			x.ServesFix = s.ServesFix(rec)
			x.Says = s.Title(&whole) + Inactive(&rec.Correction, early)
			x.State = rec.StateAt(early)
			x.Status = rec.Status(early)
			main := s.Correction(rec.With)
			if main != nil && main.Status(early).Phase == x.Status.Phase && stopparts.ActsAlike(&rec.Correction, &main.Correction) {
				x.PartOf = main.ID
			}
			c.fleet.AddAssessment(s, &x, rec)
		}
		v.Corrections = append(v.Corrections, x)
	}
	for _, id := range f.Cases {
		if k := b.Case(id); b.SeesCase(r, k) {
			v.Cases = append(v.Cases, id)
			v.Signals += int(c.Inbox.Counts.Activity(b, k).Signals)
		}
	}
	for _, seq := range f.Entries {
		if b.Tells(r, f, seq) {
			v.Entries++
		}
	}
}

// viewSignal returns a signal, with its case only if the reader may see that.
func viewSignal(s *state.State, r incident.Reader, x *incident.Signal) api.Signal {
	v := api.Signal{ID: x.ID, Type: x.Type, Source: x.Source, Title: x.Title, Severity: x.Severity, Subject: x.Subject, ObservedAt: x.ObservedAt, Dedup: x.Dedup, TLP: x.Marking.Label(),
		Exercise: x.Exercise, At: x.At, LastAt: x.LastAt, Count: int(x.Weight) + x.Count - 1, By: x.By, Entry: x.Entry,
		Score: x.Score, Request: x.Request, Topic: x.Topic, Group: x.Group, EndedAt: x.EndedAt}
	if x.Marking != nil {
		v.Need = x.Marking.Need
	}
	if s.Book().SeesCase(r, s.Book().Case(x.Case)) {
		v.Case = x.Case
	}
	return v
}

// Sees reports whether an operator may see a run, which depends on its incident.
func Sees(s *state.State, op *state.Operator, r *playbook.Run) bool {
	in := s.Book().Incident(r.Incident)
	return in == nil || s.Book().Sees(s.ReaderOf(op), in)
}

// takenBack reports whether a time was set by a status that the incident has gone back from. The
// timeline still has that change. A time that an operator has entered is kept.
func takenBack(status incident.Status, t *incident.TimeHeld) bool {
	switch status {
	case incident.StatusResolved, incident.StatusClosed:
		return false
	case incident.StatusContained, incident.StatusRecovering:
		return t.Last().Auto && t.Name == "resolved_at"
	}
	return t.Last().Auto && (t.Name == "resolved_at" || t.Name == "contained_at")
}
