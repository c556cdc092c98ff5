package console

import (
	"encoding/json/v2"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/plan"
)

// night is when the pages of these tests are made.
var night = time.Date(2026, 12, 21, 3, 14, 7, 0, time.UTC)

// answers are what the API says, by path and query, or else by path. A string is sent as it is.
type answers map[string]any

func (a answers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v, ok := a[strings.TrimPrefix(r.URL.RequestURI(), "/api/v1")]
	if !ok {
		v, ok = a[strings.TrimPrefix(r.URL.Path, "/api/v1")]
	}
	if !ok {
		v = api.NewProblem("not_found", "there is nothing at "+r.URL.Path)
	}
	if p, ok := v.(*api.Problem); ok {
		w.WriteHeader(p.Status)
	}
	if text, ok := v.(string); ok {
		_, _ = w.Write([]byte(text))
		return
	}
	_ = json.MarshalWrite(w, v)
}

var tags = regexp.MustCompile(`<[^>]*>`)

// wholePage returns a page with its frame.
func (a answers) wholePage(t *testing.T, path string) string {
	t.Helper()
	if a["/whoami"] == nil {
		a["/whoami"] = api.Operator{ID: "op-1", Name: "ann", Role: "commander", Roles: []string{"commander"}}
	}
	h, err := New(Config{API: a, Now: func() time.Time { return night }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	return w.Body.String()
}

// markup returns the main part of a page.
func (a answers) markup(t *testing.T, path string) string {
	t.Helper()
	_, main, _ := strings.Cut(a.wholePage(t, path), "<main")
	main, _, _ = strings.Cut(main, "</main>")
	return "<main" + main
}

// page returns the text of a page.
func (a answers) page(t *testing.T, path string) string {
	t.Helper()
	return strings.Join(strings.Fields(html.UnescapeString(tags.ReplaceAllString(a.markup(t, path), " "))), " ")
}

func says(t *testing.T, page string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(page, text) {
			t.Errorf("the page does not say %q, but: %s", text, page)
		}
	}
}

// silentFleet is a fleet of two gateways, one of which has been silent for four minutes and lacks
// a correction.
func silentFleet() *api.Overview {
	at := func(state string) api.Effect {
		return api.Effect{Desired: 2, Enforcing: 1, Stale: 1, Points: []api.PointEffect{{Name: "gw-1", State: "synced"}, {Name: "gw-2", State: state}}}
	}
	one := func(id string, revision uint64, org, state string) api.Correction {
		return api.Correction{ID: id, Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Orgs: []string{org}}, State: "active", CurrentStatus: api.CorrectionStatus{Phase: api.PhaseEnforced}, Revision: revision, Effect: at(state),
			Assessment: &api.Assessment{Verdict: api.VerdictDoubtful, Doubts: []api.Doubt{{Code: api.DoubtGatewayUnconfirmed, Text: "Gateway gw-2 is disconnected."}}}}
	}
	return &api.Overview{Revision: 841, Points: []api.Point{
		{Name: "gw-1", State: "synced", Revision: 841, Live: 412, LastSeen: night, Lease: night.Add(12 * time.Second)},
		{Name: "gw-2", State: "stale", Revision: 839, Live: 398, LastSeen: night.Add(-4 * time.Minute), Lease: night.Add(-4*time.Minute + 15*time.Second), Models: []string{"sim-large"}},
	}, Corrections: []api.Correction{one("c-38", 700, "acme", "synced"), one("c-40", 841, "globex", "stale")}}
}

func TestASilentGatewayOnItsPage(t *testing.T) {
	a := answers{"/overview": silentFleet()}
	a["/points"] = api.PointList{Revision: 841, Points: silentFleet().Points}
	a["/corrections"] = api.CorrectionList{Corrections: silentFleet().Corrections[1:]}
	a["/models"] = api.ModelList{Models: []api.Model{{Name: "sim-large", OnStale: "refuse"}, {Name: "sim-small", OnStale: "hold"}}}
	page := a.page(t, "/gateways/gw-2")
	says(t, page, "gw-2 has been disconnected for 4 min", "It refuses requests for sim-large.", "is 2 revisions behind", "Running requests 398 at 03:10", "Expired at 03:10", "Organization globex blocked Not received", "andon emergency sign", "--model sim-large", "When the gateway reconnects")
	says(t, a.page(t, "/gateways/gw-1"), "gw-1 enforces revision 841")
	says(t, a.page(t, "/gateways"), "1 of 2 gateways is not up to date", "Last seen 4m ago", "Disconnected 1")
	says(t, a.page(t, "/"), "1 of 2 gateways is not up to date", "gw-2 Last seen 4m ago Disconnected", "Doubtful", "Not every gateway has confirmed it")
	says(t, a.page(t, "/gateways/gw-9"), "There is no gateway gw-9")
}

func TestOverviewNamesTheWorstFirst(t *testing.T) {
	o := silentFleet()
	row := func(id string, s incident.Severity, title string, kind incident.Kind) api.OpenIncident {
		return api.OpenIncident{ID: id, Severity: s, Title: title, Kind: kind, Status: incident.StatusContained, OpenedAt: night.Add(-43 * time.Minute), InForce: 2}
	}
	o.Incidents = []api.OpenIncident{row("i-9", "SEV-1", "The drill of December", incident.Exercise), row("i-8", "SEV-2", "Stolen keys", incident.Real), row("i-7", "SEV-1", "Wrong doses", incident.Real)}
	o.Waiting = []api.WaitingItem{{Kind: "decision", ID: "d-1", Says: "d-1 needs a decision", Effect: "d-1 needs a decision", Due: night.Add(12 * time.Minute)}}
	says(t, answers{"/overview": o}.page(t, "/"), "7d Wrong doses SEV-1 Contained Opened 43m ago. No lead is assigned.", "d-1 needs a decision Open decision Due in 12m")
}

// TestARoleThatMayNotAct checks what a person reads whose role does not suffice: who can, and
// that nothing was changed.
func TestARoleThatMayNotAct(t *testing.T) {
	refused := api.NewProblem("not_authorised", "to loosen needs the role commander (rule two-to-loosen); you have responder")
	refused.Allowed = []string{"commander", "administrator"}
	o := silentFleet()
	o.Rosters = []api.OnCallRoster{{Name: "leads", Role: authority.Commander, OnCall: []string{"lead-1"}}, {Name: "first-line", Role: authority.Responder, OnCall: []string{"ann"}}}
	a := answers{"/overview": o, "/restore": refused, "/whoami": api.Operator{ID: "op-1", Name: "ann", Role: "responder", Roles: []string{"responder"}}}
	says(t, a.page(t, "/restore?before=c-40"), "Only a commander can do this", "You are a responder. lead-1 is on call.", "rule two-to-loosen")
	a["/whoami"] = api.Operator{ID: "op-1", Name: "ann", Role: "approver", Roles: []string{"approver", "auditor"}}
	says(t, a.page(t, "/restore?before=c-40"), "You are an approver and an auditor.")
}

func TestAnIncidentNamesWhoElseIsThere(t *testing.T) {
	row := api.IncidentRow{ID: "i-7", Title: "Wrong doses", Severity: "SEV-1", Status: incident.StatusOpen, OpenedAt: night.Add(-time.Hour), Lead: "op-2"}
	a := answers{"/overview": silentFleet(), "/incidents/i-7": api.Incident{IncidentRow: row, Viewers: []string{"op-1", "op-2", "op-3"}}, "/incidents/i-7/timeline": api.TimelinePage{}, "/decisions": api.DecisionList{}, "/evidence": api.EvidenceList{}, "/runs": api.RunList{}, "/playbooks": api.PlaybookList{}, "/evaluations": api.EvaluationList{}, "/notices": api.NoticeList{},
		"/operators": api.OperatorList{Operators: []api.NamedOperator{{ID: "op-1", Name: "ann"}, {ID: "op-2", Name: "lead-1"}, {ID: "op-3", Name: "desk-1"}}}}
	a["/approvals"] = api.ApprovalList{}
	says(t, a.page(t, "/incidents/i-7"), "SEV-1 Open", "ago and led by lead-1", "Also viewing: lead-1 and desk-1")
}

// TestTheLedgerIsContradicted checks that a page does not vouch for a ledger that a witness
// contradicts.
func TestTheLedgerIsContradicted(t *testing.T) {
	a := answers{"/overview": silentFleet(), "/log": api.Log{}, "/ledger/verification": api.LedgerVerification{}, "/ledger/witnesses": api.Witnesses{Size: 48212, Witnesses: []api.LedgerWitness{{Name: "gw-1", Size: 48000}, {Name: "gw-2", Size: 47000, Alarm: "entry 46,900 differs"}}}}
	says(t, a.page(t, "/ledger"), "The audit log may have been altered. gw-2: entry 46,900 differs", "Integrity check failed", "48,212 entries")
	a["/ledger/witnesses"] = api.Witnesses{Size: 48212, Witnesses: []api.LedgerWitness{{Name: "gw-1", Size: 48212}, {Name: "gw-2", Size: 47000}, {Name: "new"}}}
	says(t, a.page(t, "/ledger"), "Signed by 2 of 3 witnesses", "Each of them has signed at least 47,000 entries")
}

func TestTheLedgerSaysWhatItsVerificationFound(t *testing.T) {
	for want, found := range map[string]api.LedgerVerification{
		"Complete and unchanged 48,000 of 48,212 entries, checked by the control plane 8": {Last: &api.LedgerVerdict{At: night.Add(-8 * time.Second), Sound: true, Entries: 48000}},
		"Being verified 100 of 48,212 entries checked":                                    {Running: &api.LedgerProgress{Checked: 100, Entries: 48212}, Last: &api.LedgerVerdict{Sound: true}},
		"The audit log may have been altered. The first bad entry is 7: it was changed":   {Last: &api.LedgerVerdict{Fault: "altered", FirstBad: new(int64(7)), Detail: "it was changed"}},
		"Could not be verified Too many open files":                                       {Last: &api.LedgerVerdict{Detail: "too many open files"}},
	} {
		a := answers{"/overview": silentFleet(), "/log": api.Log{}, "/ledger/witnesses": api.Witnesses{Size: 48212}, "/ledger/verification": found}
		says(t, a.page(t, "/ledger"), want)
	}
}

func TestRefusalsAMinute(t *testing.T) {
	for want, hits := range map[string]api.Hits{
		"1,940 594/min":                   {Calls: 1940, LastMinute: new(int64(594))},
		"at least 1,940 at least 594/min": {Calls: 1940, LastMinute: new(int64(594)), Unheard: 1},
		"at least 1,940 Rate unknown":     {Calls: 1940, Unheard: 2},
		"None reported Rate unknown":      {LastMinute: new(int64), Unheard: 1},
	} {
		list := api.CorrectionList{Corrections: silentFleet().Corrections}
		list.Corrections[0].Hits = &hits
		says(t, answers{"/overview": silentFleet(), "/corrections": list}.page(t, "/corrections"), want)
	}
}

func TestALiftedCorrectionShowsItsHits(t *testing.T) {
	list := api.CorrectionList{Corrections: silentFleet().Corrections}
	list.Corrections[0].State, list.Corrections[0].Hits = "lifted", &api.Hits{Calls: 7}
	list.Corrections[0].CurrentStatus = api.CorrectionStatus{Phase: api.PhaseEnded, Lifted: true}
	says(t, answers{"/overview": silentFleet(), "/corrections": list}.page(t, "/corrections?state=all"), "Lifted 7 Lifted")
}

func TestTheLedgerShowsItsCheckpoint(t *testing.T) {
	a := answers{"/overview": silentFleet(), "/log": api.Log{}, "/ledger/verification": api.LedgerVerification{}, "/ledger/witnesses": api.Witnesses{}}
	says(t, a.page(t, "/ledger"), "Not verified yet", "The checkpoint could not be read")
	a["/ledger/checkpoint"] = "andon/acme\n48212\ncm9vdA==\n\n— andon/acme c2lnbmVk\n"
	says(t, a.page(t, "/ledger"), "andon/acme 48212 cm9vdA== Download checkpoint", "andon ledger verify --checkpoint checkpoint.txt")
	a["/ledger"] = api.Ledger{Key: "andon/acme+0a1b2c3d+a2V5"}
	says(t, a.page(t, "/ledger"), "andon/acme+0a1b2c3d+a2V5 Copy key")
}

func TestGatewaysShowHowLongTheLastOrderTook(t *testing.T) {
	o := silentFleet()
	a := answers{"/overview": o, "/points": api.PointList{Revision: 841, Points: o.Points}, "/corrections": api.CorrectionList{}}
	says(t, a.page(t, "/gateways"), "In sync 841 412 –")

	older, newest := o.Corrections[0], o.Corrections[1]
	older.Effect.Points = []api.PointEffect{{Name: "gw-1", Revision: 843, AfterMS: 12}}
	newest.Effect.Points = []api.PointEffect{{Name: "gw-1", Revision: 841, AfterMS: 34}, {Name: "gw-2", Revision: 839, AfterMS: 56}}
	a["/corrections?limit=1&order=newest"] = api.CorrectionList{Corrections: []api.Correction{newest}}
	says(t, a.page(t, "/gateways"), "841 412 34 ms", "839 Unknown –", "the last change of c-40")

	a["/points"] = api.PointList{Revision: 843, Points: o.Points} // orders about keys
	says(t, a.page(t, "/gateways"), "841 412 34 ms")

	older.Revision, older.State = 842, "lifted"
	a["/corrections"], a["/corrections/c-38"] = api.CorrectionList{Corrections: []api.Correction{older}}, older
	says(t, a.page(t, "/gateways"), "841 412 12 ms", "the last change of c-38")
}

func TestCorrectionsShowWhatTheyRefused(t *testing.T) {
	o := silentFleet()
	o.Corrections[0].Hits = &api.Hits{Calls: 1594, Last: night.Add(-5 * time.Minute)}
	says(t, answers{"/overview": o, "/corrections": api.CorrectionList{Corrections: o.Corrections}}.page(t, "/corrections"), "1,594 Rate unknown Last 5m ago", "– Until lifted")
}

func TestModelsShowWhatUsesThem(t *testing.T) {
	a := traffic()
	a["/plan"] = api.PlanVersion{Plan: &plan.Plan{ReviewBy: plan.Date{Time: night}, Dependants: []plan.Dependant{{Name: "help-desk", Models: []string{"sim-large"}}, {Name: "writing", Models: []string{"sim-small", "sim-large"}}}}}
	says(t, a.page(t, "/models"), "sim-large Used by help-desk and writing", "org/new Unrestricted –")
	says(t, a.page(t, "/models/sim-large"), "Used by help-desk and writing")
}

func TestACaseIsShownBeforeTheFirstRequest(t *testing.T) {
	o := &api.Overview{Revision: 1, Waiting: []api.WaitingItem{{Kind: "triage", ID: "t-1", Yours: true, Says: "t-1 has to be assessed"}}}
	a := answers{"/overview": o, "/traffic": api.Traffic{}, "/corrections/preview": api.Preview{}, "/models": api.ModelList{}, "/keys": api.KeyList{}}
	says(t, a.page(t, "/"), "t-1 has to be assessed")
}

func TestAuditLog_ShowsPendingErasuresInClickHouse(t *testing.T) {
	t.Parallel()
	a := answers{"/overview": silentFleet(), "/log": api.Log{}, "/ledger/verification": api.LedgerVerification{}, "/ledger/witnesses": api.Witnesses{}}
	a["/retention"] = api.Retention{Store: &api.StoreRetention{Keep: correction.Duration(90 * 24 * time.Hour), Holds: []string{"lh-1"}, PendingErasures: 2}}
	says(t, a.page(t, "/ledger"), "Erasure pending", "for 90d", "longer: lh-1", "the erasure of 2 end users")
}
