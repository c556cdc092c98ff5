package alerts

import (
	"context"
	"slices"

	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/plan"
)

// pageData says whom a page is for. Telephone numbers are not in the ledger's entry, where they
// could not be erased: they are those of the plan in force when the page is sent.
type pageData struct {
	Person      string `json:"person"`
	Phone       string `json:"phone,omitempty"` // of the contact with that name, else of the team's contact
	Deputy      string `json:"deputy,omitempty"`
	DeputyPhone string `json:"deputy_phone,omitempty"`
	Roster      string `json:"roster"`
	Wakes       bool   `json:"wakes"`                // it is night for the person, and the page counts towards the limit
	InsteadOf   string `json:"instead_of,omitempty"` // who is on call, and has reached the limit
	OverBudget  bool   `json:"over_budget,omitzero"` // everyone has reached the limit
}

func (c *Service) pageData(ctx context.Context, p *triage.Page) *pageData {
	contacts := c.Contacts(ctx, &state.Operator{ID: core.System, Roles: authority.All})
	planned := core.Read(c.Core, func(s *state.State) *plan.Plan {
		return core.Planned(s)
	})
	phone := func(names ...string) string {
		if reach := contacts.Reach(names...); len(reach) > 0 && reach[0].Kind == "phone" {
			return reach[0].Address
		}
		return ""
	}
	d := &pageData{Person: p.Person, Deputy: p.Deputy, DeputyPhone: phone(p.Deputy), Roster: p.Roster, Wakes: p.Wakes(), InsteadOf: p.InsteadOf, OverBudget: p.OverBudget}
	if planned != nil {
		d.Phone = phone(p.Person, contactOf(planned, p.Team))
	}
	return d
}

// containment returns what a page about a case says of the temporary containment that a trigger has applied for its
// incident; "" if none is in force.
func (c *Service) containment(caseID string) string {
	return core.Read(c.Core, func(s *state.State) string {
		now := c.EarliestNow()
		k := s.Book().Case(caseID)
		if k == nil || k.Incident == "" {
			return ""
		}
		for _, f := range slices.Backward(s.Triggers.All()) {
			if f.Incident != k.Incident {
				continue
			}
			if r := s.Correction(f.Correction); r != nil && r.Status(now).Active() {
				return " Temporary containment " + r.ID + " " + standing(&r.Correction) + "." + c.describeDoubts(s, r)
			}
		}
		return ""
	})
}

// describeDoubts returns a sentence about why an active correction may not work, which begins with a space, or "" if
// there is no doubt. It names no caller, because alerts leave the installation. The caller holds mu.
func (c *Service) describeDoubts(s *state.State, r *state.Record) string {
	if r == nil || !r.Status(c.EarliestNow()).Active() {
		return ""
	}
	summaries := c.fleet.Assess(s, r).Summarize()
	if len(summaries) == 0 {
		return ""
	}
	return " Correction " + r.ID + " may not work, because " + words.And(summaries) + "."
}

// standing tells whoever is paged whether a correction that has not ended still restricts its callers.
func standing(c *correction.Correction) string {
	switch c.BackTo() {
	case correction.BackToNone:
		return "is active"
	case correction.BackToAll:
		return "is suspended by a restoration"
	}
	return "is suspended for some callers by a restoration"
}

// call returns the end of a page's text.
func (d *pageData) call() string {
	if d.Phone == "" {
		return " The plan has no phone number for " + d.Person + "."
	}
	return " Call " + d.Phone + "."
}
