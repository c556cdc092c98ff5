package notices

import (
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/reports"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

const (
	maxUntold         = 3  // customers among an incident's steps
	maxReportsChecked = 20 // for an address of such a customer
)

// listNamedOrgs returns the customers that a correction is aimed at. If it selects callers without saying whose they
// are, these are the organizations that its incident is about. in may be nil.
func listNamedOrgs(s *state.State, r *state.Record, in *incident.Incident) []string {
	if r.Action() == correction.ActionAllowOnly {
		return nil
	}
	orgs := slicesx.Union(r.Scope.Orgs, slicesx.Map(r.Scope.Keys, s.OrgOfKey), r.SessionOrgs())
	if len(orgs) == 0 && in != nil && r.Scope.NamesCallers() {
		orgs = in.Subject.Orgs
	}
	return slicesx.Filter(orgs, func(org string) bool {
		return org != "" && !order.ReservedOrg(org) && effect.AffectsOrg(&r.Correction, org, s.OrgOfKey)
	})
}

// listUntoldOrgs returns the customers that an incident's active corrections name, unless they have had a notice or
// an operator has discarded their draft.
func (c *Service) listUntoldOrgs(s *state.State, in *incident.Incident) (orgs []string) {
	corrections, _ := members(s, in.ID)
	for _, id := range corrections {
		if r := s.Correction(id); restricts(r, false) && !r.EndRecorded() && r.With == "" && c.fleet.IsApplied(s, r) {
			orgs = append(orgs, listNamedOrgs(s, r, in)...)
		}
	}
	decided := listDecidedOrgs(s, in.ID)
	return slices.DeleteFunc(slicesx.Union(orgs), func(org string) bool { return slices.Contains(decided, org) })
}

// listDecidedOrgs returns the customers that have had a notice about an incident, or whose draft an operator has discarded.
func listDecidedOrgs(s *state.State, incidentID string) (orgs []string) {
	_, threads := members(s, incidentID)
	for _, name := range threads {
		for _, n := range s.Notices.Of(name) {
			if isDecided(n) {
				orgs = append(orgs, n.Orgs...)
			}
		}
	}
	return orgs
}

// AddSteps adds the customers who should be told to an incident that the caller may see. The caller holds no lock.
func (c *Service) AddSteps(cl *core.Call, v *api.Incident) {
	if c.outbox == nil || v.MergedInto != "" || v.Kind == incident.Exercise {
		return
	}
	if v.ClosedAt.IsZero() {
		c.addFirstNotices(cl, v)
		c.addWithdrawalNotice(cl, v)
	}
	waiting := core.Read(c.Core, func(s *state.State) []string { return listOrgsAwaitingUpdate(s, v.ID) })
	if len(waiting) > 0 && cl.Op.MayCall(ops.SendNotice.Spec) == nil {
		v.OtherSteps = append(v.OtherSteps, api.Step{
			Says:   "a restriction has ended since your last notice to " + words.Few(waiting, maxUntold) + ", but another still applies, so Andon sends no final notice",
			Action: words.SendNotice.New().Flag("to", notice.Customers).Flag("incident", v.ID).Switch("preview"),
		})
	}
}

// listOrgsAwaitingUpdate returns the customers whose latest notice has a restriction that has ended since, while another
// still affects them. An update to customers needs an operator, whereas the last notice is sent automatically.
func listOrgsAwaitingUpdate(s *state.State, incidentID string) (orgs []string) {
	_, threads := members(s, incidentID)
	latest := map[string]*notice.Notice{}
	var drafted []string // A restriction that began after the notice shows only in the draft of an update.
	for _, name := range threads {
		for _, n := range s.Notices.Of(name) {
			if n.Waits() && n.Kind == notice.Update {
				drafted = append(drafted, n.Orgs...)
			}
			if n.Audience != notice.Customers || !isDecided(n) {
				continue
			}
			for _, org := range n.Orgs {
				if latest[org] == nil || !n.WrittenAt.Before(latest[org].WrittenAt) {
					latest[org] = n
				}
			}
		}
	}
	for org, n := range latest {
		ended := slicesx.Count(n.Corrections, func(id string) bool { return s.Correction(id).EndRecorded() })
		followsAccess := n.Shown != nil && len(n.Shown.Access) > 0 // Then Andon drafts an update if anything has changed.
		continues := ended < len(n.Corrections) && !followsAccess || slices.Contains(drafted, org)
		if n.Released() && n.Kind != notice.Last && ended > 0 && continues {
			orgs = append(orgs, org)
		}
	}
	slices.Sort(orgs)
	return orgs
}

// isDecided reports whether a notice was sent, or an operator has discarded it.
func isDecided(n *notice.Notice) bool {
	return n.Released() || n.WithdrawnBy != "" && n.WithdrawnBy != core.System
}

// addFirstNotices adds a step for each restricted customer that has had no notice.
func (c *Service) addFirstNotices(cl *core.Call, v *api.Incident) {
	orgs := core.Read(c.Core, func(s *state.State) []string { return c.listUntoldOrgs(s, s.Book().Incident(v.ID)) })
	if len(orgs) == 0 {
		return
	}
	dir, err := c.directory()
	if err != nil {
		c.complain("cannot read the contacts, so incidents do not suggest telling customers", err)
		return
	}
	for _, org := range orgs[:min(len(orgs), maxUntold)] {
		untold := api.UntoldCustomer{Org: org, To: dir.listContactsOf(org)}
		says := org + " has not been told about its restrictions"
		send := words.SendNotice.New().ListFlag("to", untold.To...)
		if len(untold.To) == 0 {
			says += ", and has no contact"
			address := notice.AnyAddress
			if email := c.findReportedEmail(cl, v.ID, org); email != "" {
				untold.To = []string{email}
				says += " except the address in a public report, which nobody has verified"
				address = email
			}
			send = send.Flag("to", address).Flag("org", org)
		}
		v.Untold = append(v.Untold, untold)
		if cl.Op.MayCall(ops.SendNotice.Spec) == nil {
			action := send.Flag("incident", v.ID).Switch("preview")
			v.OtherSteps = append(v.OtherSteps, api.Step{Says: "the customer " + says, Action: action})
		}
	}
}

// listContactsOf returns how an operator names the contacts of a customer in a notice.
func (d *directory) listContactsOf(org string) (names []string) {
	for name := range d.contacts {
		if slices.Contains(d.orgs[name], org) && !notice.Outside(d.audiences[name]) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, k := range d.customers {
		if k.Org == org {
			names = append(names, k.ID)
		}
	}
	return names
}

// findReportedEmail returns the newest address in an incident's public reports whose domain has a customer's name, or "".
func (c *Service) findReportedEmail(cl *core.Call, incidentID, org string) string {
	if cl.Op.MayCall(ops.GetReport.Spec) != nil {
		return ""
	}
	commitments := core.Read(c.Core, func(s *state.State) []string { return listReportContacts(s, cl.Op, incidentID) })
	for _, commitment := range commitments {
		email, err := c.readAddress(commitment)
		c.complain("cannot read the contact of a public report", err)
		email = strings.TrimSpace(email)
		if notice.CheckEmail(email) == "" && notice.DomainNames(email, org) {
			return email
		}
	}
	return ""
}

// listReportContacts returns the commitments to the contacts of an incident's newest reports that an operator may read.
func listReportContacts(s *state.State, op *state.Operator, incidentID string) (commitments []string) {
	book := s.Book()
	reader := s.ReaderOf(op)
	for _, r := range slices.Backward(s.Reports.All()) {
		if r.Contact == "" {
			continue
		}
		k := reports.CaseOf(s, r)
		if root := book.Root(k.Incident); root != nil && root.ID == incidentID && book.SeesCase(reader, k) {
			commitments = append(commitments, r.Contact)
		}
		if len(commitments) == maxReportsChecked {
			break
		}
	}
	return commitments
}
