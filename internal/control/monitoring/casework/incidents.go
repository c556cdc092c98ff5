package casework

import (
	"fmt"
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
	"andon/internal/ops"
	"andon/ledger"
)

func (c *Service) incidentRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.OpenIncident, c.openIncident),
		core.Handle(ops.GetIncident, c.getIncident),
		core.HandleBody(ops.AddNote, c.addNote),
		core.HandleBody(ops.MergeIncident, c.mergeIncident),
		core.HandleBody(ops.SplitIncident, c.splitIncident),
	}
}

// readIncident returns an incident as the operator may see it.
func (c *Service) readIncident(cl *core.Call, id string, warnings ...string) (api.Incident, error) {
	v, err := core.ReadPair(c.Core, func(s *state.State) (api.Incident, error) {
		in, err := correct.Seen(s, cl.Op, id)
		if err != nil {
			return api.Incident{}, err
		}
		v := c.viewIncident(s, cl.Op, in)
		v.Excluded = predictExclusion(s, cl.Op, in)
		v.Step = c.preferOutageStep(s, cl.Op, in.ID, v.Step)
		return v, nil
	})
	if err != nil {
		return api.Incident{}, err
	}
	setStep(&v.IncidentRow, v.Step)
	c.addContainment(cl.Op, &v.IncidentRow, c.Containments.Await(cl.R.Context(), id))
	if v.Status == incident.StatusContained && v.MatchingRequests.IsHarming() {
		v.Warnings = append(v.Warnings, "The incident is marked as contained, but its corrections still let matching requests through. "+v.MatchingRequests.Describe())
	}
	if v.Advice != "" {
		v.Warnings = append(v.Warnings, v.Advice)
	}
	c.setNextFix(&v.IncidentRow)
	if isSevere(v.Severity, v.Kind) && len(v.Corrections) > 0 && v.ClosedAt.IsZero() {
		c.AwaitDrafts(cl.R.Context())
	}
	for _, add := range c.AddSteps {
		add(cl, &v)
	}
	c.preferDuty(cl.Op, &v)
	v.Warnings = append(warnings, v.Warnings...)
	return v, nil
}

// checkSeen returns an error unless the incident exists and the operator may see it.
func (c *Service) checkSeen(op *state.Operator, id string) error {
	return core.Read(c.Core, func(s *state.State) error {
		_, err := correct.Seen(s, op, id)
		return err
	})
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

// openIncident opens an incident, from triage cases or directly.
func (c *Service) openIncident(cl *core.Call, spec incident.OpenSpec) (api.Incident, error) {
	c.registry.SubjectMeant(&spec.Subject)
	if err := c.fleet.CheckKeys("subject.keys", spec.Subject.Keys); err != nil {
		return api.Incident{}, err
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
				id = in.ID
				warnings = []string{already + " No second incident was created."}
				return nil, nil
			}
			p := api.NewProblem("out_of_order", already+" Nothing was changed.")
			p.Field = "cases"
			p.Hint = "Continue in the existing incident: andon incidents show " + in.ID
			return nil, p
		}
		id = s.Book().NextIncident()
		drafts, err := Draft(s, cl.Op, &incident.Opened{Incident: id, OpenSpec: spec}, now)
		return append(drafts, awareBy(s, id, spec.Kind, now.Truncate(time.Second), spec.Corrections, now)...), err
	})
	if err != nil {
		return api.Incident{}, err
	}
	return c.readNewIncident(cl, id, warnings...), nil
}

// readNewIncident returns an incident that was just created, and sets the header Location. If the operator may not
// see the incident, the result only has its basic fields, because the command must not look like a failure.
func (c *Service) readNewIncident(cl *core.Call, id string, warnings ...string) api.Incident {
	cl.SetLocation(ops.GetIncident.Spec, id)
	v, err := c.readIncident(cl, id, warnings...)
	if err == nil {
		return v
	}
	return core.Read(c.Core, func(s *state.State) api.Incident {
		return api.Incident{IncidentRow: rowOf(s, cl.Op, s.Book().Incident(id), c.EarliestNow())}
	})
}

func (c *Service) getIncident(cl *core.Call) (api.Incident, error) {
	return c.readIncident(cl, cl.R.PathValue("id"))
}

// addNote adds a note. If it has personal data, the ledger only gets a commitment to its
// text, so the text can be erased without changing the ledger.
func (c *Service) addNote(cl *core.Call, x api.NewNote) (api.Incident, error) {
	note := incident.Note{Text: x.Text, Personal: x.Personal, Refs: x.Refs, Marking: x.Marking, HappenedAt: core.UTC(x.HappenedAt)}
	if err := note.CheckText(); err != nil {
		return api.Incident{}, IncidentProblem(err)
	}
	var sealed map[string][]byte
	if x.Personal {
		name, value := ledger.Commit([]byte(x.Text))
		note.Text = ""
		note.Commitment = name
		sealed = map[string][]byte{name: value}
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
		return api.Incident{}, err
	}
	return c.readIncident(cl, id)
}

func (c *Service) mergeIncident(cl *core.Call, x api.IncidentMerge) (api.Incident, error) {
	return c.incidentStep(cl, func(s *state.State, in *incident.Incident) (incident.Event, error) {
		if _, err := correct.Seen(s, cl.Op, x.Into); err != nil {
			return nil, api.BadField("into", incident.DescribeMissing("incident", x.Into))
		}
		if lose := losesAccess(s, in, s.Book().Incident(x.Into)); len(lose) > 0 && !x.Confirm {
			p := api.NewProblem("loses_sight", fmt.Sprintf("The incidents were not merged, because fewer operators can see %s than %s. These operators would lose access: %s.", x.Into, in.ID, strings.Join(lose, ", ")))
			p.Field = "confirm"
			p.Allowed = lose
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

func (c *Service) splitIncident(cl *core.Call, x incident.SplitSpec) (api.Incident, error) {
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
		return api.Incident{}, err
	}
	return c.readNewIncident(cl, id), nil
}
