package casework

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
)

const shownCaseEntries = 100

// showTriage answers with a case, its signals and its latest entries.
func (c *Service) showTriage(cl *core.Call, status int, id string) error {
	var k *incident.Case
	var err error
	var v api.TriageCase
	var want []seek
	c.View(func(s *state.State) {
		k, err = seenCase(s, cl.Op, id)
		if err == nil {
			v = c.queueFor(cl.Op).view(k, true)
			v.Step, v.Threat = nextOf(s, cl.Op, k, c.EarliestNow()), threatOf(s, k)
			for _, seq := range k.Entries[max(0, len(k.Entries)-shownCaseEntries):] {
				want = append(want, seek{seq: seq})
			}
		}
	})
	if err != nil {
		return err
	}
	v.Step = c.skipEmptySearch(cl, v.Incident, v.Step)
	if x := v.Signals; v.Status == incident.CaseNew && len(x) > 0 && defaultcase.IsCopy(x[0].By, x[0].Dedup) {
		v.Step = cmp.Or(defaultcase.SuggestStep(x[0].Type, x[0].Request, &x[0].Subject), v.Step)
	}
	v.NextStep = v.Step.Line()
	if v.Entries, err = c.readTimeline(cl.R.Context(), want, ""); err != nil {
		return err
	}
	return cl.Reply(status, v)
}

func (c *Service) getTriage(cl *core.Call) error {
	return c.showTriage(cl, http.StatusOK, cl.R.PathValue("id"))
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

// postTriage opens a case manually.
func (c *Service) postTriage(cl *core.Call, x incident.CaseSpec) error {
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
		return err
	}
	cl.W.Header().Set("Location", "/api/v1/cases/"+id)
	return c.showTriage(cl, http.StatusCreated, id)
}

// caseStep runs a command on the case in the path and answers with the case.
func caseStep[T any](c *Service, cl *core.Call, event func(s *state.State, id string, x T) (incident.Event, error)) error {
	x, err := core.Decode[T](cl)
	if err != nil {
		return err
	}
	id := cl.R.PathValue("id")
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if _, err := seenCase(s, cl.Op, id); err != nil {
			return nil, err
		}
		e, err := event(s, id, x)
		if err != nil {
			return nil, err
		}
		return Draft(s, cl.Op, e, now)
	})
	if err != nil {
		return err
	}
	return c.showTriage(cl, http.StatusOK, id)
}

func (c *Service) postTriageSignals(cl *core.Call) error {
	return caseStep(c, cl, func(s *state.State, id string, x api.TriageSignals) (incident.Event, error) {
		return &incident.CaseGrouped{Case: id, Signals: x.Signals}, seenSignals(s, cl.Op, x.Signals)
	})
}

func (c *Service) postTriageAssess(cl *core.Call) error {
	return caseStep(c, cl, func(s *state.State, id string, x api.TriageAssessment) (incident.Event, error) {
		if x.Owner != "" {
			if _, err := operators.Person(s, "owner", &x.Owner); err != nil {
				return nil, err
			}
		}
		return &incident.CaseAssessed{Case: id, Severity: x.Severity, Owner: x.Owner, Text: x.Text}, nil
	})
}

func (c *Service) postTriageClose(cl *core.Call) error {
	return caseStep(c, cl, func(s *state.State, id string, x api.TriageClosing) (incident.Event, error) {
		if x.Of != "" {
			if _, err := seenCase(s, cl.Op, x.Of); err != nil {
				return nil, api.BadField("of", incident.DescribeMissing("case", x.Of))
			}
		}
		return &incident.CaseClosed{Case: id, Reason: x.Reason, Text: x.Text, Of: x.Of}, nil
	})
}

func (c *Service) postTriageReopen(cl *core.Call) error {
	return caseStep(c, cl, func(s *state.State, id string, x api.Lift) (incident.Event, error) {
		return &incident.CaseReopened{Case: id, Reason: x.Reason}, nil
	})
}

// postTriageJoin adds a case to an existing incident.
func (c *Service) postTriageJoin(cl *core.Call) error {
	return caseStep(c, cl, func(s *state.State, id string, x api.TriageJoining) (incident.Event, error) {
		if _, err := correct.Seen(s, cl.Op, x.Incident); err != nil {
			return nil, api.BadField("incident", incident.DescribeMissing("incident", x.Incident))
		}
		in := s.Book().Root(x.Incident)
		return &incident.CaseJoined{Case: id, Incident: in.ID, Reason: x.Reason}, nil
	})
}
