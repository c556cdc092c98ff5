package afteractions

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/incidentaccount"
	"andon/internal/control/recovery/measures"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

const (
	maxEntries = 2000 // of a timeline that are read for a draft
	maxOthers  = 5    // incidents that are named beside a refused command
	year       = 365 * 24 * time.Hour
)

// facts returns what an operator may see of a subject. With export, the timeline is fit to be passed on.
// The caller must not hold a lock.
func (c *Service) facts(ctx context.Context, op *state.Operator, id string, export bool) (*draft.Facts, error) {
	g, err := c.gather(op, id)
	if err != nil {
		return nil, err
	}
	entries, more, err := c.casework.Timeline(ctx, op, g.id, slicesx.Union(g.entries), maxEntries)
	if err != nil {
		return nil, err
	}
	f := g.Facts
	f.Truncated = more
	for _, e := range entries {
		x := draft.Entry{TimelineEntry: e, By: g.names[e.Actor]}
		switch {
		case e.Type == recovery.TypeSoaked, e.Type == recovery.TypeBaseline:
			continue
		case afteraction.IsBeside(e.Type):
			f.Beside = append(f.Beside, x)
			continue
		case export && (e.Restricted || e.Personal):
			x.Type, x.Text, x.Erased = "", "this entry is personal or need-to-know, so it is left out of exports", false
		default:
			if f.TLP = stricter(f.TLP, e.TLP); g.verdicts[e.Seq] != "" {
				x.Text, x.StartsWithVerb = g.verdicts[e.Seq], true
			}
			if i := slices.IndexFunc(g.graded, func(x incident.Graded) bool { return x.Entry == e.Seq }); i >= 0 {
				x.Graded = &g.graded[i]
			}
			if err := c.readBody(ctx, &x); err != nil {
				return nil, err
			}
			if e.Seq == g.opening {
				f.Description = x.Description
			}
		}
		f.Timeline = append(f.Timeline, x)
	}
	f.Silent = map[string][]string{}
	for i := range f.Notices {
		if n := &f.Notices[i]; n.Released() && c.Silent != nil {
			f.Silent[n.ID] = c.Silent(n)
		}
	}
	if c.NoContact != nil {
		var applied []*correction.Correction
		for i := range f.Corrections {
			applied = append(applied, &f.Corrections[i].Correction)
		}
		f.NoContact = c.NoContact(applied)
	}
	return f, nil
}

func stricter(a, b incident.TLP) incident.TLP {
	if b != "" && slices.Index(incident.TLPs, b) < slices.Index(incident.TLPs, a) {
		return b
	}
	return a
}

// gatherer copies facts from the state.
type gatherer struct {
	*draft.Facts
	subject
	s      *state.State
	op     *state.Operator
	reader incident.Reader

	parts   []string          // the subject and the incidents that were merged into it, as far as they are seen
	opening uint64            // the incident's first entry
	entries []uint64          // that are not on an incident's timeline
	names   map[string]string // of operators, by id

	graded   []incident.Graded // of the parts
	verdicts map[uint64]string // the texts of verdicts on hard stops and break-glass, by their entries
	fleet    *fleet.Service
	registry *registry.Service
}

func (c *Service) gather(op *state.Operator, id string) (*gatherer, error) {
	unwritten := c.refusals.pending()
	return core.ReadPair(c.Core, func(s *state.State) (*gatherer, error) {
		now := c.EarliestNow()
		x, err := seen(s, op, id)
		if err != nil {
			return nil, err
		}
		g := &gatherer{subject: x, s: s, fleet: c.fleet, registry: c.registry, op: op, reader: s.ReaderOf(op), parts: []string{x.id}, names: map[string]string{},
			Facts: &draft.Facts{Row: x.row(s, now), Review: *s.AfterActions.Get(x.id), TLP: incident.DefaultTLP, Plan: s.Plan.Current, Then: s.Plan.ThreatsAt(x.began()), Now: now,
				Limits: cmp.Or(c.Cfg.Thresholds, measure.DefaultThresholds)}}
		for id, op := range s.Operators {
			g.names[id] = s.NameOf(op.ID)
		}
		if g.Review.Actions = actions(s, x.id, now); g.Review.Disclosure != nil {
			d := *g.Review.Disclosure
			d.By, g.Review.Disclosure = s.LabelOf(d.By), &d
		}
		if x.incident != nil {
			g.addIncident()
		} else {
			g.addAlone()
		}
		g.addCorrections()
		g.addUnmet()
		g.addNotices()
		g.addWaits()
		g.addEarlier(g.planned())
		g.entries = append(g.entries, s.AfterActions.Beside(x.id)...)
		g.addImpact()
		g.addRefusals(unwritten)
		g.Models, g.Threats = slicesx.Union(g.Models), slicesx.Union(g.Threats)
		return g, nil
	})
}

// endOf returns when an incident was resolved, or else closed; zero if it is open.
func endOf(in *incident.Incident) time.Time {
	if in.Status != incident.StatusResolved && in.Status != incident.StatusClosed {
		return time.Time{}
	}
	t, _ := in.Time("resolved_at")
	if t.Auto && t.At.Truncate(time.Second).Equal(t.Value) { // the value is cut to seconds
		return t.At
	}
	return cmp.Or(t.Value, in.ClosedAt)
}

// others returns the other incidents that the reader may see and that had not ended at a time.
func (g *gatherer) others(at time.Time) (out []*incident.Incident) {
	for _, in := range g.s.Book().OpenSince(at) {
		if end := endOf(in); in != g.incident && in.MergedInto == "" && (end.IsZero() || !end.Before(at)) && g.s.Book().Sees(g.reader, in) {
			out = append(out, in)
		}
	}
	return out
}

// openAt returns the ids of the first few incidents that were open at a time.
func openAt(all []*incident.Incident, at time.Time) (ids []string) {
	for _, in := range all {
		if end := endOf(in); len(ids) < maxOthers && !in.OpenedAt.After(at) && (end.IsZero() || !end.Before(at)) {
			ids = append(ids, in.ID)
		}
	}
	return ids
}

func (g *gatherer) addIncident() {
	in, b := g.incident, g.s.Book()
	g.Severity, g.TLP, g.Measured = in.Severity, in.Marking.Label(), *measures.IncidentFacts(g.s, in, g.Now)
	g.Ended = endOf(in)
	g.opening = in.Entries[0]
	g.Account = incidentaccount.ReadFrom(g.s, g.fleet, g.registry, g.op, in)
	g.Models = g.Account.Models
	if in.Status == incident.StatusClosed {
		g.Closed = in.ClosedAt
	}
	for _, r := range in.Roles {
		r.Operator = g.s.NameOf(r.Operator)
		g.Roles = append(g.Roles, r)
	}
	g.parts = nil
	for _, part := range b.Family(in.ID) {
		if !b.Sees(g.reader, part) {
			continue
		}
		g.parts, g.TLP = append(g.parts, part.ID), stricter(g.TLP, part.Marking.Label())
		g.graded = append(g.graded, part.Graded...)
		g.Last = max(g.Last, part.Entries[len(part.Entries)-1])
		g.Threats = append(g.Threats, part.Subject.Threats...)
		for _, id := range part.Cases {
			g.addCase(b.Case(id))
		}
	}
	slices.SortStableFunc(g.Signals, func(a, b draft.Signal) int { return a.At.Compare(b.At) })
	for _, fired := range g.s.Triggers.All() {
		if slices.Contains(g.parts, fired.Incident) {
			g.Triggers = append(g.Triggers, fired.Trigger)
		}
	}
}

func (g *gatherer) addCase(k *incident.Case) {
	for _, id := range k.Signals {
		if x := g.s.Book().Signal(id); g.s.Book().SeesSignal(g.reader, x) {
			g.Signals = append(g.Signals, draft.Signal{Type: x.Type, Source: x.Source, At: x.ObservedAt, Entry: x.Entry, Models: x.Subject.Models})
			g.Threats = append(g.Threats, x.Subject.Threats...)
		}
	}
	g.entries = append(g.entries, k.Entries...)
	g.Waits = append(g.Waits, draft.Wait{From: k.OpenedAt, Until: k.LookedAt, For: "the on-call operator to look at case " + k.ID})
}

// addAlone adds a correction or a use of break-glass that belongs to no incident.
func (g *gatherer) addAlone() {
	g.entries = slices.Clone(g.s.AfterActions.Entries(g.id))
	for _, r := range g.s.AfterActions.Reasons(g.id) {
		g.entries = append(g.entries, r.Entry)
	}
	if r := g.correction; r != nil {
		g.Account = incidentaccount.ReadAlone(g.s, g.fleet, r)
		g.Measured.Restrictions = []*measure.Restriction{measures.RestrictionFacts(g.s, r, g.Now)}
		g.Ended = g.Measured.Restrictions[0].Until
		g.Models = slices.Clone(r.Scope.Models)
		for _, h := range r.History {
			g.entries = append(g.entries, h.Entry)
		}
	}
}

func (g *gatherer) addCorrections() {
	byPlaybook := map[string]bool{}
	for _, run := range g.s.FindRuns(g.parts, g.correction) {
		g.Playbooks, g.Threats = append(g.Playbooks, run.Playbook.Name), append(g.Threats, run.Playbook.Threats...)
		for _, c := range run.Corrections() {
			byPlaybook[c] = true
		}
	}
	for _, x := range g.Account.Measures {
		r := g.s.Correction(x.ID)
		c := draft.Correction{Measure: x, By: g.s.NameOf(r.CreatedBy), Playbook: byPlaybook[r.ID]}
		c.ListSize = g.s.MeasureList(&r.Correction)
		c.Context = g.s.FindContext(&c.Correction)
		if name, ok := strings.CutPrefix(c.By, incident.TriggerSource); ok {
			c.By = "Trigger " + name
		}
		c.Entries = slicesx.Map(r.History, func(h api.Change) uint64 { return h.Entry })
		if r.Ratification != nil && r.Status(g.Now).Ended() {
			c.Unratified = max(0, r.Ratification.Approvals-len(r.Ratification.By))
		}
		c.Dependants = g.dependants(r)
		c.Instead = []string{r.Fallback}
		for _, model := range r.Scope.Models {
			if p := g.s.PlanOf(r); p != nil && r.Kind == correction.Stop && r.Fallback == "" && p.FallbackOf(model) != nil {
				c.Instead = append(c.Instead, p.FallbackOf(model).Model)
			}
		}
		g.Corrections = append(g.Corrections, c)
	}
}

// dependants returns the stops of dependent systems that were applied with a correction.
func (g *gatherer) dependants(of *state.Record) (out []draft.Dependant) {
	for _, id := range of.Held {
		if r := g.s.Correction(id); r != nil {
			d := draft.Dependant{Correction: r.Correction, Times: measures.RestrictionFacts(g.s, r, g.Now), Entry: r.History[0].Entry}
			d.Assessed = g.fleet.AssessHistory(g.s, r)
			d.Returned = nil // as it was applied, without stages
			out = append(out, d)
		}
	}
	return out
}

// threads returns the ids of the subject's parts and corrections.
func (g *gatherer) threads() []string {
	ids := slices.Clone(g.parts)
	for i := range g.Corrections {
		ids = append(ids, g.Corrections[i].ID)
	}
	return slicesx.Union(ids)
}

func (g *gatherer) addNotices() {
	g.System = state.System
	for _, thread := range g.threads() {
		for _, n := range g.s.Notices.Of(thread) {
			one := *n
			g.entries = append(g.entries, g.s.AfterActions.Beside(n.ID)...)
			if one.Answers = slices.Clone(n.Answers); n.Totals != nil {
				one.Totals = new(*n.Totals)
			}
			if g.Notices = append(g.Notices, one); n.Needs > 0 && n.WithdrawnBy == "" {
				g.Waits = append(g.Waits, draft.Wait{From: n.WrittenAt, Until: n.ReleasedAt, For: "an operator to approve notice " + n.ID})
			}
		}
	}
}

// addWaits adds the decisions and the requests for approval.
func (g *gatherer) addWaits() {
	about := g.threads()
	for _, d := range g.s.Decision.All.List() {
		if slices.Contains(g.parts, d.Incident) && correct.SeesDecision(g.s, g.op, d) {
			who := "a commander"
			if d.Made != nil && !d.Made.Auto {
				who = g.s.NameOf(d.Made.By)
			}
			if about, g.Threats = append(about, d.ID), append(g.Threats, d.Threat); d.Made != nil || d.State == incident.DecisionOpen {
				g.Waits = append(g.Waits, draft.Wait{From: d.OpenedAt, Until: d.MadeAt, For: who + " to make decision " + d.ID,
					Dropped: d.Made != nil && d.Made.Auto && (d.Made.Option != d.Default || d.MadeAt.Before(d.Deadline))})
			}
		}
	}
	g.addVerdicts(about)
	for _, k := range g.s.Evaluations.All() {
		if slices.Contains(g.parts, k.Incident) {
			about = append(about, k.ID)
		}
	}
	g.Threats = slices.DeleteFunc(g.Threats, func(name string) bool { return name == "" })
	var mentioning []uint64
	for _, id := range about {
		mentioning = append(mentioning, g.s.Mentions.Entries(id)...)
	}
	for _, seq := range slicesx.SortUnique(mentioning) {
		p := g.s.FindApprovalAskedIn(seq)
		if p == nil || p.At.Before(g.began()) || !casework.SeesAct(g.s, g.op, p) {
			continue
		}
		who := words.Any(authority.SetOf(p.Takes.Approvers...).Names())
		if n := len(p.Answers); n > 0 && !slices.Contains([]string{state.ActOpen, state.ActWithdrawn, "lapsed"}, p.State) { // that answer has ended it
			who = g.s.NameOf(p.Answers[n-1].By)
		}
		g.Waits = append(g.Waits, draft.Wait{From: p.At, Until: p.Ended, For: who + " to respond to approval request " + p.ID, Approval: p.ID, Late: p.Overdue})
		if p.Do == evaluation.Act {
			g.Exceptions = append(g.Exceptions, g.exception(p))
		} else if g.incident == nil {
			g.entries = append(g.entries, p.Entry)
		}
	}
}

// exception describes a request to let an evaluation pass corrections, which is on no timeline.
func (g *gatherer) exception(p *state.PendingAct) api.Sentence {
	asked, _ := api.Read[evaluation.Asked](p.What) // Andon has written it
	var text strings.Builder
	text.WriteString(g.s.NameOf(p.By) + " asked for an exception from " + strings.Join(asked.Except, " and ") + " to run eval " + p.Subject + " (" + p.ID + ")")
	for _, a := range p.Answers {
		verb := "declined"
		if a.Yes {
			verb = "approved"
		}
		text.WriteString("; " + g.s.NameOf(a.By) + " " + verb + " it")
	}
	return api.Sentence{At: p.At, Text: text.String() + ". Status of the approval request: " + words.DescribeApprovalState(p.State) + ".", Entries: []uint64{p.Entry}}
}

// addVerdicts adds whether the hard stops and the uses of break-glass that are about some ids were justified.
func (g *gatherer) addVerdicts(about []string) {
	g.verdicts = map[uint64]string{}
	subjects, entries := slices.Clone(about), []uint64(nil) // Looking these up for each review would read the disk.
	for _, id := range about {
		entries = append(entries, g.s.Mentions.Entries(id)...)
		if r := g.s.Correction(id); r != nil {
			subjects = append(subjects, r.Held...)
		}
	}
	for _, id := range g.s.Authority.Reviewed {
		v := g.s.Authority.Reviews[id]
		if id != g.id && !slices.Contains(subjects, entry.SubjectID(v.Subject)) && !slices.Contains(entries, v.Entry) {
			continue
		}
		if v.Of != "pull" && g.incident == nil { // an incident has it on its timeline
			g.entries = append(g.entries, v.Entry)
		}
		if v.Of == "pull" && v.Finding == "not_justified" {
			g.Unjustified = append(g.Unjustified, v.Subject)
		}
		if v.Finding == "" {
			g.Unreviewed = append(g.Unreviewed, *v)
		} else if seq := g.s.AfterActions.Verdict(id); seq > 0 {
			g.entries = append(g.entries, seq)
			g.verdicts[seq] = strings.TrimSuffix("found "+draft.Reviewed(v)+" "+strings.ReplaceAll(v.Finding, "_", " ")+" ("+id+"): "+v.Statement, ": ")
		}
	}
}

// addEarlier adds the real incidents of the year before the subject, which can match some threats.
func (g *gatherer) addEarlier(threats []string) {
	b := g.s.Book()
	first := sort.Search(b.CountIncidents(), func(i int) bool { return g.began().Sub(b.IncidentAt(i).OpenedAt) <= year })
	for i := first; i < b.CountIncidents(); i++ {
		in := b.IncidentAt(i)
		if in == g.incident || in.OpenedAt.After(g.began()) {
			break
		}
		if happened(in) && g.s.Book().Sees(g.reader, in) {
			e := causesOf(g.s, subject{id: in.ID, incident: in})
			if len(e.Threats)+len(e.Origins) == 0 && !slices.Contains(threats, draft.PatchName(in.ID)) { // nothing can recur
				continue
			}
			e.Recurrence = api.Recurrence{ID: in.ID, Title: in.Title, At: in.OpenedAt,
				Actions: slices.DeleteFunc(actions(g.s, in.ID, g.Now), func(a api.CorrectiveAction) bool { return afteraction.IsIdea(&a) })}
			g.Earlier = append(g.Earlier, e)
			if in.NeedToKnow() { // a review is passed on
				g.Earlier[len(g.Earlier)-1].Title, g.Earlier[len(g.Earlier)-1].Actions = "title hidden, need-to-know", nil
			}
		}
	}
}

// planned returns the threats that the subject can match: those that it names, and those of the plan of its time.
func (g *gatherer) planned() []string {
	names := slices.Clone(g.Threats)
	for i := 0; g.Then != nil && i < len(g.Then.Threats); i++ {
		names = append(names, g.Then.Threats[i].Name)
	}
	return names
}

// happened reports whether an incident counts for recurrence.
func happened(in *incident.Incident) bool {
	return in.Kind == incident.Real && in.MergedInto == "" &&
		!slices.Contains([]string{incident.CloseTest, incident.CloseDuplicate, incident.CloseFalsePositive, incident.CloseBenign}, in.Closing)
}

// causesOf returns the threats, models and causes of a subject, as its review has recorded them.
func causesOf(s *state.State, x subject) draft.Earlier {
	r := s.AfterActions.Get(x.id)
	e := draft.Earlier{Origins: r.Findings.Origins, LetThrough: r.Findings.LetThrough}
	if done := r.Completion; done != nil && done.Waive == "" {
		e.Threats, e.Models, e.LetThrough = done.Threats, done.Models, draft.LetThrough(e.LetThrough, done.Drafted)
	} else if x.incident != nil {
		e.Threats, e.Models = x.incident.Subject.Threats, x.incident.Subject.Models
	}
	return e
}
