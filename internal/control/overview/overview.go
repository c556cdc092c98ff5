package overview

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// Read performs a GET on a path below /api/v1 as the caller. into points to a value of the
// answer's type.
type Read func(address string, into any) error

// maker builds an overview.
type maker struct {
	read Read
	now  time.Time
	me   api.Operator
	out  *api.Overview

	standing func(id string) *correction.Correction // finds one that is in force or scheduled; nil: out lists them all

	duty    api.OnCall
	current api.PlanVersion
	staff   *api.OperatorList // nil until it is read

	forked []string // gateways that report a fork of the ledger
}

// correctionsMost is how many corrections the answer lists. What waits is searched in all
// of them.
const correctionsMost = 500

// standingList is the list of corrections in force or scheduled.
const standingList = "/corrections?state=active&state=scheduled"

// Make builds the overview. It leaves out what the caller may not read or what is not
// configured. Other failures are listed in the answer; only a failure to read the gateways
// or the corrections is an error.
func Make(read Read, now time.Time) (*api.Overview, error) {
	return (&maker{read: read, now: now}).make(0)
}

// begin starts the overview with the gateways.
func (m *maker) begin() error {
	var ps api.PointList
	err := m.read("/points", &ps)
	m.out = &api.Overview{At: m.now, Revision: ps.Revision, Points: ps.Points, Trouble: ps.Trouble,
		Waiting: []api.WaitingItem{}, Incidents: []api.OpenIncident{}, OnCall: []string{}, Rosters: []api.OnCallRoster{}}
	return err
}

// make is Make. With a limit above 0, it lists only so many corrections, and items of each kind.
func (m *maker) make(limit int) (_ *api.Overview, err error) {
	if err := m.begin(); err != nil {
		return nil, err
	}
	read, out := m.read, m.out
	var cs api.CorrectionList
	if limit > 0 {
		cs.Corrections, err = m.readSome(limit)
	} else {
		err = read(standingList, &cs)
		out.Corrections, out.Revision = cs.Corrections, max(out.Revision, cs.Revision)
	}
	if err != nil {
		return nil, err
	}
	for _, x := range []struct {
		what, path string
		into       any
	}{{"who you are", "/whoami", &m.me}, {"rosters", "/on-call", &m.duty}, {"the plan", "/plan", &m.current}} {
		if err := read(x.path, x.into); err != nil {
			m.failed(x.what, err)
		}
	}
	for _, part := range []struct {
		what string
		read func() ([]api.WaitingItem, error)
	}{
		{"witnesses", m.forks}, {"probes", m.probes}, {"restorations", m.restorations}, {"held calls", m.holds}, {"what was recovered", m.recovered}, {"approvals", m.approvals}, {"", m.answered}, {"", m.lapsed}, {"", m.ratifications}, {"custody cases", m.custody}, {"decisions", m.decisions}, {"runs", m.runs}, {"tasks", m.tasks},
		{"incidents", m.incidents}, {"notices", m.notices}, {"triage cases", m.triage}, {"concerns", m.concerns}, {"legal orders and appeals", m.outside}, {"", m.onCall}, {"", m.plan}, {"alerts", m.alerts}, {"the certificate authority", m.authorities},
		{"drills", m.drills}, {"after-action reviews", m.afterActions},
		{"reviews", m.reviews}, // of what is done already
	} {
		items, err := part.read()
		if err != nil {
			m.failed(part.what, err)
		}
		out.Waiting = append(out.Waiting, items...)
	}
	m.order()
	if out.Corrections = cs.Corrections; limit > 0 {
		shorten(out, limit)
	}
	m.everyTaker()
	for i := range out.Waiting {
		t := &out.Waiting[i]
		t.Effect = cmp.Or(t.Effect, t.Says)
	}
	if len(out.Corrections) > correctionsMost {
		out.Corrections = out.Corrections[:correctionsMost]
		out.Next = out.Corrections[correctionsMost-1].ID
	}
	return out, nil
}

// order adds the gateways, and sorts what waits by urgency.
func (m *maker) order() {
	out := m.out
	gateways := m.gateways()
	inTrouble := slices.DeleteFunc(slices.Clone(gateways), func(t api.WaitingItem) bool { return !t.Late })
	out.Waiting = append(out.Waiting, slices.DeleteFunc(gateways, func(t api.WaitingItem) bool { return t.Late })...)
	slices.SortStableFunc(out.Waiting, func(a, b api.WaitingItem) int { // within a kind: the caller's own first, then overdue ones, then by time
		switch {
		case a.Kind != b.Kind:
			return 0
		case a.Yours != b.Yours:
			return first(a.Yours)
		case a.Late != b.Late:
			return first(a.Late)
		case a.Due.IsZero() != b.Due.IsZero():
			return first(b.Due.IsZero())
		}
		return a.Due.Compare(b.Due)
	})
	// Problems that keep commands from running come first. Gateways in trouble come after
	// everything else that cannot wait.
	at := slices.IndexFunc(out.Waiting, func(t api.WaitingItem) bool {
		return !slices.Contains([]string{"ledger", "probe", "restoration", "hold", "backup", "restored"}, t.Kind)
	})
	if at < 0 {
		at = len(out.Waiting)
	}
	out.Waiting = slices.Insert(out.Waiting, at, inTrouble...)
	if out.Trouble != "" {
		out.Waiting = slices.Insert(out.Waiting, 0, api.WaitingItem{Kind: "control", Late: true, Says: out.Trouble})
	}
}

// first sorts an item with a property before one without it.
func first(has bool) int {
	if has {
		return -1
	}
	return 1
}

// failed records what could not be read. What the caller may not read is listed apart, and it is
// no failure if the control plane does not have it.
func (m *maker) failed(what string, err error) {
	p := api.AsProblem(err)
	if p.Status == http.StatusForbidden && what != "" && what != "concerns" { // only auditors know of those
		m.out.Hidden = append(m.out.Hidden, what)
	}
	if p.Status != http.StatusForbidden && p.Status != http.StatusNotFound && p.Status != http.StatusMethodNotAllowed {
		m.out.Unread = append(m.out.Unread, what+": "+cmp.Or(p.Detail, p.Title))
	}
}

// fully adds to a text about a correction in force what the correction does and whom it
// affects.
func (m *maker) fully(says, id string) string {
	var c *correction.Correction
	if m.standing != nil {
		c = m.standing(id)
	} else if at := slices.IndexFunc(m.out.Corrections, func(v api.Correction) bool { return v.ID == id }); at >= 0 {
		c = &m.out.Corrections[at].Correction
	}
	if c != nil {
		if full := state.CorrectionFully(c); !strings.Contains(says, full) {
			return says + " (" + id + ": " + full + ")"
		}
	}
	return says
}

func (m *maker) incidents() (out []api.WaitingItem, err error) {
	var got api.IncidentList
	err = m.read("/incidents?open=true&kind=all", &got)
	if err == nil && got.After != "" { // newer ones must not hide the worst
		var worst api.IncidentList
		err = m.read("/incidents?open=true&severity=SEV-1&limit=10&after="+got.After, &worst)
		got.Incidents = append(got.Incidents, worst.Incidents...)
		m.out.MoreIncidents = max(0, got.Total-len(got.Incidents))
	}
	for _, i := range got.Incidents {
		m.out.Incidents = append(m.out.Incidents, api.OpenIncident{IncidentRow: i})
		t := api.WaitingItem{Kind: "incident", ID: i.ID, Do: cmp.Or(i.NextCommand, "andon incident show "+i.ID), Route: "GET /api/v1/incidents/" + i.ID,
			Says: i.ID + " " + string(i.Severity) + " " + strings.ReplaceAll(string(i.Status), "_", " ") + ": " + i.Title + " (" + words.Plural(int64(i.InForce), "correction") + " in force)"}
		if i.Again != "" {
			t.Says, t.Late = strings.Replace(t.Says, ": ", ", "+i.Again+": ", 1), true
		}
		if t.Yours = m.me.ID != "" && i.Lead == m.me.ID; i.Lead == "" {
			t.Says += ", without a commander"
		}
		if strings.HasPrefix(t.Do, "andon approve ") { // that request is an item of its own, and does not wait for the commander
			t.Do = "andon incident show " + i.ID
			if !t.Yours {
				t.For = "the approval of " + strings.Fields(i.NextCommand)[2]
			}
		} else if i.Lead != "" {
			m.waitsFor(&t, []string{m.nameOf(i.Lead)}, 0)
		}
		if i.NextStep != "" {
			t.Effect = t.Says + "; next: " + strings.TrimLeft(strings.TrimPrefix(i.NextStep, i.Again), ";: ")
		}
		out = append(out, inExercise(t, i.Kind == incident.Exercise))
	}
	slices.SortStableFunc(out, func(a, b api.WaitingItem) int { return strings.Compare(urgency(&a), urgency(&b)) })
	return out, err
}

// urgency sorts incidents: the most severe first, exercises last.
func urgency(t *api.WaitingItem) string {
	if says, exercise := strings.CutPrefix(t.Says, exerciseMark); exercise {
		return "~" + says[len(t.ID):]
	}
	return t.Says[len(t.ID):]
}
