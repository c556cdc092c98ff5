package notices

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/monitoring/alerts"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/records/incidentaccount"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/account"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
	"andon/order"
	"andon/playbook"
)

// topic is what a thread is about, and what was said in it. It is a copy: it can be read without mu.
type topic struct {
	thread.Situation
	dir     *directory
	tlp     incident.TLP
	facts   incidentFacts
	threads []string         // its own name, and those that were merged into it
	notices []*notice.Notice // in the order of writing
	told    thread.Told

	keptVersions map[string][]string // by model: the versions that a restoration has kept stopped

	namedOrgs []string // the customers that its corrections name

	addresses      []*addressee // that its notices have named directly, followed by those of the notice that is being written
	knownAddresses int          // how many of them are in the ledger
	lastAddress    int          // the highest number that any such address has
}

// rootOf returns the thread that an incident, a correction or a run belongs to now.
func rootOf(s *state.State, id string) string {
	if in := s.Book().Root(cmp.Or(s.Book().IncidentOf(id), id)); in != nil {
		return in.ID
	}
	if r := s.Correction(id); r != nil && r.With != "" {
		return rootOf(s, r.With)
	}
	return id
}

// members returns the corrections of a thread, and the names that it has had.
func members(s *state.State, root string) (corrections, threads []string) {
	threads = []string{root}
	if run := paged.Get(&s.Playbook.Runs, root); run != nil {
		return run.Corrections(), threads
	}
	if s.Correction(root) != nil {
		corrections = []string{root}
	} else if s.Book().Incident(root) != nil {
		for _, in := range s.Book().Family(root) {
			threads = append(threads, in.ID)
			for _, k := range in.Corrections {
				if rootOf(s, k.ID) == root {
					corrections, threads = append(corrections, k.ID), append(threads, k.ID)
				}
			}
		}
	}
	for _, id := range corrections {
		if r := s.Correction(id); r != nil {
			corrections = append(corrections, r.Held...)
		}
	}
	corrections = slicesx.Filter(corrections, func(id string) bool { return !isPinOfStoppedModel(s, id, corrections) })
	return byNumber(corrections), slicesx.Union(threads)
}

func byNumber(ids []string) []string {
	slices.SortFunc(ids, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	return slices.Compact(ids)
}

// restricts reports whether a correction is a reason for a notice. A stop that a restoration has kept is not, because
// it restricts nobody further.
func restricts(r *state.Record, exercise bool) bool {
	return isNoticeable(r, exercise) && r.KeptBy == ""
}

// keepsWholeModels reports whether a correction keeps all versions of its models stopped after a restoration.
func keepsWholeModels(r *state.Record) bool {
	return isNoticeable(r, false) && r.KeptBy != "" && len(r.Scope.Versions) == 0
}

// isNoticeable reports whether callers notice a correction, or would if it was not an exercise. Notices
// never describe a quiet correction.
func isNoticeable(r *state.Record, exercise bool) bool {
	return r != nil && !r.Quiet && (r.Mode != correction.Shadow || exercise) && !slices.Equal(r.Scope.Orgs, []string{order.DrillOrg})
}

// topic reads a thread; root "" is a notice that stands alone. The caller holds writing, and not mu.
func (c *Service) topic(root string) (*topic, error) {
	dir, err := c.directory()
	if err != nil {
		return nil, err
	}
	t := &topic{Thread: root, Plan: dir.plan, dir: dir}
	models := c.registry.Catalog()
	c.View(func(s *state.State) {
		c.readTopic(s, t)
		c.readAccess(s, t, models)
		t.lastAddress = s.Notices.Customers.Addresses
	})
	if err := c.readAddressees(t, t.notices...); err != nil {
		return nil, err
	}
	for _, r := range t.Restrictions {
		if plain := r.Correction; !r.Ended {
			plain.Mode = ""
			r.SetFallbacks(c.preview.Instead(&plain))
		}
		if len(r.Instead) > 0 && t.Withholds == nil {
			t.Withholds = c.preview.Withholds()
		}
		if r.Params.Pin != "" && t.WithholdsVersion == nil {
			t.WithholdsVersion = c.preview.WithholdsVersion()
		}
		c.records.inform(r)
	}
	if err := c.hear(t); err != nil {
		return nil, err
	}
	t.setCustomers()
	return t, nil
}

func (c *Service) readTopic(s *state.State, t *topic) {
	own, threads := members(s, t.Thread)
	all := slices.Clone(own)
	for _, name := range threads {
		for _, n := range s.Notices.Of(name) {
			t.notices, all = append(t.notices, snapshot(n)), append(all, n.Corrections...)
		}
	}
	slices.SortStableFunc(t.notices, func(a, b *notice.Notice) int { return state.Number(a.ID, "n-") - state.Number(b.ID, "n-") })
	in, run := s.Book().Incident(t.Thread), paged.Get(&s.Playbook.Runs, t.Thread)
	if t.threads = threads; in != nil {
		t.Incident, t.Exercise, t.Closed = in.ID, in.Kind == incident.Exercise, in.Status == incident.StatusClosed
		t.facts = readIncidentFacts(s.Book(), in)
		tests := incidentaccount.ReadTests(s, in.ID)
		t.FixedVersions = findFixedVersions(tests)
		t.HidesTests = slices.ContainsFunc(tests, func(test account.Test) bool { return test.IsRestricted })
		t.NeedToKnow = s.RestrictedIncidents(in.ID) != nil
		if m := in.Marking; m != nil {
			t.tlp = m.TLP
		}
		t.Confidential = isConfidential(in.Marking)
	}
	keptAs := groupKeptStops(s, own)
	fresh, since := false, max(c.marks.Since, s.Notices.Stale)
	for _, id := range byNumber(all) {
		r := s.Correction(id)
		if keepsWholeModels(r) {
			x := restriction(s, r, !slices.Contains(own, id))
			x.Kept = true
			t.Restrictions = append(t.Restrictions, x)
		} else if restricts(r, t.Exercise) {
			x := restriction(s, r, !slices.Contains(own, id))
			x.Covered = preview.WithDependants(s, r, c.EarliestNow()).Except == nil
			x.KeptAs = keptAs[id]
			x.Unapplied = !t.Exercise && !c.fleet.IsApplied(s, r)
			t.Restrictions = append(t.Restrictions, x)
			t.namedOrgs = slicesx.AppendUnique(t.namedOrgs, listNamedOrgs(s, r, in)...)
			fresh = fresh || !r.EndRecorded() && appliedSince(r, since) && (in != nil || r.Kind == correction.Stop)
		}
	}
	if slices.ContainsFunc(t.Restrictions, func(r *thread.Restriction) bool { return r.Ended }) {
		t.OtherStops = listOtherStops(s, all, c.EarliestNow())
		t.keptVersions = listKeptVersions(s)
	}
	t.Quiet = !fresh || run != nil
	if run != nil {
		t.Closed = !run.Live()
	} else if in == nil {
		t.Closed = !slices.ContainsFunc(t.Restrictions, func(r *thread.Restriction) bool { return !r.Ended && !r.Kept })
	}
	t.AutoRelease = hasAutoRelease(s, own)
	t.Staff = staff(s, t, in, c.RecordTime(s))
}

// isConfidential reports whether an incident's marking, which may be nil, makes notices to outsiders wait for an approval.
func isConfidential(m *incident.Marking) bool {
	return m != nil && (m.Need != nil || m.TLP == "RED" || m.TLP == "AMBER+STRICT")
}

// hasAutoRelease reports whether one of a thread's corrections is active, and belongs to a playbook that releases the
// notices to customers.
func hasAutoRelease(s *state.State, own []string) bool {
	isActive := func(id string) bool { return slices.Contains(own, id) && !s.Correction(id).EndRecorded() }
	for _, r := range s.FindRuns(nil, slicesx.Map(own, s.Correction)...) {
		if r.Playbook.Release == playbook.ReleaseAuto && slices.ContainsFunc(r.Corrections(), isActive) {
			return true
		}
	}
	return false
}

// listOtherStops returns copies of the stops that refuse new requests now, except those with the given IDs.
func listOtherStops(s *state.State, own []string, now time.Time) (stops []*correction.Correction) {
	for _, r := range s.Unended {
		isOther := r.Level() >= 2 && (keepsWholeModels(r) || restricts(r, false) && !slices.Contains(own, r.ID))
		if isOther && r.Scope.Sessions == nil && r.Status(now).Enforced() {
			stops = append(stops, new(preview.WithDependants(s, r, now)))
		}
	}
	return stops
}

// appliedSince reports whether a correction was put in force at or after an entry. One that was
// recovered from a gateway is older than the restore.
func appliedSince(r *state.Record, entry uint64) bool {
	for i, h := range r.History {
		if h.Entry >= entry && (i == 0 && h.Action != "recovered" || h.Action == "restored") {
			return true
		}
	}
	return false
}

func restriction(s *state.State, r *state.Record, foreign bool) *thread.Restriction {
	x := core.NewRestriction(s, r)
	x.Foreign = foreign
	if slices.ContainsFunc(r.History, func(h api.Change) bool { return h.Action == "staged" }) {
		back := s.Restorations.Of(r.ID)
		x.Withdrawn = len(r.Returned) == 0 || back != nil && back.State == recovery.Tightened
	}
	if lift := r.LastLift; lift != nil && lift.Entry == r.History[len(r.History)-1].Entry {
		x.Announce = lift.Announce
	} else if back := s.Restorations.Of(r.ID); back != nil && !x.Ended && len(r.Returned) > 0 {
		x.Announce = back.Announcements()
	}
	if fleet.EndMoves(s, r) {
		x.ExpiresAt = time.Time{}
		for i := len(r.History) - 1; i > 0 && r.History[i].Action == "extended"; i-- { // nothing that readers are told
			x.Changed = r.History[i-1].At
		}
	}
	keys := &state.State{Keys: map[string]*state.KeyRecord{}} // what Reaches reads, for use without mu
	for _, id := range r.Scope.Keys {
		keys.Keys[id] = s.CopyOwner(id)
	}
	x.AppliedTo = core.Periods(s, r)
	x.Reaches = func(org string) bool { return effect.AffectsOrg(&x.Correction, org, keys.OrgOfKey) }
	if len(r.Params.Linked) > 0 {
		x.Links = func(org string) bool { return effect.CanFollowToOrg(&x.Correction, org) }
	}
	return x
}

// staff returns the contacts of those who are on call, command the incident, were paged about it, or
// own a restricted model. If Andon cannot send to a person, the team's contact is told, too. One who has
// only a phone number is a recipient all the same, so that they are listed among those to call.
func staff(s *state.State, t *topic, in *incident.Incident, now time.Time) []string {
	if t.Plan == nil {
		return nil
	}
	names := map[string]bool{}
	add := func(person, team string) {
		if len(t.dir.channels(person)) > 0 {
			names[person] = true
		}
		if x := t.Plan.Team(team); x != nil && !t.dir.sendable(person) && len(t.dir.channels(x.Contact)) > 0 {
			names[x.Contact] = true
		}
	}
	for i := range t.Plan.Rosters {
		r := &t.Plan.Rosters[i]
		on, _ := r.OnCall(now) // a roster that cannot be read has a gap
		first := ""
		if on = alerts.WithTaken(s.Alert.Taken, r.Name, on, now); len(on) > 0 {
			first = on[0]
		}
		add(first, r.Team)
	}
	for i := range t.Plan.Models {
		m := &t.Plan.Models[i]
		if slices.ContainsFunc(t.Restrictions, func(r *thread.Restriction) bool {
			return len(r.Scope.Models) == 0 || slices.ContainsFunc(r.Scope.Models, m.Called)
		}) {
			add("", m.Owner)
		}
	}
	if in != nil {
		add(commander(s, in.ID), "")
		for _, id := range in.Cases {
			for _, person := range s.Notices.ListPaged(id) {
				add(person, "")
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// commander returns the name of an incident's commander; "" if there is none.
func commander(s *state.State, id string) string {
	if in := s.Book().Root(id); in != nil {
		for _, held := range in.Roles {
			if held.Role == incident.Commander && held.Until.IsZero() {
				return state.AccountName(s, held.Operator)
			}
		}
	}
	return ""
}

// heard is what the contacts of a thread have heard in its first released notices.
type heard struct {
	told    thread.Told
	notices int
	last    uint64 // Order of the last of them
}

// hear sets what the contacts of a topic have heard.
func (c *Service) hear(t *topic) error {
	released := slices.DeleteFunc(slices.Clone(t.notices), func(n *notice.Notice) bool { return !n.Released() })
	slices.SortFunc(released, func(a, b *notice.Notice) int { return cmp.Compare(a.Order, b.Order) })
	h := c.watch.heard[t.Thread]
	if h == nil || h.notices > len(released) || released[h.notices-1].Order != h.last { // another thread was merged into it
		h = &heard{told: thread.Told{}}
	}
	for _, n := range released[h.notices:] {
		all, err := c.outbox.Status(n)
		if err != nil && !errors.Is(err, store.ErrNotFound) { // lost recipients have their alarm
			return err
		}
		parties := make([]thread.Party, len(all))
		for i := range all {
			parties[i] = all[i].Party
		}
		h.told.Add(n, parties)
		h.notices, h.last, c.watch.heard[t.Thread] = h.notices+1, n.Order, h
	}
	t.told = h.told
	return nil
}
