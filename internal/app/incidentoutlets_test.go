package app

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// outlet is a place that gives an account of an incident.
type outlet string

const (
	inTimeline   outlet = "timeline"
	inPostmortem outlet = "postmortem"
	inExport     outlet = "incident's export"
	inSTIX       outlet = "STIX bundle"
	inOCSF       outlet = "OCSF export"
	inFiling     outlet = "filing"
)

const wholePage = "?limit=500"

// Reasons for omissions that several records share.
const (
	notInSTIX = "The bundle maps only the incident, its harms, its signals and its corrections to STIX objects."
	notInOCSF = "The two OCSF classes describe only the state of an incident, and the start and end of a correction."
	paperwork = "A filing leaves out paperwork, so that one recipient does not learn what was decided about another."
	inItsCase = "The timeline has the entry that added the case, and the case has its own history."

	isProcess     = "A filing reports the measures that were taken, and not how the team chose, reviewed or organized them."
	isFinding     = "Findings may be unconfirmed or name people, so the operator writes them into the filing's fields."
	isLaterSignal = "A filing gives the time of the first sign, and quotes no signal, case or report."
)

// outsideIncidents says why a kind of record cannot belong to an incident.
var outsideIncidents = map[*kinds.Kind]string{
	kinds.GatewaySignal:   "It stays in the signal log. A case can only get a copy, which is an ordinary signal.",
	kinds.Change:          "It happens in an application or at a provider. An incident keeps only its rollback, and the count of its requests.",
	kinds.Mute:            "It matches signals by their type and source, whichever case they end up in.",
	kinds.CustomerContact: "It belongs to an organization. Only the notices that it gets belong to an incident.",
	kinds.LegalOrder:      "It comes from outside. Only the corrections that comply with it can be added to an incident.",
	kinds.Custody:         "It is about a model's weights. Only its stop can be added to an incident.",
	kinds.Drill:           "It tests the response itself. A tabletop drill lists the exercises that its players open.",
	kinds.Concern:         "Only the handlers of concerns may read it, and it may be about an incident's team.",
	kinds.Operator:        "An operator can only hold a role in an incident.",
	kinds.APIToken:        "It is an operator's credential.",
	kinds.LoginSession:    "It is an operator's credential.",
	kinds.JoinToken:       "It is a gateway's credential.",
	kinds.Request:         "It stays on the gateway. An incident can only keep a copy in its evidence.",
}

// incidentRecord is something that belongs to the incident i-1.
type incidentRecord struct {
	name string      // only if there is no kind, or if the kind has several records
	kind *kinds.Kind // nil if kinds.All has none for it
	id   string

	secret string // a text of the record that only the incident's team may read
	trace  string // a regular expression that finds the record in an outlet; by default the secret
	filed  string // a regular expression that finds its sentence in a filing, which has no IDs

	route string // shows the secret; by default the route of the kind
	list  string // lists the record, if that is another route

	omitted map[outlet]string // why outlets other than STIX and OCSF leave it out
	mapped  []outlet          // STIX and OCSF, if they have it; notInSTIX and notInOCSF say why they do not
	public  string            // why operators outside the team may know that it exists
}

func (r *incidentRecord) String() string {
	if r.name != "" {
		return r.name
	}
	return r.kind.Name + " " + r.id
}

func (r *incidentRecord) isIn(text string) bool {
	if r.trace == "" {
		return strings.Contains(text, r.secret)
	}
	return regexp.MustCompile("(?i)" + r.trace).MatchString(text) // A sentence may start with the trace.
}

func (r *incidentRecord) isInOutlet(o outlet, text string) bool {
	if o == inFiling && r.filed != "" {
		return regexp.MustCompile(r.filed).MatchString(text)
	}
	return r.isIn(text)
}

// explainOmission returns why an outlet leaves the record out, or "" if the outlet must have it.
func (r *incidentRecord) explainOmission(o outlet) string {
	switch {
	case slices.Contains(r.mapped, o):
		return ""
	case o == inSTIX:
		return notInSTIX
	case o == inOCSF:
		return notInOCSF
	}
	return r.omitted[o]
}

func (r *incidentRecord) findRoute() string {
	switch {
	case r.route != "":
		return r.route
	case r.kind.Get != nil:
		return r.kind.Get.URL(r.id)
	}
	return r.kind.List.URL()
}

func (in *installation) findNewestReview() string {
	in.t.Helper()
	var list api.ReviewList
	in.command(in.a.OperatorToken, "GET", "/reviews", "", &list)
	return list.Reviews[0].ID
}

// fillIncident adds everything that can belong to an incident to i-1. It returns these records, and the ID of a filing
// whose regime asks for the chain of events.
func (in *installation) fillIncident(made map[*kinds.Kind]searchResult, colleague string) ([]incidentRecord, string) {
	in.t.Helper()
	send := func(token, method, path, body string) string {
		in.t.Helper()
		var created struct {
			ID string `json:"id"`
		}
		in.command(token, method, path, body, &created)
		return created.ID
	}
	post := func(path, body string) string {
		in.t.Helper()
		return send(in.a.OperatorToken, "POST", path, body)
	}
	emergency := made[kinds.EmergencyCorrection].id
	appeal := made[kinds.Appeal].id
	var report api.Report
	in.command(in.a.OperatorToken, "GET", "/reports/"+made[kinds.Report].id, "", &report)

	post("/cases/t-1/join", `{"incident":"i-1"}`)
	post("/cases/"+report.Case+"/join", `{"incident":"i-1"}`)
	post("/incidents/i-1/describe", `{"corrections":["c-2","`+emergency+`"]}`)
	send(colleague, "POST", "/approvals/a-2/approve", `{}`) // This starts rs-1.
	send(colleague, "POST", "/reviews/v-1", `{"finding":"justified","statement":"patients were at risk"}`)
	post("/appeals/"+appeal+"/decide", `{"outcome":"upheld","correction":"c-1","reason":"the stop protects patients"}`)
	warning := in.requestApproval("/peers/bundles", `{"to":"initech","incident":"i-1","title":"Doubled doses","text":"Check your units."}`)
	send(colleague, "POST", warning+"/approve", `{}`)
	notice := post("/notices", `{"to":["globex-desk"],"incident":"i-1","hold":true,"text":"Do not rely on any dose."}`)
	sent := post("/notices", `{"to":["globex-desk"],"incident":"i-1","text":"Check every dose by hand."}`)
	key := post("/keys", `{"org":"acme"}`)
	send(in.a.OperatorToken, "DELETE", "/keys/"+key+"?incident=i-1&reason=stolen+from+a+clinic", "")
	post("/filings/f-1/fields", `{"name":"causal_link","text":"Three patients followed the advice."}`)
	post("/incidents/i-1/notes", `{"text":"The pharmacy called"}`)
	post("/incidents/i-1/hypotheses", `{"text":"Units were confused","confidence":0.6}`)
	post("/incidents/i-1/attachments?name=prescription.json", `{}`)
	post("/incidents/i-1/roles", `{"role":"scribe","operator":"responder-1","text":"takes the minutes"}`)
	due := time.Now().AddDate(0, 1, 0).UTC().Format(time.RFC3339)
	post("/after-actions/i-1/actions", `{"text":"Test every dose","owner":"lead-1","due":"`+due+`"}`)
	post("/retention/holds", `{"of":"i-1","reason":"a claim for damages"}`)
	post("/actuators/lab/disable", `{"incident":"i-1","reason":"a precaution"}`)
	post("/actuators/lab/enable?break_glass=true", `{"reason":"a surgery needs the lab"}`)
	ofBreakGlass := in.findNewestReview()
	post("/actuators/lab/disable", `{"incident":"i-1","reason":"the lab has direct access"}`)
	ofActuator := in.findNewestReview()
	send(colleague, "POST", "/reviews/"+ofActuator, `{"finding":"justified","statement":"the lab served patients"}`)
	in.requestApproval("/actuators/lab/enable", `{"reason":"the lab was patched"}`)
	var filings api.FilingList
	in.command(in.a.OperatorToken, "POST", "/incidents/i-1/regimes/eu-gpai-code", `{"answer":"yes","reason":"the model is large"}`, &filings)
	filing := filings.Filings[slices.IndexFunc(filings.Filings, func(f api.Filing) bool { return f.Regime == "eu-gpai-code" })].ID

	const (
		explainsRefusals = "It explains why requests are refused or served."
		checksAuthority  = "Every operator may check who used which authority."
	)
	incident := ops.GetIncident.Spec.URL("i-1")
	timeline := ops.GetTimeline.Spec.URL("i-1") + wholePage
	both := []outlet{inSTIX, inOCSF}
	isPaperwork := map[outlet]string{inFiling: paperwork}
	process := map[outlet]string{inFiling: isProcess}
	finding := map[outlet]string{inFiling: isFinding}
	laterSignal := map[outlet]string{inTimeline: inItsCase, inFiling: isLaterSignal}
	return []incidentRecord{
		{kind: kinds.Incident, id: "i-1", secret: "Wrong doses", list: ops.ListIncidents.Spec.URL(), mapped: both, filed: "We became aware of the incident"},
		{
			kind: kinds.Correction, id: "c-1", secret: "an overdose", list: ops.ListCorrections.Spec.URL(),
			filed: "We stopped [^.]*sim-small", mapped: both, public: explainsRefusals,
		},
		{
			kind: kinds.EmergencyCorrection, id: emergency, secret: "no control plane", list: ops.ListCorrections.Spec.URL(),
			trace: emergency, filed: "We blocked access to ", mapped: both, public: explainsRefusals,
		},
		{kind: kinds.Approval, id: "a-1", secret: "it is fixed", list: ops.ListApprovals.Spec.URL(), omitted: isPaperwork, public: checksAuthority},
		{kind: kinds.Review, id: "v-1", secret: "patients were at risk", omitted: process, public: checksAuthority},
		{kind: kinds.Decision, id: "d-1", secret: "Does the stop stay?", list: ops.ListDecisions.Spec.URL(), omitted: process},
		{kind: kinds.Evidence, id: "e-1", secret: "before the fix", list: ops.ListEvidence.Spec.URL(), omitted: isPaperwork},
		{
			kind: kinds.Signal, id: "s-1", secret: "More calls than usual", list: ops.ListSignals.Spec.URL(),
			mapped: []outlet{inSTIX}, omitted: laterSignal,
		},
		{
			kind: kinds.TriageCase, id: "t-1", secret: "More calls than usual", list: ops.ListCases.Spec.URL(),
			trace: `added case t-1|"case":"t-1"`, omitted: map[outlet]string{inFiling: isLaterSignal},
		},
		{
			kind: kinds.Report, id: report.ID, secret: "It gave a recipe.", list: ops.ListReports.Spec.URL(),
			trace: "Public report: harmful output", mapped: []outlet{inSTIX}, omitted: laterSignal,
		},
		{
			kind: kinds.Appeal, id: appeal, secret: "the stop protects patients", list: ops.ListAppeals.Spec.URL(), omitted: process,
			public: "It is a caller's complaint about a correction, and every operator sees that correction.",
		},
		{
			kind: kinds.Notice, id: notice, secret: "Do not rely on any dose.", list: ops.ListNotices.Spec.URL(),
			trace: `\b` + notice + `\b`, omitted: map[outlet]string{inFiling: "A draft has informed nobody."},
		},
		{
			name: "a notice that was sent", kind: kinds.Notice, id: sent, secret: "Check every dose by hand.", list: ops.ListNotices.Spec.URL(),
			trace: `\b` + sent + `\b`, filed: "We (sent|began to send|tried to send) a notice to ",
		},
		{
			kind: kinds.Filing, id: "f-1", secret: "Three patients followed the advice.", list: ops.ListFilings.Spec.URL(),
			trace: `filing f-1 was drafted|filing\.opened`, omitted: isPaperwork,
		},
		{
			kind: kinds.Bundle, id: "x-2", secret: "Doubled doses", list: ops.ListPeerBundles.Spec.URL(),
			trace: `bundle x-2|peer\.sent`, omitted: isPaperwork,
		},
		{kind: kinds.Run, id: "r-1", secret: "to find the cause", list: ops.ListRuns.Spec.URL(), omitted: process},
		{
			kind: kinds.Eval, id: "ev-1", secret: "moon", list: ops.ListEvaluations.Spec.URL(),
			trace: `ev-1 \(moon\) was created|evaluation\.added`, omitted: finding,
		},
		{
			kind: kinds.Restoration, id: "rs-1", secret: "answers are short again", list: ops.ListRestorations.Spec.URL(),
			trace: `restoration rs-1|restoration\.requested`, filed: "We began to restore access", public: explainsRefusals,
			omitted: map[outlet]string{inFiling: "No stage of rs-1 has opened. TestFill_ReportsRestorationOnceItOpens checks the sentence."},
		},
		{
			name: "the revocation of an API key", kind: kinds.APIKey, id: key, secret: "stolen from a clinic",
			route: timeline, list: ops.ListKeys.Spec.URL(), filed: "We revoked 1 API key", public: explainsRefusals,
		},
		{kind: kinds.Task, id: made[kinds.Task].id, secret: "Call the provider", omitted: isPaperwork},

		{name: "a note", secret: "The pharmacy called", route: timeline, omitted: finding},
		{name: "a hypothesis", secret: "Units were confused", route: incident, omitted: finding},
		{name: "an attachment", secret: "prescription.json", route: incident, omitted: finding},
		{name: "a role", secret: "takes the minutes", route: timeline, omitted: process},
		{name: "an action item", secret: "Test every dose", route: ops.GetAfterAction.Spec.URL("i-1")},
		{name: "a legal hold", secret: "a claim for damages", route: ops.GetRetention.Spec.URL(), omitted: process},
		{
			name: "an actuator's command", secret: "the lab has direct access", route: ops.ListActuators.Spec.URL(),
			trace: `actuator lab was ordered to be disabled|actuator\.commanded`, filed: "We ordered the actuator lab to switch its system off",
		},
		{name: "the review of an actuator's command", kind: kinds.Review, id: ofActuator, secret: "the lab served patients", omitted: process, public: checksAuthority},
		{name: "break-glass on an actuator", kind: kinds.Review, id: ofBreakGlass, secret: "a surgery needs the lab", omitted: process, public: checksAuthority},
		{name: "a request to enable an actuator", secret: "the lab was patched", route: ops.ListApprovals.Spec.URL(), omitted: isPaperwork},
	}, filing
}

// apiReader reads the API as one operator. It requests each address only once.
type apiReader struct {
	in      *installation
	token   string
	answers map[string]string
}

// read returns the body of a response, or "" if the operator is refused.
func (r *apiReader) read(address string) string {
	r.in.t.Helper()
	if answer, ok := r.answers[address]; ok {
		return answer
	}
	status, _, answer := r.in.do(http.MethodGet, r.in.a.ControlURL()+address, r.token, "")
	switch status {
	case http.StatusOK:
	case http.StatusForbidden, http.StatusNotFound:
		answer = ""
	default:
		r.in.t.Fatalf("GET %s: %d %s", address, status, answer)
	}
	r.answers[address] = answer
	return answer
}

// knowsOf reports whether the record's route or its list shows the operator that it exists.
func (r *apiReader) knowsOf(record *incidentRecord) bool {
	r.in.t.Helper()
	shown := r.read(record.findRoute())
	if record.list != "" {
		shown += r.read(record.list)
	}
	return strings.Contains(shown, `"id":"`+record.id+`"`)
}

func checkEveryKindIsDecided(t *testing.T, records []incidentRecord) {
	t.Helper()
	for _, kind := range kinds.All {
		belongs := slices.ContainsFunc(records, func(r incidentRecord) bool { return r.kind == kind })
		if belongs == (outsideIncidents[kind] != "") {
			t.Errorf("the kind %q (%s) must be in either fillIncident or outsideIncidents", kind.Name, kind.Prefix)
		}
	}
}

func TestIncident_OutletsHaveEveryKindOfRecord(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, addStuckActuator)
		made, tokens := in.createOneOfEachKind()
		records, filing := in.fillIncident(made, tokens["lead-1"])
		checkEveryKindIsDecided(t, records)

		// Both operators are commanders, so only the marking tells them apart.
		var lead api.Operator
		in.command(tokens["lead-1"], "GET", "/whoami", "", &lead)
		in.command(in.a.OperatorToken, "POST", "/incidents/i-1/marking", `{"marking":{"tlp":"RED","need_to_know":{"operators":["`+lead.ID+`"]}}}`, nil)
		insider := &apiReader{in, tokens["lead-1"], map[string]string{}}
		outsider := &apiReader{in, tokens["lead-2"], map[string]string{}}
		administrator := &apiReader{in, in.a.OperatorToken, map[string]string{}}

		outlets := map[outlet]string{
			inTimeline:   ops.GetTimeline.Spec.URL("i-1") + wholePage,
			inPostmortem: ops.ExportAfterAction.Spec.URL("i-1"),
			inExport:     ops.ExportIncident.Spec.URL("i-1"),
			inSTIX:       ops.ExportIncident.Spec.URL("i-1") + "?format=stix",
			inOCSF:       ops.ExportLedger.Spec.URL() + "?format=ocsf",
			inFiling:     ops.ExportFiling.Spec.URL(filing),
		}
		log := ops.GetLog.Spec.URL() + wholePage
		overview := ops.GetOverview.Spec.URL()
		shared := []string{log, overview, ops.ListAfterActions.Spec.URL(), ops.ExportOpenC2.Spec.URL()}
		for _, address := range shared {
			if outsider.read(address) == "" {
				t.Errorf("an outsider cannot read %s at all", address)
			}
		}
		if !strings.Contains(insider.read(overview), "Wrong doses") {
			t.Error("the team's overview lacks the incident")
		}

		t.Logf("The filing is:\n%s", insider.read(outlets[inFiling]))

		for i := range records {
			r := &records[i]
			for name, address := range outlets {
				reader := insider
				if name == inExport { // No commander may read raw entries.
					reader = administrator
				}
				reason := r.explainOmission(name)
				switch found := r.isInOutlet(name, reader.read(address)); {
				case reader.read(address) == "":
					t.Fatalf("the team cannot read the %s", name)
				case !found && reason == "":
					t.Errorf("%v is missing from the %s. Add it there, or state a reason.", r, name)
				case found && reason != "":
					t.Errorf("%v is in the %s, so this reason is out of date: %s", r, name, reason)
				}
			}

			if r.filed != "" && r.isIn(insider.read(outlets[inFiling])) {
				t.Errorf("%v: the filing has its ID or its internal text", r)
			}
			if !strings.Contains(insider.read(r.findRoute()), r.secret) {
				t.Errorf("%v: the team does not see %q at %s", r, r.secret, r.findRoute())
			}
			if !r.isIn(insider.read(log)) {
				t.Errorf("%v is missing from the team's audit log", r)
			}
			addresses := slices.Concat(shared, slices.Collect(maps.Values(outlets)), []string{r.findRoute()})
			if r.list != "" {
				addresses = append(addresses, r.list)
				if !strings.Contains(insider.read(r.list), `"id":"`+r.id+`"`) {
					t.Errorf("%v is missing from the team's list at %s", r, r.list)
				}
			}
			for _, address := range addresses {
				answer := outsider.read(address)
				if strings.Contains(answer, r.secret) {
					t.Errorf("%v: an outsider reads %q at %s", r, r.secret, address)
				} else if r.id != "" && r.public == "" && r.isIn(answer) {
					t.Errorf("%v: an outsider finds it at %s", r, address)
				}
			}
			if r.id == "" {
				continue
			}
			switch knows := outsider.knowsOf(r); {
			case knows && r.public == "":
				t.Errorf("%v: an outsider sees that it exists. Hide it, or state a reason.", r)
			case !knows && r.public != "":
				t.Errorf("%v is hidden from an outsider, so this reason is out of date: %s", r, r.public)
			}
		}
	})
}
