package casework

import (
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

const shownCaseEntries = 100

func (c *Service) caseRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.OpenCase, c.openCase),
		core.Handle(ops.GetTriageCase, c.getTriageCase),
		core.HandleBody(ops.GroupSignals, c.groupSignals),
		core.HandleBody(ops.AssessCase, c.assessCase),
		core.HandleBody(ops.CloseCase, c.closeCase),
		core.HandleBody(ops.ReopenCase, c.reopenCase),
		core.HandleBody(ops.JoinCase, c.joinCase),
	}
}

// readCase returns a case with its signals and its latest entries.
func (c *Service) readCase(cl *core.Call, id string) (api.TriageCase, error) {
	v, err := c.describeCase(cl.R.Context(), cl.Op, id, true)
	if err != nil {
		return api.TriageCase{}, err
	}
	v.Evidence = c.DescribeEvidence(cl.Op, id)
	var latest []seek
	c.View(func(s *state.State) {
		k := s.Book().Case(id)
		v.Threat = threatOf(s, k)
		for _, seq := range k.Entries[max(0, len(k.Entries)-shownCaseEntries):] {
			latest = append(latest, seek{seq: seq})
		}
	})
	v.Entries, err = c.readTimeline(cl.R.Context(), latest, "")
	return v, err
}

func (c *Service) getTriageCase(cl *core.Call) (api.TriageCase, error) {
	return c.readCase(cl, cl.R.PathValue("id"))
}

// seenSignals returns an error if the operator may not see one of the signals.
func seenSignals(s *state.State, op *state.Operator, ids []string) error {
	for i, id := range ids {
		if _, err := seenSignal(s, op, id); err != nil {
			return api.BadField("signals["+strconv.Itoa(i)+"]", incident.DescribeMissing("signal", id))
		}
	}
	return nil
}

// openCase opens a case manually.
func (c *Service) openCase(cl *core.Call, x incident.CaseSpec) (api.TriageCase, error) {
	id := ""
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if err := seenSignals(s, cl.Op, x.Signals); err != nil {
			return nil, err
		}
		if err := checkNeed(s, x.Marking); err != nil {
			return nil, err
		}
		if x.Owner != "" {
			if _, err := operators.Person(s, "owner", &x.Owner); err != nil {
				return nil, err
			}
		}
		if x.Marking != nil && !x.Marking.Allows(s.ReaderOf(cl.Op)) {
			return nil, api.BadField("marking.need_to_know", "You are not on the need-to-know list, so you could not see the new case. Add yourself to the list.")
		}
		id = s.Book().NextCase()
		return Draft(s, cl.Op, &incident.CaseOpened{Case: id, CaseSpec: x}, now)
	})
	if err != nil {
		return api.TriageCase{}, err
	}
	cl.SetLocation(ops.GetTriageCase.Spec, id)
	return c.readCase(cl, id)
}

// changeCase records an event of the case in the path, and returns the case.
func (c *Service) changeCase(cl *core.Call, makeEvent func(s *state.State, id string) (incident.Event, error)) (api.TriageCase, error) {
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if _, err := seenCase(s, cl.Op, id); err != nil {
			return nil, err
		}
		event, err := makeEvent(s, id)
		if err != nil {
			return nil, err
		}
		return Draft(s, cl.Op, event, now)
	})
	if err != nil {
		return api.TriageCase{}, err
	}
	return c.readCase(cl, id)
}

func (c *Service) groupSignals(cl *core.Call, x api.TriageSignals) (api.TriageCase, error) {
	return c.changeCase(cl, func(s *state.State, id string) (incident.Event, error) {
		return &incident.CaseGrouped{Case: id, Signals: x.Signals}, seenSignals(s, cl.Op, x.Signals)
	})
}

func (c *Service) assessCase(cl *core.Call, x api.TriageAssessment) (api.TriageCase, error) {
	return c.changeCase(cl, func(s *state.State, id string) (incident.Event, error) {
		if x.Owner != "" {
			if _, err := operators.Person(s, "owner", &x.Owner); err != nil {
				return nil, err
			}
		}
		return &incident.CaseAssessed{Case: id, Severity: x.Severity, Owner: x.Owner, Text: x.Text}, nil
	})
}

func (c *Service) closeCase(cl *core.Call, x api.TriageClosing) (api.TriageCase, error) {
	return c.changeCase(cl, func(s *state.State, id string) (incident.Event, error) {
		if x.Of != "" {
			if _, err := seenCase(s, cl.Op, x.Of); err != nil {
				return nil, api.BadField("of", incident.DescribeMissing("case", x.Of))
			}
		}
		return &incident.CaseClosed{Case: id, Reason: x.Reason, Text: x.Text, Of: x.Of}, nil
	})
}

func (c *Service) reopenCase(cl *core.Call, x api.Lift) (api.TriageCase, error) {
	return c.changeCase(cl, func(s *state.State, id string) (incident.Event, error) {
		return &incident.CaseReopened{Case: id, Reason: x.Reason}, nil
	})
}

// joinCase adds a case to an existing incident.
func (c *Service) joinCase(cl *core.Call, x api.TriageJoining) (api.TriageCase, error) {
	return c.changeCase(cl, func(s *state.State, id string) (incident.Event, error) {
		if _, err := correct.Seen(s, cl.Op, x.Incident); err != nil {
			return nil, api.BadField("incident", incident.DescribeMissing("incident", x.Incident))
		}
		in := s.Book().Root(x.Incident)
		return &incident.CaseJoined{Case: id, Incident: in.ID, Reason: x.Reason}, nil
	})
}
