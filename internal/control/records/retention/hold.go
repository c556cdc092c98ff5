package retention

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/records/evidence"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/plan"
)

func (c *Service) holdRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.PlaceLegalHold, c.placeLegalHold),
		core.Handle(ops.ReleaseLegalHold, c.releaseLegalHold),
		core.Handle(ops.ConfirmClock, c.confirmClock),
	}
}

const (
	MaxRetentionHolds = 1000 // in force at the same time
	maxOwnHolds       = 100  // of these, placed by one operator
	everything        = state.HoldOfEverything
	clockSlack        = time.Hour // largest difference between the clock and the time that an operator gives
)

// holdable returns the incident of what a legal hold should cover, if any. For something
// that the operator may not see, the error is the same as if it did not exist.
func (c *Service) holdable(s *state.State, op *state.Operator, of string) (in string, err error) {
	kinds := slices.DeleteFunc(append([]string{everything}, plan.RetentionClasses...), func(class string) bool { return class == "requests" && !c.requests.IsOn() })
	none := func() error {
		return api.BadField("of", strconv.Quote(api.Short(of))+" cannot be placed under a legal hold. Use a class of records, the word everything, or the ID of an incident (i-7), an evidence snapshot (e-3) or a concern (k-2).", kinds...).WithNear(of)
	}
	kind, _, _ := strings.Cut(of, "-")
	switch {
	case of == "requests" && !c.requests.IsOn():
		return "", api.BadField("of", "Legal holds cannot cover requests, because gateways store them. To keep requests longer, increase gateway.record.keep on the gateways, store them in ClickHouse with control.requests.store, or take an evidence snapshot.", kinds...)
	case slices.Contains(kinds, of):
		return "", nil
	case kind == "i":
		if _, err := correct.Seen(s, op, of); err != nil {
			return "", none()
		}
		return of, nil
	case kind == "e":
		x, err := evidence.EvidenceFor(s, op, of)
		if err != nil {
			return "", none()
		}
		return x.Incident, nil
	case kind == "k" && casework.ReadsConcerns(s, op) && s.Concern.Concerns[of] != nil:
		return "", nil
	}
	return "", none()
}

// placeLegalHold places a legal hold. It applies from its ledger entry on.
func (c *Service) placeLegalHold(cl *core.Call, b api.NewRecordHold) (api.RecordHold, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.RecordHold{}, err
	}
	if err := api.CheckLine("reference", b.Reference, 300); err != nil {
		return api.RecordHold{}, err
	}
	id := ""
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		in, err := c.holdable(s, cl.Op, b.Of)
		if err != nil {
			return nil, err
		}
		n := 0
		own := 0
		for _, h := range s.Retention.Holds {
			if h.Applies(now) {
				n++
				if h.By == cl.Op.ID {
					own++
				}
			}
		}
		switch {
		case own >= maxOwnHolds: // one operator cannot use them all up
			return nil, api.NewProblem("too_many_holds", fmt.Sprintf("You already have %d active legal holds, which is the limit per operator. Release some, place a hold on a whole class of records, or ask another operator to place a hold on %s.", own, everything))
		case n >= MaxRetentionHolds:
			return nil, api.NewProblem("too_many_holds", fmt.Sprintf("There are already %d active legal holds, which is the limit. Place a hold on a whole class of records, or on %s, instead.", n, everything))
		}
		id = "lh-" + strconv.Itoa(s.Retention.Numbers.Number(len(s.Retention.Holds)+1))
		held := entry.HeldBody{ID: id, Of: b.Of, Incident: in, Reason: b.Reason, Reference: b.Reference}
		return []core.Draft{{Kind: entry.TypeRetentionHeld, Body: held}}, nil
	})
	if err != nil {
		return api.RecordHold{}, err
	}
	placed := c.showHold(id)
	placed.NotKept = core.Read(c.Core, func(s *state.State) string { return describeNotKept(s, placed.Of) })
	return placed, nil
}

func (c *Service) showHold(id string) api.RecordHold {
	return core.Read(c.Core, func(s *state.State) api.RecordHold {
		return *s.Retention.Hold(id)
	})
}

// releaseWhat is the payload of a release that needs approval.
type releaseWhat struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

func noHold(id string) error {
	return api.NewProblem("not_found", "There is no legal hold "+strconv.Quote(api.Short(id))+". To list legal holds, run: andon ledger retention")
}

func (c *Service) doRelease(s *state.State, op *state.Operator, b releaseWhat, _ time.Time) ([]core.Draft, error) {
	h := s.Retention.Hold(b.ID)
	if h == nil || !casework.SeesHold(s, op, h) {
		return nil, noHold(b.ID)
	}
	if !h.ReleasedAt.IsZero() {
		return nil, nil // already released
	}
	return []core.Draft{{Kind: entry.TypeRetentionReleased, Body: entry.ReleasedBody{ID: h.ID, Incident: h.Incident, By: op.ID, Reason: b.Reason}}}, nil
}

// releaseLegalHold releases a legal hold, with approvals if the rules for loosening
// demand them. Data that is past its time is erased HoldGrace later at the earliest.
func (c *Service) releaseLegalHold(cl *core.Call) (api.RecordHold, error) {
	if err := cl.StepUp("release a legal hold"); err != nil {
		return api.RecordHold{}, err
	}
	b, err := core.Decode[api.Lift](cl)
	if err != nil {
		return api.RecordHold{}, err
	}
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.RecordHold{}, err
	}
	id := cl.R.PathValue("id")
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		h := s.Retention.Hold(id)
		if h == nil || !casework.SeesHold(s, cl.Op, h) {
			return core.Wanted{}, noHold(id)
		}
		return core.Wanted{
			Question: authority.Question{Act: authority.Loosen},
			Do:       "release",
			Subject:  id,
			Says:     "release legal hold " + id + " on " + h.Of,
			What:     releaseWhat{id, b.Reason},
			Reason:   b.Reason,
		}, nil
	})
	if err != nil {
		return api.RecordHold{}, err
	}
	return c.showHold(id), nil
}

// clockFault is the name of the fault that shows a clockTrouble in the overview.
const clockFault = "retention clock"

// clockTrouble returns why erasures wait until an operator has checked the clock; "" if
// they do not. Either the ledger's time has jumped, or the clock is far ahead of it.
func clockTrouble(s *state.State, early time.Time) string {
	const confirm = ". Automatic erasure of old records is paused until an operator confirms the time: andon ledger retention clock"
	switch d := s.Retention.Doubt; {
	case !d.From.IsZero():
		return fmt.Sprintf("The audit log's time jumped from %s to %s", d.From.Format(time.RFC3339), d.To.Format(time.RFC3339)) + confirm
	case !s.Last.IsZero() && early.Sub(s.Last) > state.MaxClockGap:
		return fmt.Sprintf("The control plane's clock shows %s, more than a day after the last audit log entry at %s", early.Format(time.RFC3339), s.Last.UTC().Format(time.RFC3339)) + confirm
	}
	return ""
}

// confirmClock confirms the time after a jump. The operator has to give the time, so
// that a wrong clock does not confirm itself.
func (c *Service) confirmClock(cl *core.Call) (api.RetentionClock, error) {
	if err := cl.StepUp("confirm the clock by which records are erased"); err != nil {
		return api.RetentionClock{}, err
	}
	b, err := core.Decode[api.NewClockConfirmation](cl)
	if err != nil {
		return api.RetentionClock{}, err
	}
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.RetentionClock{}, err
	}
	if b.Now.IsZero() {
		return api.RetentionClock{}, api.BadField("now",
			"The current time is required. Read it from a clock on another machine, and send it in RFC 3339 format.")
	}
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		clock := c.Cfg.Now().UTC().Round(0)
		for name, t := range map[string]time.Time{"control plane's clock": clock, "audit log": now} {
			if d := t.Sub(b.Now); d > clockSlack || d < -clockSlack {
				return nil, api.BadField("now", fmt.Sprintf("The time was not confirmed, because you entered %s but the %s is at %s, which is more than %s away. Check your value, or correct the server's clock first.", b.Now.UTC().Format(time.RFC3339), name, t.Format(time.RFC3339), "1h"))
			}
		}
		if clockTrouble(s, c.EarliestNow()) == "" {
			return nil, nil // no confirmation is needed
		}
		return []core.Draft{{Kind: entry.TypeRetentionConfirmed, Body: entry.ConfirmedBody{Now: b.Now.UTC(), From: s.Retention.Doubt.From, Reason: b.Reason}}}, nil
	})
	if err != nil {
		return api.RetentionClock{}, err
	}
	c.SetFault(clockFault, "")
	v := core.Read(c.Core, func(s *state.State) api.RetentionClock {
		return retentionClock(s, c.EarliestNow())
	})
	return v, nil
}
