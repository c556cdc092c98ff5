package notices

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// Who has been told of an incident. Other services add the rows of filings and peer bundles.

const (
	maxToldCustomers = 200         // rows of customers; those that are untold come first
	maxUrgentThreads = 20          // incidents and stops that are searched for untold safety-critical systems
	deliveryGrace    = time.Minute // how long a notice may be queued before its recipient is urgent
)

// AddTold adds to an incident what its dependent systems, customers, partners and outside contacts have been told. It
// needs the incident's Reach. The caller may see the incident, and holds no lock.
func (c *Service) AddTold(cl *core.Call, v *api.Incident) {
	if c.outbox == nil || v.MergedInto != "" || v.Kind == incident.Exercise || cl.Op.MayCall(ops.ListNotices.Spec) != nil {
		return
	}
	list, err := c.readToldList(v.ID)
	if err != nil {
		c.complain("cannot read the recipients of notices, so incidents do not show who has been told", err)
		v.Warnings = append(v.Warnings, "Andon cannot read who has received this incident's notices. Check the control plane's log.")
		return
	}
	v.Told = slices.Concat(v.Told, list.listDependents(), list.listCustomers(), c.listWithoutContact(list), list.listPartners(v.Reach), list.listOutsiders(len(v.Reach) > 0))
}

// listUrgent returns the safety-critical systems that a correction restricts, and that no notice has reached.
func (c *Service) listUrgent(op *state.Operator) (urgent []api.ToldRow, err error) {
	if c.outbox == nil {
		return nil, nil
	}
	roots := core.Read(c.Core, func(s *state.State) []string { return c.listCriticalThreads(s, op) })
	for _, root := range roots {
		list, err := c.readToldList(root)
		if err != nil {
			return nil, err
		}
		for _, row := range list.listDependents() {
			if row.Urgent {
				row.Incident = root
				urgent = append(urgent, row)
			}
		}
	}
	return urgent, nil
}

func isSafetyCritical(d *plan.Dependant) bool { return d.Criticality == "safety" }

// listCriticalThreads returns the newest threads that an operator may see, and that may restrict a safety-critical system.
func (c *Service) listCriticalThreads(s *state.State, op *state.Operator) (roots []string) {
	var orgs []string
	for _, d := range core.Planned(s).DependantsOf(nil, nil) {
		if isSafetyCritical(d) {
			orgs = append(orgs, d.Orgs...)
		}
	}
	if len(orgs) == 0 {
		return nil
	}
	for _, r := range slices.Backward(c.Unended(s)) {
		hasThread := r.Kind == correction.Stop || s.Book().IncidentOf(r.ID) != ""
		affects := func(org string) bool { return effect.AffectsOrg(&r.Correction, org, s.OrgOfKey) }
		if hasThread && restricts(r, false) && slices.ContainsFunc(orgs, affects) && !s.HiddenFrom(op, r.ID, r.With) {
			roots = slicesx.AppendUnique(roots, rootOf(s, r.ID))
		}
		if len(roots) == maxUrgentThreads {
			break
		}
	}
	return roots
}

// addressed is a notice to one contact.
type addressed struct {
	notice *notice.Notice
	state  string // of its most advanced delivery
}

// toldList has a thread's notices by recipient.
type toldList struct {
	*topic
	now        time.Time
	byContact  map[string][]addressed
	byOrg      map[string][]addressed // to customers
	untoldOrgs []string               // those that its active corrections name
}

// readToldList reads a thread without c.writing, so that it never waits for a notice to be written.
func (c *Service) readToldList(root string) (*toldList, error) {
	dir, err := c.directory()
	if err != nil {
		return nil, err
	}
	l := &toldList{
		topic:     &topic{Thread: root, Plan: dir.plan, dir: dir},
		now:       c.Cfg.Now(),
		byContact: map[string][]addressed{},
		byOrg:     map[string][]addressed{},
	}
	models := c.registry.Catalog()
	c.View(func(s *state.State) {
		c.readTopic(s, l.topic)
		c.readAccess(s, l.topic, models)
		if in := s.Book().Incident(root); in != nil {
			l.untoldOrgs = c.listUntoldOrgs(s, in)
		}
	})
	for _, r := range l.Restrictions {
		c.records.inform(r)
	}
	l.setCustomers()
	for _, n := range l.notices {
		if n.WithdrawnBy == core.System || n.Audience == notice.Staff {
			continue
		}
		statuses, err := c.status(n)
		if err != nil {
			return nil, err
		}
		for i := range statuses {
			l.index(n, &statuses[i])
		}
	}
	return l, nil
}

func (l *toldList) index(n *notice.Notice, status *delivery.Status) {
	message := addressed{n, status.Best().State}
	l.byContact[status.Contact] = append(l.byContact[status.Contact], message)
	if notice.Outside(status.Audience) || status.Audience == notice.Staff {
		return
	}
	for _, org := range slicesx.Union(status.Orgs, l.dir.orgs[status.Contact]) {
		l.byOrg[org] = append(l.byOrg[org], message)
	}
}

func (l *toldList) listMessagesTo(contacts []string) (messages []addressed) {
	for _, contact := range contacts {
		messages = append(messages, l.byContact[contact]...)
	}
	return messages
}

// toldStates lists the states of a released notice, the least advanced first.
var toldStates = []string{api.ToldFailed, api.ToldQueued, api.ToldSent, api.ToldAcknowledged}

func (m addressed) findToldState() string {
	switch m.state {
	case notice.Answered:
		return api.ToldAcknowledged
	case notice.Sent:
		return api.ToldSent
	case notice.Failed:
		return api.ToldFailed
	}
	return api.ToldQueued
}

// newToldRow returns a party's row. isRestricted means that a correction of the thread affects it now.
func (l *toldList) newToldRow(kind, name string, messages []addressed, isRestricted bool) api.ToldRow {
	row := api.ToldRow{Kind: kind, Name: name, State: api.ToldNothing}
	released := slicesx.Filter(messages, func(m addressed) bool { return m.notice.Released() })
	if len(released) > 0 {
		last := slices.MaxFunc(released, func(a, b addressed) int {
			progress := slices.Index(toldStates, a.findToldState()) - slices.Index(toldStates, b.findToldState())
			return cmp.Or(cmp.Compare(a.notice.Order, b.notice.Order), progress)
		})
		row.Message = last.notice.ID
		row.At = last.notice.ReleasedAt
		if !isRestricted || last.notice.Kind != notice.Last {
			row.State = last.findToldState()
		}
		if !last.notice.Followed {
			row.Due = last.notice.NextUpdate
		}
	}
	for _, m := range messages {
		if m.notice.Waits() {
			row.Draft = m.notice.ID
			row.Action = words.ApproveNotice.On(row.Draft)
		}
	}
	if row.Action == nil && row.State == api.ToldFailed {
		row.Action = words.ShowNotice.On(row.Message)
	}
	return row
}

// suggestNotice gives the row of an untold party without a draft the command that writes one.
func (l *toldList) suggestNotice(row *api.ToldRow, to []string) {
	if row.Action == nil && row.State == api.ToldNothing && len(to) > 0 {
		row.Action = words.SendNotice.New().ListFlag("to", to...).Flag("incident", l.Thread).Switch("preview")
	}
}

func (l *toldList) listDependents() (rows []api.ToldRow) {
	for _, d := range l.Plan.DependantsOf(nil, nil) {
		hits := l.ListAffecting(thread.Party{Audience: notice.Dependants, Orgs: d.Orgs, Models: d.Models}, l.told)
		messages := l.listMessagesTo(d.Contacts)
		if len(hits) == 0 && !slices.ContainsFunc(messages, func(m addressed) bool { return m.notice.Released() }) {
			continue
		}
		row := l.newToldRow(api.ToldDependent, d.Name, messages, len(hits) > 0)
		if len(hits) > 0 && !row.IsTold() && !hasReceivedAny(messages) {
			row.Due = findNoticeDeadline(d, hits)
			isOnItsWay := row.State == api.ToldQueued && l.now.Sub(row.At) < deliveryGrace
			row.Urgent = isSafetyCritical(d) && !isOnItsWay
			l.suggestNotice(&row, []string{d.Name})
		}
		rows = append(rows, row)
	}
	return rows
}

// hasReceivedAny reports whether a message has arrived since the last one that said that all restrictions have ended.
func hasReceivedAny(messages []addressed) bool {
	var ended uint64
	for _, m := range messages {
		if m.notice.Kind == notice.Last {
			ended = max(ended, m.notice.Order)
		}
	}
	return slices.ContainsFunc(messages, func(m addressed) bool {
		return m.notice.Order > ended && (m.state == notice.Sent || m.state == notice.Answered)
	})
}

// findNoticeDeadline returns when a system that was promised advance notice should have had it, or zero.
func findNoticeDeadline(d *plan.Dependant, hits []*thread.Restriction) time.Time {
	if d.Notice == 0 {
		return time.Time{}
	}
	deadlines := slicesx.Map(hits, func(r *thread.Restriction) time.Time {
		return timex.Later(r.AppliedAt, r.StartsAt.Add(-time.Duration(d.Notice)))
	})
	return slices.MinFunc(deadlines, time.Time.Compare)
}

// listCustomers returns the rows of the organizations that belong to no dependent system.
func (l *toldList) listCustomers() (rows []api.ToldRow) {
	restricted := map[string]bool{}
	for _, p := range l.Affected(notice.Customers) {
		for _, org := range p.Orgs {
			restricted[org] = restricted[org] || len(l.ListAffecting(thread.Party{Audience: p.Audience, Orgs: []string{org}, Models: p.Models}, l.told)) > 0
		}
	}
	for _, org := range l.untoldOrgs {
		restricted[org] = true
	}
	for _, org := range slicesx.Union(slices.Collect(maps.Keys(restricted)), slices.Collect(maps.Keys(l.byOrg))) {
		row := l.newToldRow(api.ToldCustomer, org, l.byOrg[org], restricted[org])
		isRelevant := restricted[org] || row.Message != "" || row.Draft != ""
		if isRelevant && len(l.Plan.DependantsOf(nil, []string{org})) == 0 {
			rows = append(rows, row)
		}
	}
	untold := slicesx.Filter(rows, func(row api.ToldRow) bool { return !row.IsTold() })
	rows = append(untold, slicesx.Filter(rows, api.ToldRow.IsTold)...)
	rows = rows[:min(len(rows), maxToldCustomers)]
	for i := range rows {
		if rows[i].State == api.ToldNothing && rows[i].Action == nil {
			l.suggestNotice(&rows[i], l.dir.listContactsOf(rows[i].Name))
		}
	}
	return rows
}

func (l *toldList) listPartners(reach []api.ReachRow) (rows []api.ToldRow) {
	if l.Plan == nil {
		return nil
	}
	for _, p := range l.Plan.Partners {
		hosting := slicesx.FindPointer(reach, func(r *api.ReachRow) bool { return r.Kind == api.ReachPartner && r.Name == p.Name })
		row := l.newToldRow(api.ToldPartner, p.Name, l.listMessagesTo(p.Contacts), hosting != nil)
		if hosting != nil && !hosting.Due.IsZero() {
			row.Due = hosting.Due
		}
		if hosting != nil || row.Message != "" || row.Draft != "" {
			l.suggestNotice(&row, []string{p.Name})
			rows = append(rows, row)
		}
	}
	return rows
}

// listOutsiders returns the rows of the contacts at authorities and peers. Those without any message are listed only
// while a model is stopped.
func (l *toldList) listOutsiders(isModelStopped bool) (rows []api.ToldRow) {
	kinds := map[string]string{notice.Authorities: api.ToldAuthority, notice.Peers: api.ToldPeer}
	for _, contact := range slices.Sorted(maps.Keys(l.dir.contacts)) {
		row := l.newToldRow(kinds[l.dir.audiences[contact]], contact, l.byContact[contact], false)
		if row.Kind != "" && (isModelStopped || row.Message != "" || row.Draft != "") {
			rows = append(rows, row)
		}
	}
	return rows
}
