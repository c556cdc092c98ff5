package casework

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/ledger"
)

// showIncident answers with an incident as the operator may see it.
func (c *Service) showIncident(cl *core.Call, status int, id string, warnings ...string) error {
	var in *incident.Incident
	var err error
	var v api.Incident
	c.View(func(s *state.State) {
		in, err = correct.Seen(s, cl.Op, id)
		if err == nil {
			v = c.viewIncident(cl.Op, in)
		}
	})
	if err != nil {
		return err
	}
	setStep(&v.IncidentRow, c.skipEmptySearch(cl, id, v.Step))
	v.Warnings = append(warnings, v.Warnings...)
	return cl.Reply(status, v)
}

// incidentPost returns the handler for one kind of step. also has checks that package
// incident cannot do.
func incidentPost[S incident.Step](c *Service, also ...func(s *state.State, op *state.Operator, in *incident.Incident, x *S) error) func(*core.Call, S) error {
	return func(cl *core.Call, x S) error {
		if d, is := any(&x).(*incident.Described); is && d.Subject != nil {
			c.fleet.SubjectMeant(d.Subject)
			if err := c.fleet.CheckKeys("subject.keys", d.Subject.Keys); err != nil {
				return err
			}
		}
		return c.incidentStep(cl, func(s *state.State, in *incident.Incident) (incident.Event, error) {
			step := x
			for _, check := range also {
				if err := check(s, cl.Op, in, &step); err != nil {
					return nil, err
				}
			}
			return &incident.On[S]{Incident: in.ID, Step: step}, nil
		})
	}
}

// incidentStep runs a command on the incident in the path and answers with the incident.
func (c *Service) incidentStep(cl *core.Call, event func(s *state.State, in *incident.Incident) (incident.Event, error)) error {
	id := cl.R.PathValue("id")
	read, err := readUpTo(cl)
	if err != nil {
		return err
	}
	var warnings []string
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		in, err := correct.Seen(s, cl.Op, id)
		if err != nil {
			return nil, err
		}
		e, err := event(s, in)
		if err != nil {
			return nil, err
		}
		if f := s.Book().ChangedSince(e, read); f != nil && !s.Book().Done(e) {
			return nil, conflict(s, f)
		}
		if s.Book().Done(e) {
			warnings = doneAlready(in, e)
			return nil, nil
		}
		drafts, err := Draft(s, cl.Op, e, now)
		if x, ok := e.(*incident.On[incident.Closed]); ok && err == nil {
			drafts = slices.Concat(endExercise(s, in, x.Step.Owners, c.EarliestNow()), endRuns(s, in), endDecisions(s, in), drafts)
		}
		if x, ok := e.(*incident.On[incident.Described]); ok && err == nil {
			drafts = append(drafts, awareSince(s, in, x.Step.Corrections, now)...)
		}
		return drafts, err
	})
	if err != nil {
		return err
	}
	return c.showIncident(cl, http.StatusOK, id, warnings...)
}

// doneAlready warns of what a step that was taken before does not record.
func doneAlready(in *incident.Incident, e incident.Event) []string {
	switch x := e.(type) {
	case *incident.On[incident.StatusChange]:
		if x.Step.To != in.Status {
			return []string{"Incident " + in.ID + " is already " + string(in.Status) + ". To return to an earlier status, give a reason."}
		}
	case *incident.On[incident.Closed]:
		if x.Step.Text != "" {
			return []string{"Incident " + in.ID + " was already closed, so your text was not saved. To add it as a note: " + words.Command("incidents", "note", in.ID, "TEXT")}
		}
	}
	return nil
}

// endExercise lifts an exercise's corrections in shadow mode, except those that get an
// owner.
func endExercise(s *state.State, in *incident.Incident, owners map[string]string, now time.Time) []core.Draft {
	var out []core.Draft
	if in.Kind != incident.Exercise {
		return nil
	}
	for _, f := range s.Book().Family(in.ID) {
		for _, l := range f.Corrections {
			r := s.Correction(l.ID)
			if r != nil && !r.EndRecorded() && r.Mode == correction.Shadow && owners[l.ID] == "" && s.InCustody(l.ID, "lifted") == nil {
				out = append(out, correct.NotYetLifted(out, correct.DraftLifted(s, r, "the exercise "+in.ID+" has ended", now))...)
			}
		}
	}
	return out
}

// sinceContained records when the incident was contained, which may have been long before
// an operator says so.
func (c *Service) sinceContained(s *state.State, _ *state.Operator, in *incident.Incident, x *incident.StatusChange) error {
	if f := factsOf(s, in, c.EarliestNow()); x.ContainedAt.IsZero() {
		x.ContainedAt = f.Since(in)
	}
	return nil
}

func checkRole(s *state.State, _ *state.Operator, in *incident.Incident, x *incident.RoleChange) error {
	switch {
	case x.Operator == "":
		return nil
	case x.End:
		x.Operator = operators.Holder(s, in, x.Role, x.Operator)
		return nil
	case x.Role == incident.Commander:
		return operators.MayLead(s, "operator", &x.Operator)
	}
	_, err := operators.Person(s, "operator", &x.Operator)
	return err
}

func checkTask(s *state.State, _ *state.Operator, _ *incident.Incident, x *incident.TaskChange) error {
	if x.Owner == "" {
		return nil
	}
	return operators.PersonOrTeam(s, "owner", &x.Owner)
}

// checkMarking returns an error if operators would hide an incident from themselves, since
// they could not undo that.
func checkMarking(s *state.State, op *state.Operator, in *incident.Incident, x *incident.Marked) error {
	if err := checkNeed(s, x.Marking); err != nil {
		return err
	}
	after := *in
	after.Marking = x.Marking
	if x.Entry == nil && !s.Book().Sees(s.ReaderOf(op), &after) {
		return api.BadField("marking.need_to_know", "You are not on the new need-to-know list, so you would lose access to the incident. Add yourself, or ask an operator on the list to make the change.")
	}
	return nil
}

// checkNeed returns an error for unknown operators: a typing error would hide the incident
// from someone who needs it.
func checkNeed(s *state.State, m *incident.Marking) error {
	if m == nil || m.Need == nil {
		return nil
	}
	for i := range m.Need.Operators {
		if _, err := operators.Person(s, "marking.need_to_know.operators["+strconv.Itoa(i)+"]", &m.Need.Operators[i]); err != nil {
			return err
		}
	}
	return nil
}

func checkClose(s *state.State, op *state.Operator, _ *incident.Incident, x *incident.Closed) error {
	for _, c := range slices.Collect(maps.Keys(x.Owners)) {
		owner := x.Owners[c]
		if _, err := operators.Person(s, "owners."+api.Short(c), &owner); err != nil {
			return err
		}
		x.Owners[c] = owner
		if r := s.Correction(c); r != nil {
			for _, one := range correct.MadeWith(s, r, time.Time{}) {
				x.Owners[one.ID] = cmp.Or(x.Owners[one.ID], owner)
			}
		}
	}
	if x.Of != "" {
		if _, err := correct.Seen(s, op, x.Of); err != nil {
			return api.BadField("of", incident.DescribeMissing("incident", x.Of))
		}
	}
	return nil
}

func checkReopen(s *state.State, _ *state.Operator, _ *incident.Incident, x *incident.Reopened) error {
	if x.Commander == "" {
		return nil
	}
	return operators.MayLead(s, "commander", &x.Commander)
}

// checkCorrections checks corrections that become part of an incident, and adds those that were
// made with them. id is "" for a new incident.
func checkCorrections(s *state.State, incidentID string, kind incident.Kind, ids *[]string) error {
	for i, id := range *ids {
		at, r := "corrections["+strconv.Itoa(i)+"]", s.Correction(id)
		switch {
		case r == nil:
			return api.BadField(at, incident.DescribeMissing("correction", id))
		case s.Book().IncidentOf(id) != "" && s.Book().IncidentOf(id) != incidentID:
			return api.BadField(at, "Correction "+id+" already belongs to another incident. Leave it out, or merge the two incidents.")
		case r.Mode != correction.Shadow && kind == incident.Exercise:
			return api.BadField(at, "Correction "+id+" restricts real traffic, so it cannot be part of an exercise. Use a correction in shadow mode, which only counts requests.")
		}
		*ids = slicesx.AppendUnique(*ids, r.Held...)
	}
	return nil
}

func checkDescribed(s *state.State, _ *state.Operator, in *incident.Incident, x *incident.Described) error {
	return checkCorrections(s, in.ID, in.Kind, &x.Corrections)
}

// checkOpen checks what a new incident names. splitFrom is the incident whose corrections it may take over, or "".
func checkOpen(s *state.State, op *state.Operator, splitFrom string, x *incident.OpenSpec) error {
	if err := checkCorrections(s, splitFrom, x.Kind, &x.Corrections); err != nil {
		return err
	}
	if x.Commander != "" {
		if err := operators.MayLead(s, "commander", &x.Commander); err != nil {
			return err
		}
	}
	for i, id := range x.Cases {
		if _, err := seenCase(s, op, id); err != nil {
			return api.BadField("cases["+strconv.Itoa(i)+"]", incident.DescribeMissing("case", id))
		}
	}
	return checkNeed(s, x.Marking)
}

// postIncident opens an incident, from triage cases or directly.
func (c *Service) postIncident(cl *core.Call, spec incident.OpenSpec) error {
	c.fleet.SubjectMeant(&spec.Subject)
	if err := c.fleet.CheckKeys("subject.keys", spec.Subject.Keys); err != nil {
		return err
	}
	id := ""
	var warnings []string
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		warnings = nil
		if err := checkOpen(s, cl.Op, "", &spec); err != nil {
			return nil, err
		}
		if in, same := s.Book().OpenedFrom(&spec); in != nil && s.Book().Sees(s.ReaderOf(cl.Op), in) {
			taken := slices.DeleteFunc(slices.Clone(spec.Cases), func(id string) bool { return s.Book().Case(id).Incident == "" })
			already := fmt.Sprintf("Case %s is already part of incident %s, which %s created.", strings.Join(taken, ", "), in.ID, s.NameOf(in.OpenedBy))
			if same {
				id, warnings = in.ID, []string{already + " No second incident was created."}
				return nil, nil
			}
			p := api.NewProblem("out_of_order", already+" Nothing was changed.")
			p.Field, p.Hint = "cases", "Continue in the existing incident: andon incidents show "+in.ID
			return nil, p
		}
		id = s.Book().NextIncident()
		drafts, err := Draft(s, cl.Op, &incident.Opened{Incident: id, OpenSpec: spec}, now)
		return append(drafts, awareBy(s, id, spec.Kind, now.Truncate(time.Second), spec.Corrections, now)...), err
	})
	if err != nil {
		return err
	}
	return c.made(cl, id, warnings...)
}

// made answers with a new incident. If the operator may not see it, the answer only has its
// basic fields, with its id.
func (c *Service) made(cl *core.Call, id string, warnings ...string) error {
	cl.W.Header().Set("Location", "/api/v1/incidents/"+id)
	v := core.Read(c.Core, func(s *state.State) api.Incident {
		return api.Incident{IncidentRow: rowOf(s, cl.Op, s.Book().Incident(id), c.EarliestNow())}
	})
	if err := c.showIncident(cl, http.StatusCreated, id, warnings...); err != nil {
		return cl.Reply(http.StatusCreated, v) // the incident was created, so this must not look like a failure
	}
	return nil
}

// getIncidents lists incidents, newest first. Exercises are left out unless requested.
func (c *Service) getIncidents(cl *core.Call) error {
	q := cl.Query()
	model := c.fleet.ModelNames().ModelMeant(q.Get("model"))
	status, severity, kind := q.Get("status"), q.Get("severity"), cmp.Or(q.Get("kind"), string(incident.Real))
	near, open := q.Get("near_miss"), q.Get("open")
	lead := c.operators.IDOf(q.Get("commander"))
	words := strings.Fields(strings.ToLower(q.Get("q")))
	texts := q.Get("in") == "texts"
	if texts && len(words) == 0 {
		return core.BadQuery("q", "A search of timelines needs search words. Pass them in the q parameter.")
	}
	byModel, byOrg, byLead, org := q.Has("model"), q.Has("org"), q.Has("commander"), q.Get("org")
	fits := func(in *incident.Incident) bool {
		return (status == "" || string(in.Status) == status) && (severity == "" || string(in.Severity) == severity) && (kind == "all" || string(in.Kind) == kind) &&
			(near == "" || (in.NearMiss != nil) == (near == "true")) && (open == "" || (in.Status != incident.StatusClosed) == (open == "true")) &&
			(!byModel || slices.Contains(in.Subject.Models, model)) && (!byOrg || slices.Contains(in.Subject.Orgs, org)) &&
			(!byLead || in.Lead() == lead) && (texts || matches(in, words))
	}
	if texts {
		var p core.Page
		var err error
		c.View(func(s *state.State) {
			p, err = pageIncidents(q, s.Book())
		})
		if err != nil {
			return err
		}
		list, err := c.searchTexts(cl.R.Context(), cl.Op, words, p, fits)
		if err != nil {
			return err
		}
		return cl.Reply(http.StatusOK, list)
	}
	list := api.IncidentList{ByStatus: map[string]int{}, Incidents: []api.IncidentRow{}}
	err := core.Read(c.Core, func(s *state.State) error {
		r := s.ReaderOf(cl.Op)
		p, err := pageIncidents(q, s.Book())
		if err != nil {
			return err
		}
		for i := range c.places(open == "true") {
			c.YieldReadLock()
			in := s.Book().IncidentAt(i)
			if !fits(in) || !s.Book().Sees(r, in) {
				continue
			}
			list.Total++
			list.ByStatus[string(in.Status)]++
			switch {
			case i >= p.Below:
			case len(list.Incidents) < p.Limit:
				list.Incidents = append(list.Incidents, c.shownRow(cl.Op, in))
			default:
				list.After = list.Incidents[p.Limit-1].ID
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, list)
}

// shownRow is rowOf without incidents that the reader may not see.
func (c *Service) shownRow(op *state.Operator, in *incident.Incident) api.IncidentRow {
	s := c.State
	v := rowOf(s, op, in, c.EarliestNow())
	if !s.Book().Sees(s.ReaderOf(op), s.Book().Incident(v.MergedInto)) {
		v.MergedInto = ""
	}
	return v
}

func (c *Service) getIncident(cl *core.Call) error {
	return c.showIncident(cl, http.StatusOK, cl.R.PathValue("id"))
}

func (c *Service) getNearMisses(cl *core.Call) error {
	var list api.NearMissList
	c.View(func(s *state.State) {
		b := s.Book()
		r := s.ReaderOf(cl.Op)
		list = api.NearMissList{Patterns: b.NearMisses(func(in *incident.Incident) bool { return b.Sees(r, in) })}
	})
	return cl.Reply(http.StatusOK, list)
}

// postNote adds a note. If it has personal data, the ledger only gets a commitment to its
// text, so the text can be erased without changing the ledger.
func (c *Service) postNote(cl *core.Call, x api.NewNote) error {
	note := incident.Note{Text: x.Text, Personal: x.Personal, Refs: x.Refs, Marking: x.Marking, HappenedAt: core.UTC(x.HappenedAt)}
	if err := note.CheckText(); err != nil {
		return IncidentProblem(err)
	}
	var sealed map[string][]byte
	if x.Personal {
		name, value := ledger.Commit([]byte(x.Text))
		note.Text, note.Commitment, sealed = "", name, map[string][]byte{name: value}
	}
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		in, err := correct.Seen(s, cl.Op, id)
		if err != nil {
			return nil, err
		}
		if err := checkNeed(s, x.Marking); err != nil {
			return nil, err
		}
		drafts, err := Draft(s, cl.Op, &incident.On[incident.Note]{Incident: in.ID, Step: note}, now)
		if err == nil && sealed != nil {
			drafts[0].Body = core.Private{Body: drafts[0].Body, Values: sealed}
		}
		return drafts, err
	})
	if err != nil {
		return err
	}
	return c.showIncident(cl, http.StatusOK, id)
}

func (c *Service) postMerge(cl *core.Call, x api.IncidentMerge) error {
	return c.incidentStep(cl, func(s *state.State, in *incident.Incident) (incident.Event, error) {
		if _, err := correct.Seen(s, cl.Op, x.Into); err != nil {
			return nil, api.BadField("into", incident.DescribeMissing("incident", x.Into))
		}
		if lose := losesAccess(s, in, s.Book().Incident(x.Into)); len(lose) > 0 && !x.Confirm {
			p := api.NewProblem("loses_sight", fmt.Sprintf("The incidents were not merged, because fewer operators can see %s than %s. These operators would lose access: %s.", x.Into, in.ID, strings.Join(lose, ", ")))
			p.Field, p.Allowed = "confirm", lose
			p.Hint = "Add those operators to the need-to-know list of incident " + x.Into + ", or pass --confirm to merge anyway."
			return nil, p
		}
		return &incident.Merged{Incident: in.ID, Into: x.Into, Reason: x.Reason}, nil
	})
}

// maxLoseSight is how many people an error about a merge names.
const maxLoseSight = 20

// losesAccess returns the names of those who may see an incident but not the one that it is
// merged into.
func losesAccess(s *state.State, in, into *incident.Incident) (names []string) {
	for _, id := range s.OperatorList {
		op := s.Operators[id]
		if !op.Active() {
			continue
		}
		r := s.ReaderOf(op)
		if !s.Book().Sees(r, in) || s.Book().Sees(r, into) {
			continue
		}
		if len(names) == maxLoseSight {
			return append(names, "and others")
		}
		names = append(names, op.Name)
	}
	return names
}

func (c *Service) postSplit(cl *core.Call, x incident.SplitSpec) error {
	id := ""
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		from, err := correct.Seen(s, cl.Op, cl.R.PathValue("id"))
		if err != nil {
			return nil, err
		}
		if err := checkOpen(s, cl.Op, from.ID, &x.OpenSpec); err != nil {
			return nil, err
		}
		r := s.ReaderOf(cl.Op)
		for i, seq := range x.Entries {
			if !s.Book().Tells(r, from, seq) {
				return nil, api.BadField("entries["+strconv.Itoa(i)+"]", fmt.Sprintf("Entry %d is not on the timeline of incident %s. Check the entry number.", seq, from.ID))
			}
		}
		id = s.Book().NextIncident()
		return Draft(s, cl.Op, &incident.Split{Incident: id, From: from.ID, SplitSpec: x}, now)
	})
	if err != nil {
		return err
	}
	return c.made(cl, id)
}
