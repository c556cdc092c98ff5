package holds

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) statusRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListHolds, c.listHolds),
		core.Handle(ops.GetHold, c.getHold),
	}
}

// findRecord returns what the ledger says about a reported hold, or nil.
func findRecord(s *state.State, h *heldRequest) *state.HoldRecord {
	record := s.Holds.Get(h.ID)
	if record == nil || record.Gateway != h.Gateway {
		return nil
	}
	return record
}

// needsDecision reports whether an operator can still allow or reject a hold.
func (c *Service) needsDecision(s *state.State, h *heldRequest) bool {
	return h != nil && h.Outcome == "" && c.findRelease(s, h) == nil
}

// isSilent reports whether a hold's gateway has stopped repeating its report.
func (c *Service) isSilent(h *heldRequest) bool { return c.Cfg.Now().Sub(h.heard) > maxSilence }

// listWaiting returns the requests that are shown to operators, the one that has waited longest first.
func (c *Service) listWaiting(s *state.State) []heldRequest {
	waiting := slices.DeleteFunc(c.reports.listOpen(), func(h heldRequest) bool { return c.isSilent(&h) || !c.needsDecision(s, &h) })
	waiting = append(waiting, c.listPauseHolds(s)...)
	slices.SortFunc(waiting, func(a, b heldRequest) int { return cmp.Or(a.Since.Compare(b.Since), strings.Compare(a.ID, b.ID)) })
	return waiting
}

// findStatus combines the ledger's record of a hold with its gateway's reports. It returns nil if neither knows it.
func (c *Service) findStatus(s *state.State, id string) *api.HoldStatus {
	record := s.Holds.Get(id)
	h := c.reports.find(id)
	if record == nil && h == nil {
		return nil
	}
	if record == nil {
		return &api.HoldStatus{ID: id, Gateway: h.Gateway, RequestID: h.RequestID, Correction: h.Correction, Since: h.period.Since, Outcome: h.Outcome}
	}
	v := &api.HoldStatus{ID: id, Gateway: record.Gateway, RequestID: record.RequestID, Correction: record.Correction, Since: record.Since,
		Decision: record.Decision, DecidedAt: record.DecidedAt, Outcome: record.Outcome, Paused: record.IsPause, Stop: record.Stop}
	if record.Decision != "" {
		v.DecidedBy = s.LabelOf(cmp.Or(s.FindRequester(record.DecisionEntry), record.DecidedBy))
	}
	if h != nil && h.Gateway == record.Gateway && (v.Outcome == "" || v.Outcome == order.HoldUnknown) {
		v.Outcome = h.Outcome
	}
	return v
}

// ListOfRequest returns the holds of a request, oldest first. The caller must not hold the state's lock.
func (c *Service) ListOfRequest(requestID string) (holds []api.HoldStatus) {
	c.View(func(s *state.State) {
		ids := slices.Concat(s.Holds.OfRequest(requestID), c.reports.listOfRequest(requestID))
		slices.Sort(ids)
		for _, id := range slices.Compact(ids) {
			if v := c.findStatus(s, id); v != nil {
				holds = append(holds, *v)
			}
		}
	})
	slices.SortFunc(holds, compareStatuses)
	return holds
}

func compareStatuses(a, b api.HoldStatus) int {
	return cmp.Or(a.Since.Compare(b.Since), strings.Compare(a.ID, b.ID))
}

func (c *Service) listHolds(cl *core.Call) (api.HoldList, error) {
	list := api.HoldList{Holds: []order.Hold{}}
	wantsSteps := parseWantedSteps(cl.Query().Get("steps"))
	c.View(func(s *state.State) {
		for _, h := range c.listWaiting(s) {
			if !wantsSteps(&h.Hold) {
				h.Reason = ""
				h.Steps = nil
			}
			conceal(s, cl.Op, &h.Hold)
			list.Holds = append(list.Holds, h.Hold)
		}
		for id := range s.Holds.Unended {
			if v := c.findStatus(s, id); v.IsUnconfirmed() {
				list.Unconfirmed = append(list.Unconfirmed, *v)
			}
		}
	})
	slices.SortFunc(list.Unconfirmed, compareStatuses)
	err := c.auditReads(cl, list.Holds)
	if err != nil {
		return api.HoldList{}, err
	}
	return list, nil
}

func (c *Service) getHold(cl *core.Call) (api.HoldStatus, error) {
	id := cl.R.PathValue("id")
	v := core.Read(c.Core, func(s *state.State) *api.HoldStatus { return c.findStatus(s, id) })
	if v == nil {
		return api.HoldStatus{}, refuseUnknownHold(id)
	}
	return *v, nil
}

func refuseUnknownHold(id string) error {
	p := api.NewProblem("not_found", "No held request has the ID "+strconv.Quote(api.Short(id))+". It may have ended a while ago.")
	p.Hint = "To list the held requests, run: andon approvals held"
	return p
}
