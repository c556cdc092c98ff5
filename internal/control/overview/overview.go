package overview

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/logstream"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Source answers a request as the caller. Its result has the type of the operation's response.
type Source func(request *ops.Message) (any, error)

// maker builds an overview.
type maker struct {
	downGateways []api.WaitingItem // see listDownGateways

	source Source
	brief  bool // whether corrections are listed in their brief form
	now    time.Time
	me     api.Operator
	out    *api.Overview

	standing func(id string) *correction.Correction // finds one that is in force or scheduled; nil: out lists them all

	hasDraft func(run, step string) bool // whether a notice of a playbook step needs approval; nil: unknown

	listExposed func() []api.ExposedVersion // the faulty versions that callers can get; nil: unknown

	listCheckable func() []api.Correction // the corrections in which problem.FindInFleet looks

	faults    []core.Fault
	logStream *logstream.Stream // the control plane's server log; nil: unknown

	summarize func() ([]api.Correction, *api.CorrectionSummary) // nil unless the caller has asked for a summary

	formerUnchecked []api.Point // the unchecked tool calls of gateways that have left or restarted

	duty    api.OnCall
	current api.PlanVersion
	staff   *api.OperatorList // nil until it is read

	incompleteUntil time.Time // when a backup was restored, while changes that it lacks wait to be adopted

	forked []string // gateways that report a fork of the ledger

	ranks map[itemKey]problem.Rank // of the items whose rank differs from that of their kind

	assumed map[itemKey]bool // the items whose severity Andon only assumes

	sharedOutages map[itemKey]*api.Outage // of the items whose problem affects several models of a provider
}

// read sends a request to the maker's source. After an error, the response is the zero value.
func read[Out any](m *maker, request ops.Request[Out]) (Out, error) {
	result, err := m.source(request.Message)
	if err != nil {
		return *new(Out), err
	}
	return result.(Out), nil
}

// listCorrections returns the request for all corrections.
func (m *maker) listCorrections() ops.Request[api.CorrectionList] {
	return ops.Call(ops.ListCorrections).WithFlag("brief", m.brief)
}

// listStanding returns the request for the corrections that are in force or scheduled.
func (m *maker) listStanding() ops.Request[api.CorrectionList] {
	return m.listCorrections().With("state", "active", "scheduled")
}

// Make builds the overview. It leaves out what the caller may not read or what is not
// configured. Other failures are listed in the answer; only a failure to read the gateways
// or the corrections is an error.
func Make(source Source, now time.Time) (*api.Overview, error) {
	m := &maker{source: source, now: now}
	m.listCheckable = func() []api.Correction { return m.out.Corrections }
	return m.make(0)
}

// begin starts the overview with the gateways.
func (m *maker) begin() error {
	ps, err := read(m, ops.Call(ops.ListPoints))
	m.out = &api.Overview{
		At:        m.now,
		Revision:  ps.Revision,
		Points:    ps.Points,
		Trouble:   ps.Trouble,
		Cluster:   ps.Cluster,
		Waiting:   []api.WaitingItem{},
		Incidents: []api.OpenIncident{},
		OnCall:    []string{},
		Rosters:   []api.OnCallRoster{},
	}
	return err
}

// make is Make. With a limit above 0, it lists only so many corrections, and items of each kind.
func (m *maker) make(limit int) (*api.Overview, error) {
	if err := m.begin(); err != nil {
		return nil, err
	}
	out := m.out
	listed, err := m.readCorrections(limit)
	if err != nil {
		return nil, err
	}
	m.readCommon()
	for _, part := range []struct {
		what string
		read func() ([]api.WaitingItem, error)
	}{
		{"witnesses", m.forks},
		{"probes", m.probes},
		{"actuators", m.actuators},
		{"usage sources", m.usageSources},
		{"restorations", m.restorations},
		{"held calls", m.holds},
		{"what was recovered", m.recovered},
		{"agent sessions", m.agents},
		{"approvals", m.approvals},
		{"", m.answered},
		{"", m.lapsed},
		{"", m.ratifications},
		{"custody cases", m.custody},
		{"decisions", m.decisions},
		{"runs", m.runs},
		{"tasks", m.tasks},
		{"incidents", m.incidents},
		{"", m.listFaultyVersions},
		{"filings", m.filings},
		{"notices", m.notices},
		{"triage cases", m.triage},
		{"models", m.models}, // after the cases, which stand for most outages
		{"limits", m.limits}, // after the cases, because a limit that refuses may be doing its job
		{"changes", m.listChanges},
		{"concerns", m.concerns},
		{"legal orders and appeals", m.outside},
		{"monitors", m.listFailingMonitors},
		{"", m.onCall},
		{"", m.plan},
		{"alerts", m.alerts},
		{"the certificate authority", m.authorities},
		{"drills", m.drills},
		{"after-action reviews", m.afterActions},
		{"reviews", m.reviews}, // of what is done already
	} {
		items, err := part.read()
		if err != nil {
			m.failed(part.what, err)
		}
		out.Waiting = append(out.Waiting, items...)
	}
	m.mergeOutages()
	m.addOwnProblems()
	m.rankItems()
	out.Corrections = listed
	if limit > 0 {
		shorten(out, limit)
	}
	m.everyTaker()
	for i := range out.Waiting {
		t := &out.Waiting[i]
		t.Do = t.Action.Command()
		t.Or = t.OrAction.Command()
		t.Effect = cmp.Or(t.Effect, t.Details, t.Says)
	}
	return out, nil
}

// readCommon reads what many parts of the overview need: the caller, the rosters and the plan.
func (m *maker) readCommon() {
	var err error
	m.me, err = read(m, ops.Call(ops.GetCurrentOperator))
	if err != nil {
		m.failed("who you are", err)
	}
	m.duty, err = read(m, ops.Call(ops.GetOnCall))
	if err != nil {
		m.failed("rosters", err)
	}
	m.current, err = read(m, ops.Call(ops.GetPlan))
	if err != nil {
		m.failed("the plan", err)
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
		m.out.UnreadParts = append(m.out.UnreadParts, what)
	}
}

// setEffect sets the details of an item, and its effect: the details after a lead that repeats the item's first line.
func setEffect(t *api.WaitingItem, lead, separator, details string) {
	t.Effect, t.Details = words.Join(separator, lead, details), details
}

// describe sets the effect of an item that is about a correction.
func (m *maker) describe(t *api.WaitingItem, lead, id string) {
	setEffect(t, lead, " ", m.inFull(lead, id))
}

// inFull says in parentheses what a correction in force does and whom it affects; "" if said has all of that.
func (m *maker) inFull(said, id string) string {
	var c *correction.Correction
	if m.standing != nil {
		c = m.standing(id)
	} else if at := slices.IndexFunc(m.out.Corrections, func(v api.Correction) bool { return v.ID == id }); at >= 0 {
		c = &m.out.Corrections[at].Correction
	}
	if c != nil {
		if full := c.Title(); !strings.Contains(said, full) {
			return "(" + id + ": " + full + ")"
		}
	}
	return ""
}

func (m *maker) incidents() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListIncidents).WithFlag("open", true).With("kind", "all"))
	if err == nil && got.After != "" { // newer ones must not hide the worst
		request := ops.Call(ops.ListIncidents).WithFlag("open", true).With("severity", "SEV-1").With("limit", "10")
		var worst api.IncidentList
		worst, err = read(m, request.With("after", got.After))
		got.Incidents = append(got.Incidents, worst.Incidents...)
		m.out.MoreIncidents = max(0, got.Total-len(got.Incidents))
	}
	for _, i := range got.Incidents {
		m.out.Incidents = append(m.out.Incidents, api.OpenIncident{IncidentRow: i})
	}
	slices.SortStableFunc(got.Incidents, compareUrgency)
	for i := range got.Incidents {
		out = append(out, m.incidentItem(&got.Incidents[i]))
	}
	return out, err
}

// compareUrgency sorts incidents: the most severe first, and exercises last.
func compareUrgency(a, b api.IncidentRow) int {
	if a.Kind != b.Kind {
		return first(b.Kind == incident.Exercise)
	}
	again := func(i api.IncidentRow) int { return first(i.Again != "") }
	return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.Status, b.Status),
		cmp.Compare(again(a), again(b)), cmp.Compare(a.Title, b.Title))
}

func (m *maker) incidentItem(i *api.IncidentRow) api.WaitingItem {
	status := words.Join(", ", string(i.Status), i.Again, words.Plural(int64(i.InForce), "active correction"))
	if i.Lead == "" {
		status += ", no incident lead"
	}
	about := strconv.Quote(i.Title) + " (" + status + ")"
	t := api.WaitingItem{
		Kind:     problem.Incident.Name,
		ID:       i.ID,
		Action:   words.ShowIncident.On(i.ID),
		Route:    ops.GetIncident.Spec.RequestLine(i.ID),
		Says:     string(i.Severity) + " incident " + i.ID + ": " + about,
		Late:     i.Again != "",
		Yours:    m.me.ID != "" && i.Lead == m.me.ID,
		Title:    "Incident: " + about,
		Severity: string(i.Severity),
		Since:    i.OpenedAt,
		Chore:    i.Status == incident.StatusResolved && i.Again == "",
	}
	mayLackCorrections := i.OpenedAt.Before(m.incompleteUntil) // The recovered ones may be containing it.
	isObserved := i.Again != "" || i.MatchingRequests.IsHarming() && !i.Status.Contained()
	if isObserved || !i.Status.Contained() && i.InForce == 0 && !mayLackCorrections {
		m.noteHarm(&t)
	}
	if i.Assumed && i.Again == "" {
		m.noteAssumed(&t)
	}
	if i.Kind == incident.Exercise {
		t.Title = "EXERCISE: " + about
	}
	var action *api.Action // that the reader can take
	if i.Step != nil {
		step := *i.Step
		step.Again = "" // Says has it
		t.Step, t.Effect = &step, t.Says+"; next: "+step.Line()
		if step.Who == "" {
			action = step.Action
		}
	}
	if action.Is(words.Approve) { // that request is an item of its own, and does not wait for the commander
		if !t.Yours {
			t.For = "the approval of " + action.ID
		}
	} else {
		t.Action = cmp.Or(action, t.Action)
		if i.Lead != "" {
			m.waitsFor(&t, []string{m.nameOf(i.Lead)}, 0)
		}
	}
	return inExercise(t, i.Kind == incident.Exercise)
}
