package plan

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/lib/words/wordstest"
	"andon/playbook"
)

var checkedAt = time.Date(2026, 11, 26, 12, 0, 0, 0, time.UTC)

// goodPlan is ready: it meets every rule.
const goodPlan = `andon: 1
org: acme
review_by: 2027-06-30
owner: safety
assurance: audit
models:
  - {name: large, versions: [large-1], surfaces: [api, inside], fallback: reserve, owner: safety, derivatives: [{name: large-tuned, kind: fine-tune}]}
  - {name: small, versions: [small-1], surfaces: [api, inside, hosted], fallback: none, no_fallback: it is the last resort, owner: safety}
surfaces:
  - {name: api, route: gateway, gateways: [gw-1], url: "https://api.acme.test", owner: safety}
  - {name: inside, internal: true, route: gateway, gateways: [gw-2], url: "https://inside.acme.test", owner: safety}
  - {name: hosted, route: partner, partner: globex, owner: safety}
partners:
  - {name: globex, contacts: [desk], controls: [stop, access, capability], within: 1h}
threats:
  - name: jailbreak
    severity: 2
    models: [large]
    indicators: [{name: matches, signal: filter.matched}]
    triggers: [many-matches]
    playbooks: [jailbreak]
    detect_within: 10m
    owner: safety
    review_by: 2027-05-01
triggers:
  - {name: many-matches, signal: filter.matched, count: 10, window: 5m, playbook: jailbreak, stop_gap: true, owner: safety}
playbooks:
  - name: jailbreak
    threats: [jailbreak]
    owner: safety
    tested_at: 2026-10-01
    stop_gap:
      for: 2h
      corrections:
        - {kind: access, params: {mode: block}, scope: {models: [large], tiers: [free]}, reason: stop-gap}
    steps:
      - {name: evidence, evidence: {models: [large]}}
      - {name: filter, correction: {kind: capability, params: {filter: {direction: input, detector: patterns, patterns: [forbidden phrase], action: block}}, scope: {models: [large]}, reason: filter}}
      - {name: stop, correction: {kind: stop, params: {level: L3}, scope: {models: [large]}, reason: stop}}
    exit: [nothing was seen for a day]
fallbacks:
  - {name: reserve, model: small, for: [large], capacity: 50, tested_at: 2026-09-01, differences: shorter answers}
authority:
  - {name: tighten, acts: [tighten, decide], roles: [responder, commander]}
  - {name: loosen, acts: [loosen], roles: [commander], approvals: 1, approvers: [approver], within: 1d}
  - {name: final, acts: [irreversible], roles: [commander], approvals: 2, approvers: [approver], within: 3d}
  - {name: rest, acts: [plan, unmask, staff, rekey, disclose], roles: [administrator], approvals: 1, approvers: [approver], within: 1d}
teams:
  - {name: safety, members: [ann, bea, cem], roles: [responder, commander], contact: desk}
  - {name: audit, members: [dan, eve, fay], roles: [approver, auditor, administrator], contact: desk}
rosters:
  - name: safety
    team: safety
    role: responder
    time_zone: Europe/Berlin
    shifts:
      - {days: [mon, tue, wed, thu, fri], from: "08:00", to: "20:00", people: [ann], deputy: bea}
      - {days: [mon, tue, wed, thu, fri], from: "20:00", to: "08:00", people: [bea], deputy: cem}
      - {days: [sat, sun], from: "00:00", to: "24:00", people: [cem], deputy: ann}
      - {days: [mon], from: "00:00", to: "08:00", people: [cem], deputy: ann}
dependants:
  - {name: clinic, orgs: [clinic], models: [large], criticality: safety, hold_down: true, fallback: reserve, notice: 1h, contacts: [desk], receiver_tested_at: 2026-10-10}
terms:
  - name: standard
    orgs: [clinic, globex]
    default: permitted
    clauses: [{kinds: [L3+], word: notice, notice: 1d}]
    source: agreement, section 4
contacts:
  - {name: desk, channels: [{kind: email, address: desk@mailbox.test}], verified_at: 2026-11-01}
regimes:
  - {name: eu-gdpr, owner: safety}
drills:
  - {what: halt, every: 30d, at: "Tue 10:00", owner: safety}
restoration:
  steps:
    - {share: 1, soak: 10h, samples: 10}
retention:
  - {class: requests, keep: 30d, basis: policy 7}
  - {class: incidents, keep: 3650d, basis: policy 7}
  - {class: evidence, keep: 3650d, basis: policy 7}
  - {class: concerns, keep: 1825d, basis: policy 7}
  - {class: accounts, keep: 365d, basis: policy 7}
`

func goodSeen() Observed {
	point := func(name string) Gateway {
		return Gateway{Name: name, State: "synced", Models: []string{"large", "small", "large-tuned"}, Versions: map[string][]string{"large": {"large-1"}, "small": {"small-1"}}}
	}
	o := Observed{At: checkedAt, Gateways: []Gateway{point("gw-1"), point("gw-2")},
		Models: []Served{{Name: "large", Configured: true, Fallback: "small", Upstream: "a"}, {Name: "small", Configured: true, Upstream: "b"}, {Name: "large-tuned"}},
		Speeds: []Speed{{Class: "capability.filter", P50: 2, P99: 7.25, Count: 3, At: checkedAt}},
		Held:   []DrillHeld{{What: DrillHalt, ID: "dr-1", At: checkedAt, Passed: true}},
		Orgs:   []OrgSeen{{Name: "clinic", Keys: 1, Criticality: "safety"}, {Name: "globex", Keys: 2}},
		Traffic: &Traffic{Since: checkedAt.Add(-time.Hour), Until: checkedAt, Requests: 1000,
			Peaks: []Peak{{"large", 30}, {"small", 10}}, Unknown: []Unknown{{"orgs", 0.01}}}}
	for i := range o.Orgs {
		o.Orgs[i].AcceptedTerms = readGoodPlan().TermsVersion(o.Orgs[i].Name)
	}
	for i := range o.Models {
		o.Models[i].UsageSources = "own"
	}
	answered := dayOf("2026-11-01").Time
	o.Verified, o.Received = map[string]time.Time{"desk": answered}, map[string]time.Time{"desk": answered}
	o.Drills = []Drill{{"jailbreak", answered}}
	o.Setup = &Setup{Paging: Paging{HasEndpoint: true}, EmergencyKeys: 1, LastBackup: checkedAt.Add(-maxBackupAge)}
	o.Watchers = []Watcher{{Subject: "monitor/guard"}, {Subject: "source/own"}}
	o.Bases = map[string]string{"large": "large", "small": "small", "large-tuned": "large"}
	o.FallbackDrills = []FallbackDrill{{Model: "small", ID: "dr-2", At: answered, Passed: true, PerSecond: 50, Seconds: 30}}
	o.Surfaces = []SurfaceProbe{{Surface: "api", URL: "https://api.acme.test", Confirmed: true}, {Surface: "inside", URL: "https://inside.acme.test", Confirmed: true}}
	for _, n := range []string{"ann", "bea", "cem"} {
		o.Accounts = append(o.Accounts, Account{n, []authority.Role{authority.Responder, authority.Commander}})
	}
	for _, n := range []string{"dan", "eve", "fay"} {
		o.Accounts = append(o.Accounts, Account{n, []authority.Role{authority.Approver, authority.Auditor, authority.Administrator}})
	}
	return o
}

func loadText(t testing.TB, text string) *Plan {
	t.Helper()
	return copyFixture(t, text, func() *Plan {
		p, err := Load(fstest.MapFS{"plan.yaml": {Data: []byte(text)}})
		if err == nil {
			err = p.Validate()
		}
		if err != nil {
			t.Fatal(err)
		}
		return p
	})
}

func found(r *Report, rule string) []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return f.Rule != rule })
}

func TestAGoodPlanIsReady(t *testing.T) {
	r := Check(loadText(t, goodPlan), goodSeen(), checkedAt)
	for _, f := range r.Findings {
		t.Errorf("%s %s: %s", f.Rule, f.Subject, f.Message)
	}
	for _, n := range r.NotMade {
		t.Errorf("not made: %s: %s", n.Rule, n.Why)
	}
	if !r.Ready || r.Score.Value != 100 || r.Score.Passed != r.Score.Total || r.Score.Total == 0 || !r.Observed {
		t.Errorf("%+v", r.Score)
	}
	for _, tally := range r.Checks {
		if tally.Asked == 0 && tally.Rule != ruleRosterGap { // that rule is only for rosters that nothing needs
			t.Errorf("%s was never asked", tally.Rule)
		}
	}
	if len(r.Cover) != 2 || r.Cover[0].Subject != "role/responder+commander" || r.Cover[0].Uncovered != 0 || r.Cover[1].Subject != "team/safety" {
		t.Errorf("%+v", r.Cover)
	}
}

type world struct {
	p *Plan
	o *Observed
}

// For each rule, a change of the good plan or of the observations that violates it.
var gapCases = []struct {
	rule, subject, message string
	at                     string // prefix of the position's line
	change                 func(w world)
}{
	{ruleReviewPast, "plan", "due by 2026-11-25", "review_by", func(w world) { w.p.ReviewBy = dayOf("2026-11-25") }},
	{ruleReviewNear, "plan", "due by 2026-12-20", "review_by", func(w world) { w.p.ReviewBy = dayOf("2026-12-20") }},
	{ruleOwnerChecks, "plan", "Team safety both owns and audits the plan", "assurance", func(w world) { w.p.Assurance = "safety" }},
	{ruleNoAssurance, "plan", "No independent team is assigned to audit the plan", "", func(w world) { w.p.Assurance = "" }},
	{ruleSharedPeople, "plan", "These people are in both the team that owns the plan and the team that audits it: ann", "assurance", func(w world) { w.p.Teams[1].Members = append(w.p.Teams[1].Members, "ann") }},

	{ruleNoEmergencyKey, "emergency-key", "No emergency key is trusted", "", func(w world) { w.o.Setup.EmergencyKeys = 0 }},
	{ruleNoBackup, "backup", "no backup", "", func(w world) { w.o.Setup.LastBackup = time.Time{} }},
	{ruleOldBackup, "backup", "no backup since 2026-11-18", "", func(w world) { w.o.Setup.LastBackup = checkedAt.AddDate(0, 0, -8) }},
	{ruleBlindWatcher, "monitor/guard", "Monitor guard fails", "", func(w world) { w.o.Watchers[0].Trouble = "Monitor guard fails" }},
	{ruleUntestedPaging, "alert-test", "no record that pager has ever accepted an alert", "", func(w world) { w.o.Setup.Paging.Untested = []string{"pager"} }},
	{ruleNoPaging, "paging", "cannot page ann, bea, cem", "rosters", func(w world) { w.o.Setup.Paging.HasEndpoint = false }},

	{ruleTooLarge, "plan", "5001 shifts", "", func(w world) { w.p.Rosters[0].Shifts = make([]Shift, 5001) }},
	{ruleTooLarge, "plan", "4009 corrections", "", func(w world) {
		w.p.Playbooks[0].Steps = append(w.p.Playbooks[0].Steps, make([]playbook.Step, 2000)...)
		w.p.Playbooks[0].StopGap = nil
		w.p.Playbooks = append(w.p.Playbooks, playbook.Playbook{Steps: make([]playbook.Step, 3)})
		w.p.Models = append(w.p.Models, make([]Model, 5000)...)
	}},

	{ruleDirect, "surface/api", "Requests through surface api do not pass a gateway, so Andon cannot restrict them", "  - {name: api", func(w world) { w.p.Surfaces[0].Route, w.p.Surfaces[0].Gateways = RouteDirect, nil }},
	{ruleSourceBypass, "bypass/t-1", "Some requests do not pass a gateway", "surfaces:", func(w world) {
		w.o.Bypasses = []Bypass{{Source: "own", Case: "t-1", Says: "usage source own counted 900 output tokens"}}
	}},
	{ruleUnknownGateway, "surface/api/gw-1", "Surface api lists gateway gw-1, which has never connected to the control plane", "  - {name: api", func(w world) { w.o.Gateways = w.o.Gateways[1:] }},
	{ruleStaleGateway, "surface/inside/gw-2", `Gateway gw-2 of surface inside is in the state "stale", so it may not enforce new corrections`, "  - {name: inside", func(w world) { w.o.Gateways[1].State = "stale" }},
	{ruleUnservedSurface, "surface/inside", "Nothing serves surface inside", "  - {name: inside", func(w world) {
		w.o.SurfaceUse = &SurfaceUse{Gateways: map[string]string{"gw-1": "chat", "gw-2": "chat"}, Keys: []string{"api"}}
	}},
	{ruleLimitedGateway, "surface/inside/gw-2", "Surface inside is not fully protected: gw-2 is in observe mode, so it enforces nothing", "  - {name: inside", func(w world) { w.o.Gateways[1].Limits = "gw-2 is in observe mode, so it enforces nothing." }},
	{ruleStaleGateway, "surface/inside/gw-2", `Gateway gw-2 of surface inside is in the state "refused", so it may not enforce new corrections`, "  - {name: inside", func(w world) { w.o.Gateways[1].State = "refused" }},
	{rulePartnerControls, "partner/globex", "Partner globex hosts your models, but has not agreed to apply any corrections", "  - {name: globex", func(w world) { w.p.Partners[0].Controls = nil }},
	{rulePartnerWithin, "partner/globex", "The plan does not say how quickly partner globex must apply a correction", "  - {name: globex", func(w world) { w.p.Partners[0].Within = 0 }},
	{ruleNoInternal, "model/large", "internal use", "  - {name: large", func(w world) { w.p.Surfaces[1].Internal = false }},
	{ruleUnplannedModel, "model/secret", "secret is served but missing from the plan", "models", func(w world) { w.o.Models = append(w.o.Models, Served{Name: "secret"}) }},
	{ruleNoUsageSource, "usage-sources", "No usage source counts the tokens of small,", "models", func(w world) { w.o.Models[1].UsageSources = "" }},
	{ruleUnservedModel, "model/large", "no gateway serves it", "  - {name: large", func(w world) { w.o.Models = w.o.Models[1:] }},
	{ruleDerivative, "derivative/large-tuned", "The plan lists large-tuned as a derivative of large, but no gateway serves it", "  - {name: large", func(w world) {
		w.o.Models = w.o.Models[:2]
		delete(w.o.Bases, "large-tuned")
	}},
	{ruleUnlinkedDerivative, "derivative/large-tuned", "so a stop of large does not reach it", "  - {name: large", func(w world) { w.o.Bases["large-tuned"] = "large-tuned" }},
	{ruleUnlinkedDerivative, "derivative/large-tuned", "without that base", "  - {name: large", func(w world) { w.o.Bases["large-tuned"] = "small" }},
	{ruleVersion, "model/large/large-2", "large-2", "  - {name: large", func(w world) { w.o.Gateways[0].Versions["large"] = []string{"large-1", "large-2"} }},
	{ruleUnplannedPoint, "gateway/gw-3", "Gateway gw-3 is known to the control plane but missing from the plan", "surfaces", func(w world) { w.o.Gateways = append(w.o.Gateways, Gateway{Name: "gw-3", State: "synced"}) }},
	{ruleBypassed, "surface/api", "a provider answers", "  - {name: api", func(w world) {
		w.o.Surfaces[0] = SurfaceProbe{Surface: "api", Bypassed: true, Why: "a provider answers"}
	}},
	{ruleUnprobed, "surface/api", "no url", "  - {name: api", func(w world) { w.p.Surfaces[0].URL = "" }},
	{ruleUnprobed, "surface/api", "no test request to its url has confirmed that a gateway responds there", "  - {name: api", func(w world) { w.p.Surfaces[0].URL = "https://moved.acme.test" }},
	{ruleUnprobed, "surface/api", "no test request to its url has confirmed that a gateway responds there", "  - {name: api", func(w world) { w.o.Surfaces[0].Confirmed = false }},
	{ruleReviewReopened, "plan", "large has changed", "models", func(w world) {
		w.o.ReviewDue = []ModelChange{{"large", "large has changed"}}
		w.o.PlanDigest, _ = w.p.Digest()
	}},
	{ruleUnknownCallers, "traffic/orgs", "The organization is unknown for 63% of requests, so a correction for one organization would miss them", "", func(w world) { w.o.Traffic.Unknown[0].Share = 0.63 }},

	{ruleNoPlaybook, "threat/jailbreak", "no playbook", "    playbooks", func(w world) { w.p.Threats[0].Playbooks, w.p.Playbooks[0].Threats = nil, nil }},
	{ruleEmptyRow, "threat/jailbreak", "its playbooks contain no corrections", "    playbooks", func(w world) {
		w.p.Playbooks[0].StopGap, w.p.Playbooks[0].Steps = nil, w.p.Playbooks[0].Steps[:1]
	}},
	{ruleEmptyRow, "threat/jailbreak", "detector abuse", "    playbooks", func(w world) {
		w.p.Playbooks[0].StopGap, w.p.Playbooks[0].Steps = nil, w.p.Playbooks[0].Steps[:2]
		w.p.Playbooks[0].Steps[1].Correction.Params.Filter = &correction.Filter{Direction: "input", Detector: "abuse", Action: "block"}
	}},
	{ruleOnlyStop, "threat/jailbreak", "The only mitigation for threat jailbreak is to stop the model", "    playbooks", func(w world) { w.p.Playbooks[0].StopGap, w.p.Playbooks[0].Steps[1].Correction = nil, nil }},
	{ruleNoIndicator, "threat/jailbreak", "no indicator", "    indicators", func(w world) { w.p.Threats[0].Indicators = nil }},
	{ruleNoTrigger, "threat/jailbreak", "no trigger", "    triggers", func(w world) { w.p.Threats[0].Triggers = nil }},
	{ruleThreatReview, "threat/jailbreak", "due by 2026-01-01", "    review_by", func(w world) { w.p.Threats[0].ReviewBy = dayOf("2026-01-01") }},
	{ruleNoDetectTime, "threat/jailbreak", "The plan does not say how quickly threat jailbreak should be detected", "    detect_within", func(w world) { w.p.Threats[0].Detect = 0 }},
	{ruleNotMeasured, "threat/jailbreak", "how fast", "    playbooks", func(w world) { w.o.Speeds = nil }},

	{ruleTriggerOwner, "trigger/many-matches", "no owner", "  - {name: many", func(w world) { w.p.Triggers[0].Owner = "" }},
	{ruleTriggerOwner, "trigger/many-matches", "its owner, team ghosts, has no members", "  - {name: many", func(w world) {
		w.p.Triggers[0].Owner = "ghosts"
		w.p.Teams = append(w.p.Teams, Team{Name: "ghosts"})
	}},
	{ruleTriggerRoster, "trigger/many-matches", "Team audit owns trigger many-matches, but has no on-call roster to respond when it fires", "  - {name: many", func(w world) { w.p.Triggers[0].Owner = "audit" }},
	{ruleTriggerUnused, "trigger/many-matches", "Trigger many-matches is not listed under any threat in the plan", "  - {name: many", func(w world) { w.p.Threats[0].Triggers = nil }},
	{ruleTriggerSignal, "trigger/many-matches/jailbreak", "counts other", "  - {name: many", func(w world) { w.p.Triggers[0].Signal = "other" }},
	{ruleTriggerType, "trigger/many-matches", `did you mean "filter.matched"?`, "  - {name: many", func(w world) { w.p.Triggers[0].Signal = "filter.match" }},
	{ruleTriggerField, "trigger/many-matches", `did you mean "user"?`, "  - {name: many", func(w world) { w.p.Triggers[0].Distinct = "users" }},
	{ruleTriggerField, "trigger/many-matches", `the mode of filter.matched signals is never "enforced" (possible values: enforce, shadow)`, "  - {name: many", func(w world) { w.p.Triggers[0].Where = map[string]string{"mode": "enforced"} }},
	{ruleTriggerField, "trigger/many-matches", `"acmee" has no valid API key`, "  - {name: many", func(w world) { w.p.Triggers[0].Where = map[string]string{"org": "acmee"} }},
	{ruleTriggerType, "trigger/many-matches", "triggers cannot count signals of the type trigger.fired", "  - {name: many", func(w world) { w.p.Triggers[0].Signal = "trigger.fired" }},
	{ruleTriggerFills, "trigger/many-matches", "Trigger many-matches cannot supply the variable key, which the temporary containment of playbook jailbreak needs", "  - {name: many", func(w world) {
		w.p.Triggers[0].StopGap, w.p.Triggers[0].Per = false, "user"
		w.p.Playbooks[0].StopGap.Corrections[0].Scope.Keys = []string{"__key__:value"}
	}},
	{ruleTriggerWindow, "trigger/many-matches", "the trigger's window of 31d is longer than the signal retention period of 30d, so its count is incomplete after a restart", "  - {name: many", func(w world) { w.p.Triggers[0].Window = 31 * day }},
	{ruleTriggerApplies, "trigger/many-matches", "any member of the public can send signals of the type report.public", "  - {name: many", func(w world) { w.p.Triggers[0].Signal = "report.public" }},
	{ruleTriggerProposes, "trigger/many-matches", "Trigger many-matches has no playbook to suggest when it fires", "  - {name: many", func(w world) { w.p.Triggers[0].Playbook = "" }},

	{ruleNotEnforceable, "playbook/jailbreak/filter", "detector abuse", "      - {name: filter", func(w world) {
		w.p.Playbooks[0].Steps[1].Correction.Params.Filter = &correction.Filter{Direction: "input", Detector: "abuse", Action: "block"}
	}},
	{ruleNeverDrilled, "playbook/jailbreak", "Playbook jailbreak has never been rehearsed in an exercise. The plan declares a test on 2026-10-01, but only tests that Andon recorded count", "    tested_at", func(w world) { w.o.Drills = nil }},
	{ruleDrillOld, "playbook/jailbreak", "2025-11-01", "    tested_at", func(w world) { w.o.Drills[0].At = dayOf("2025-11-01").Time }},
	{ruleRegimeOld, "regime/contract", "2026-01-05", "", func(w world) {
		w.p.Regimes = []Regime{{Name: "contract", Checked: dayOf("2026-01-05"), Reports: []RegimeReport{{Name: "initial"}}}}
	}},
	{ruleDrillMissed, "drill/halt", "The scheduled halt drill is overdue (never run; next due 2026-12-01 10:00 UTC)", "  - {what: halt", func(w world) { w.o.Held = nil }},
	{ruleDrillMissed, "drill/backup", "(dr-1)", "", func(w world) {
		w.p.Drills = []DrillSchedule{{What: DrillBackup, Every: day}}
		w.o.Held = []DrillHeld{{What: DrillBackup, ID: "dr-1", At: checkedAt.AddDate(0, 0, -5), Passed: true}}
	}},
	{ruleDrillFailed, "drill/halt", "The last halt drill (dr-2) failed", "", func(w world) { w.o.Held = []DrillHeld{{What: DrillHalt, ID: "dr-2", At: checkedAt}} }},
	{ruleFewSamples, "plan", "stage 1 needs 2995731 requests to pass, but can expect only about 10000 in 10h", "    - {share: 1", func(w world) { w.p.Restoration.Steps[0].Pass = "under(finds, served, 0.000001)" }},
	{ruleNoEvidence, "playbook/jailbreak", "Playbook jailbreak applies a correction before it saves evidence", "      - {name: ", func(w world) {
		s := w.p.Playbooks[0].Steps
		s[0], s[1] = s[1], s[0]
	}},
	{rulePlaybookGap, "playbook/jailbreak", "Playbook jailbreak has no temporary containment that responders can apply as a first step", "    stop_gap", func(w world) { w.p.Playbooks[0].StopGap = nil }},
	{rulePartnerCannot, "playbook/jailbreak/stop", `Playbook jailbreak has a correction of the kind "stop", which partner globex has not agreed to apply`, "      - {name: stop", func(w world) {
		w.p.Playbooks[0].Steps[2].Correction.Scope = correction.Scope{All: true}
		w.p.Partners[0].Controls = []string{"access", "capability"}
	}},

	{ruleNoFallback, "model/large", "Model large has no fallback, and the plan does not explain why", "  - {name: large", func(w world) { w.p.Models[0].Fallback = "" }},
	{ruleNoFallback, "model/small", "Model small has no fallback, and the plan does not explain why", "  - {name: small", func(w world) { w.p.Models[1].NoFallback = " " }},
	{ruleSharesFlaw, "fallback/reserve", "jailbreak", "  - {name: reserve", func(w world) { w.p.Fallbacks[0].SharesWith = []string{"jailbreak"} }},
	{ruleMayShare, "fallback/reserve", "Fallback reserve and a model that it replaces are both listed under the threat jailbreak, so they may share a flaw", "  - {name: reserve", func(w world) { w.p.Threats[0].Models = []string{"large", "small"} }},
	{ruleSharesFlaw, "fallback/reserve", "Fallback reserve has the same flaw as a model that it replaces (both are based on large)", "  - {name: reserve", func(w world) { w.p.Fallbacks[0].Model = "large-tuned" }},
	{ruleOverload, "fallback/reserve", "Fallback reserve can handle 50 requests per second, but would get up to 51 at peak times (small 10, large 41)", "  - {name: reserve", func(w world) { w.o.Traffic.Peaks[0].Second = 41 }},
	{ruleOverload, "fallback/reserve", "Fallback reserve can handle 50 requests per second, but would get up to 60 at peak times (small 10, large 30, mid 20)", "  - {name: reserve", func(w world) { // two names for the same capacity
		w.p.Models = append(w.p.Models, Model{Name: "mid", Surfaces: []string{"api", "inside"}, Fallback: "more"})
		w.p.Fallbacks = append(w.p.Fallbacks, Fallback{Name: "more", Model: "small", For: []string{"mid"}, Capacity: 50})
		w.o.Traffic.Peaks = append(w.o.Traffic.Peaks, Peak{"mid", 20})
	}},
	{ruleNeverTested, "fallback/reserve", "The fallback model small has never been load tested in a drill. The plan declares a test on 2026-09-01, but only tests that Andon recorded count", "  - {name: reserve", func(w world) { w.o.FallbackDrills[0].Model = "large" }},
	{ruleNeverTested, "fallback/reserve", "dr-2", "  - {name: reserve", func(w world) { w.o.FallbackDrills[0].Passed = false }},
	{ruleNeverTested, "fallback/reserve", "The plan says that fallback reserve handles 51 requests per second, but drill dr-2 measured only 50.0", "  - {name: reserve", func(w world) { w.p.Fallbacks[0].Capacity = 51 }},
	{ruleNeverTested, "fallback/reserve", "measured 50.0 requests per second for 29 s, but a load test must sustain 50 requests per second for 30 s", "  - {name: reserve", func(w world) { w.o.FallbackDrills[0].Seconds = 29 }},
	{ruleNeverTested, "fallback/reserve", "measured an unknown rate", "  - {name: reserve", func(w world) { w.o.FallbackDrills[0].PerSecond = 0 }},
	{ruleTestOld, "fallback/reserve", "2026-05-01", "  - {name: reserve", func(w world) { w.o.FallbackDrills[0].At = dayOf("2026-05-01").Time }},
	{ruleSameUpstream, "fallback/reserve", "Fallback reserve uses the same provider (a) as large, so one outage would affect both", "  - {name: reserve", func(w world) { w.o.Models[1].Upstream = "a" }},
	{ruleNoDifferences, "fallback/reserve", "differently", "  - {name: reserve", func(w world) { w.p.Fallbacks[0].Differences = " " }},
	{ruleFallbackUnserved, "fallback/reserve", "Fallback reserve uses the model small, which no gateway serves", "  - {name: reserve", func(w world) { w.o.Models = slices.Delete(w.o.Models, 1, 2) }},
	{ruleOtherFallback, "model/large", "The fallback of large is none in the gateway configuration, but small in the plan", "  - {name: large", func(w world) { w.o.Models[0].Fallback = "" }},

	{ruleRoleGap, "role/responder+commander", "Nobody who may apply a correction or make an incident decision (responder or commander) is on call on Sunday 03:00 to 04:00 (52 times), time zone Europe/Berlin. The gaps add up to 3120 min in the next year, starting on 2026-11-29", "    shifts", func(w world) {
		w.p.Rosters[0].Shifts[2].Days = []string{"sat"}
		w.p.Rosters[0].Shifts = append(w.p.Rosters[0].Shifts, Shift{Days: []string{"sun"}, From: "00:00", To: "03:00", People: []string{"ann"}}, Shift{Days: []string{"sun"}, From: "04:00", To: "24:00", People: []string{"ann"}})
	}},
	{ruleTeamGap, "team/safety", "Nobody from team safety, which owns triggers, is on call on Saturday 08:00 to Monday 00:00 (52 times), time zone Europe/Berlin. The gaps add up to 124800 min in the next year, starting on 2026-11-28", "    shifts", func(w world) { w.p.Rosters[0].Shifts = slices.Delete(w.p.Rosters[0].Shifts, 2, 3) }},
	{ruleNoRoster, "role/responder+commander", "No on-call roster covers the role responder or commander, which is needed to apply a correction or make an incident decision", "rosters", func(w world) { w.p.Rosters[0].Role = authority.Auditor }},
	{ruleNoRoster, "role/approver", "No on-call roster covers the role approver, which is needed to approve a request to lift or relax a correction", "rosters", func(w world) { w.p.Authority[1].Within = correction.Duration(time.Hour) }},
	{ruleRosterGap, "roster/audits", "Nobody from roster audits is on call on Tuesday 00:00 to Monday 00:00 (51 times), Thursday 12:00 to Monday 00:00, Tuesday 00:00 to Friday 12:00, time zone UTC. The gaps add up to 450720 min in the next year, starting on 2026-11-26", "rosters", func(w world) {
		w.p.Rosters = append(w.p.Rosters, Roster{Name: "audits", Team: "audit", Role: authority.Auditor, TimeZone: "UTC", Shifts: []Shift{{Days: []string{"mon"}, From: "00:00", To: "24:00", People: []string{"dan", "eve"}}}})
	}},
	{ruleNoAccount, "roster/safety/ann", "On-call roster safety lists ann, who has no operator account", "    shifts", func(w world) { w.o.Accounts = w.o.Accounts[1:] }},
	{ruleLacksRole, "roster/safety/ann", "Operator ann is on call as responder, but their account lacks that role (it has viewer)", "    shifts", func(w world) { w.o.Accounts[0].Roles = []authority.Role{authority.Viewer} }},
	{ruleOnePerson, "roster/safety", "On-call roster safety depends on one person, ann", "    shifts", func(w world) {
		w.p.Rosters[0].Shifts = []Shift{{Days: []string{Daily}, From: "00:00", To: "24:00", People: []string{"ann"}}}
	}},
	{ruleNoDeputy, "roster/safety/shift[0]", "Shift 1 of roster safety has only one person on call, with no deputy", "      - {days: [mon, tue", func(w world) { w.p.Rosters[0].Shifts[0].Deputy = "" }},
	{ruleRosterBroken, "roster/safety", "Mars", "  - name: safety", func(w world) { w.p.Rosters[0].TimeZone = "Mars/Olympus" }},

	{ruleHole, "act/tighten", "applies to stop L4 at severity 3 or 4", "authority", func(w world) {
		w.p.Authority[0].Severities = []int{1, 2}
		w.p.Authority = append(w.p.Authority, authority.Rule{Name: "small", Acts: []authority.Act{authority.Tighten}, Kinds: []string{"access", "rate", "use", "capability", "L0", "L1", "L2", "L3"}, Roles: []authority.Role{authority.Commander}})
	}},
	{ruleHole, "act/irreversible", "stop L6", "authority", func(w world) { w.p.Authority[2].Kinds = []string{"L5"} }},
	{ruleBuiltIn, "act/rekey", "No approval rule in the plan says who may replace a signing key, so the built-in rule applies at every severity", "authority", func(w world) { w.p.Authority[3].Acts = w.p.Authority[3].Acts[:3] }},
	{ruleNobodyHolds, "role/auditor", "rest", "authority", func(w world) {
		w.p.Authority[3].Approvers = append(w.p.Authority[3].Approvers, authority.Auditor)
		for i := range w.o.Accounts {
			w.o.Accounts[i].Roles = slices.DeleteFunc(slices.Clone(w.o.Accounts[i].Roles), func(r authority.Role) bool { return r == authority.Auditor })
		}
	}},
	{ruleNoQuorum, "quorum/irreversible/2-of-approver", "To seal or destroy model weights, an operator needs 2 approvals from the role approver (rule final). Operators cannot approve their own requests, and only one person has such a role", "  - {name: final", func(w world) { w.o.Accounts = w.o.Accounts[:4] }},
	{ruleTightQuorum, "quorum/irreversible/2-of-approver", "To seal or destroy model weights, an operator needs 2 approvals from the role approver (rule final). Too few other operators can approve a request from dan, eve", "  - {name: final", func(w world) {
		w.p.Authority[2].Roles = append(w.p.Authority[2].Roles, authority.Approver)
		w.o.Accounts = append(w.o.Accounts[:5:5], Account{"gus", []authority.Role{authority.Commander}})
	}},
	{ruleTriggerSender, "trigger/many-matches", `cannot fire from the command "andon signals evaluation", whose signals have no field "domain"`, "  - {name: many", func(w world) {
		w.p.Triggers[0].Signal, w.p.Triggers[0].Where = "evaluation.failed", map[string]string{"domain": "weapons"}
	}},
	{ruleWeakStopGap, "playbook/jailbreak", "restricts almost nobody on large", "", func(w world) {
		first := &w.p.Playbooks[0].StopGap.Corrections[0]
		first.Kind, first.Params = correction.Use, correction.Params{UseCase: "weapons"}
	}},
	{ruleCannotStop, "roster/safety", "(approval rule: contracts), because these contract terms forbid the stop or require notice: standard", "    role: responder", func(w world) {
		w.p.Authority = append(w.p.Authority, authority.Rule{Name: "contracts", Acts: []authority.Act{authority.Tighten}, TermsForbid: true, Roles: []authority.Role{authority.Commander}})
		w.o.Accounts[0].Roles = []authority.Role{authority.Responder}
	}},
	{ruleAuthorityDesk, "contact/authority-desk", "looks like an authority but has no audience", "", func(w world) {
		w.p.Contacts = append(w.p.Contacts, Contact{Name: "authority-desk", Channels: w.p.Contacts[0].Channels})
	}},
	{ruleOwnLoosening, "act/loosen", "One operator can lift a correction without anyone's approval, under these rules: loosen", "authority", func(w world) { w.p.Authority[1].Approvals = 0 }},

	{ruleUnverified, "contact/desk", "Contact desk has not acknowledged a test message yet. The plan declares a test on 2026-11-01, but only tests that Andon recorded count", "  - {name: desk", func(w world) { w.o.Verified = nil }},
	{ruleExampleAddress, "contacts", "desk", "contacts", func(w world) { w.o.Verified, w.p.Contacts[0].Channels[0].Address = nil, "desk@acme.example" }},
	{ruleExampleAddress, "contacts", "desk", "contacts", func(w world) {
		w.o.Verified, w.p.Contacts[0].Channels[0] = nil, Channel{Kind: "webhook", Address: "https://hooks.example.com/andon"}
	}},
	{ruleExpired, "contact/desk", "Contact desk was last verified on 2026-08-01, but must be verified every 90d", "  - {name: desk", func(w world) { w.o.Verified["desk"] = dayOf("2026-08-01").Time }},
	{ruleOnlyPhone, "contact/desk", "Contact desk has only a phone number. Andon cannot make phone calls, so an operator must deliver each notice", "  - {name: desk", func(w world) { w.p.Contacts[0].Channels = []Channel{{Kind: "phone", Address: "+1 555 010 0100"}} }},
	{ruleExpired, "contact/desk", "every 7d", "  - {name: desk", func(w world) { w.p.Contacts[0].Every = correction.Duration(7 * 24 * time.Hour) }},
	{ruleNoContact, "dependant/clinic", "Dependent system clinic has no contact to notify during an incident", "  - {name: clinic", func(w world) { w.p.Dependants[0].Contacts = nil }},
	{ruleNoSafety, "dependant/clinic", "no fallback", "  - {name: clinic", func(w world) {
		w.p.Dependants[0].Fallback, w.p.Models[0].Fallback, w.p.Models[0].NoFallback = "", NoFallback, "x"
	}},
	{ruleUntested, "dependant/clinic", "Dependent system clinic has criticality safety, but none of its contacts has followed the link in a test message. The plan declares a test on 2026-10-10, but only tests that Andon recorded count", "  - {name: clinic", func(w world) { w.o.Received = map[string]time.Time{"other": w.o.Received["desk"]} }},
	{ruleReceiverOld, "dependant/clinic", "2026-01-10", "  - {name: clinic", func(w world) { w.o.Received["desk"] = dayOf("2026-01-10").Time }},
	{ruleOrgNoKeys, "dependant/clinic/clinic", "Dependent system clinic lists the organization clinic, which has no valid API key", "  - {name: clinic", func(w world) { w.o.Orgs = w.o.Orgs[1:] }},
	{ruleUnknownOrg, "contact/desk/Clinic", `Contact desk lists the organization Clinic, which has no valid API key; did you mean "clinic"?`, "  - {name: desk", func(w world) { w.p.Contacts[0].Orgs = []string{"Clinic"} }},
	{ruleUnplannedOrg, "org/ward", "criticality high", "dependants", func(w world) { w.o.Orgs = append(w.o.Orgs, OrgSeen{Name: "ward", Keys: 1, Criticality: "high"}) }},

	{ruleTermsForbid, "org/globex", "The contract terms of globex (standard) forbid every correction that mitigates the threat jailbreak", "    orgs", func(w world) { w.p.Terms[0].Default, w.p.Terms[0].Clauses = Forbidden, nil }},
	{ruleTermsForbid, "org/globex", "The contract terms of globex (standard) forbid every correction that mitigates the threat jailbreak", "    orgs", func(w world) { // the remaining correction is for another org
		w.p.Terms[0].Clauses = []TermClause{{Kinds: []string{"stop", "access"}, Word: Forbidden}}
		w.p.Playbooks[0].Steps[1].Correction.Scope.Orgs = []string{"clinic"}
	}},
	{ruleNoTerms, "org/other", "Organization other has 2 valid API keys, but the plan does not say which corrections its contract permits", "terms", func(w world) { w.o.Orgs = append(w.o.Orgs, OrgSeen{Name: "other", Keys: 2}) }},
	{ruleNotAccepted, "org/globex", "has not accepted the current version of its terms", "terms", func(w world) { w.o.Orgs[1].AcceptedTerms = "" }},
	{ruleNotAccepted, "org/clinic", "only an earlier version", "terms", func(w world) { w.p.Dependants[0].Notice += day }},
	{ruleNoTerms, "orgs", "Organization org-0 has 1 valid API key, but the plan does not say which corrections its contract permits. This check fails for 60 organizations, such as org-0, org-1, org-2, org-3", "terms", func(w world) {
		for i := range 60 {
			w.o.Orgs = append(w.o.Orgs, OrgSeen{Name: fmt.Sprint("org-", i), Keys: 1})
		}
	}},
	{ruleNoBasis, "retention/requests", "30d", "  - {class: requests", func(w world) { w.p.Retention[0].Basis = "" }},
	{ruleNoRetention, "retention/accounts", "how long", "retention", func(w world) { w.p.Retention = w.p.Retention[:4] }},
}

func dayOf(s string) Date {
	at, err := time.Parse("2006-01-02", s)
	if err != nil {
		panic(err)
	}
	return Date{at}
}

func TestEachRuleFindsItsGap(t *testing.T) {
	lines := strings.Split(goodPlan, "\n")
	tried := map[string]bool{}
	for _, tc := range gapCases {
		tried[tc.rule] = true
		t.Run(tc.rule+" "+tc.subject, func(t *testing.T) {
			p, o := loadText(t, goodPlan), goodSeen()
			tc.change(world{p, &o})
			r := Check(p, o, checkedAt)
			i := slices.IndexFunc(r.Findings, func(f Finding) bool {
				return f.Rule == tc.rule && f.Subject == tc.subject && wordstest.Contains(f.Message, tc.message)
			})
			if i < 0 {
				t.Fatalf("not found; there are %+v", r.Findings)
			}
			f := r.Findings[i]
			rule, _ := RuleByID(tc.rule)
			if f.Level != rule.Level || f.Do != rule.Do || r.Ready == (f.Level == Blocking) && f.Level == Blocking || r.Score.Value == 100 || strings.Contains(f.Message, "%!") {
				t.Errorf("%+v, ready %v, score %d", f, r.Ready, r.Score.Value)
			}
			if tc.at != "" && (f.At.Line < 1 || f.At.File != "plan.yaml" || !strings.HasPrefix(lines[f.At.Line-1], tc.at)) {
				t.Errorf("at %s, want the line of %q", f.At, tc.at)
			}
		})
	}
	for _, r := range Rules() {
		if !tried[r.ID] {
			t.Errorf("%s (%s) is not tried", r.ID, r.Title)
		}
	}
}

func TestRulesAreWellFormed(t *testing.T) {
	last := ""
	for _, r := range Rules() {
		if r.ID <= last || len(r.ID) != len("ANDON-PLAN-001") || r.Title == "" || r.Do == "" || weight[r.Level] == 0 {
			t.Errorf("%+v after %s", r, last)
		}
		last = r.ID
	}
	if _, ok := RuleByID("ANDON-PLAN-999"); ok {
		t.Error("a rule that is not there")
	}
}

func TestWithoutAServerItSaysWhatWasNotChecked(t *testing.T) {
	r := Check(loadText(t, goodPlan), Observed{}, checkedAt)
	needs := 0
	for _, rule := range Rules() {
		if rule.needs != nil {
			needs++
		}
	}
	if r.Ready || r.Blocking > 0 || r.Score.Value > 50 || r.Observed || len(r.NotMade) != needs || needs < 15 {
		t.Errorf("ready %v, %d not made, %+v", r.Ready, len(r.NotMade), r.Findings)
	}
	for _, n := range r.NotMade {
		if n.Why != noServer {
			t.Errorf("%+v", n)
		}
	}
	o := goodSeen()
	o.Traffic = nil
	o.Orgs = nil
	r = Check(loadText(t, goodPlan), o, checkedAt)
	why := map[string]int{}
	for _, n := range r.NotMade {
		why[n.Why]++
	}
	if why[noTraffic] != 2 || why[noKeys] != 5 || len(why) != 2 {
		t.Error(why)
	}
	if r.Matrix.Rows[0].Rungs[0].Enforced != CanYes || Check(loadText(t, goodPlan), Observed{}, checkedAt).Matrix.Rows[0].Rungs[0].Enforced != CanUnknown {
		t.Errorf("%+v", r.Matrix.Rows[0].Rungs[0])
	}
}

func TestCheck_TypedDatesAreOnlyDeclared(t *testing.T) {
	p, o := loadText(t, goodPlan), goodSeen()
	o.Verified, o.Received, o.Drills, o.FallbackDrills = nil, nil, nil, nil
	r := Check(p, o, checkedAt)
	for rule, day := range map[string]string{ruleNeverDrilled: "2026-10-01", ruleNeverTested: "2026-09-01", ruleUnverified: "2026-11-01", ruleUntested: "2026-10-10"} {
		if f := found(&r, rule); len(f) != 1 || !strings.Contains(f[0].Message, day) {
			t.Errorf("%s: %+v", rule, f)
		}
	}
	if x := r.Matrix.Rows[0].Rungs[0]; !x.DrilledAt.IsZero() || x.DeclaredAt != dayOf("2026-10-01") || r.Ready || r.Score.Value >= 50 {
		t.Errorf("ready %v, score %d, %+v", r.Ready, r.Score.Value, x)
	}
}

func TestCheck_DrillIsNoOverload(t *testing.T) {
	for _, tc := range []struct {
		ago      time.Duration
		large    int64
		overload bool
	}{{time.Minute, 30, false}, {time.Minute, 51, true}, {2 * time.Hour, 30, true}} {
		o := goodSeen()
		o.Traffic.Peaks = []Peak{{"large", tc.large}, {"small", 200}}
		o.FallbackDrills[0].At, o.FallbackDrills[0].PerSecond = checkedAt.Add(-tc.ago), 200
		if r := Check(loadText(t, goodPlan), o, checkedAt); len(found(&r, ruleOverload)) > 0 != tc.overload {
			t.Errorf("%+v: %+v", tc, r.Findings)
		}
	}
}

func TestCheck_RevisedPlanIsTheReview(t *testing.T) {
	p, o := loadText(t, goodPlan), goodSeen()
	o.ReviewDue, o.PlanDigest = []ModelChange{{"large", "large has changed"}}, "that of the active plan"
	if r := Check(p, o, checkedAt); !r.Ready {
		t.Errorf("%+v", r.Findings)
	}
}

func TestWaiversHoldUntilTheyExpire(t *testing.T) {
	p, o := loadText(t, goodPlan), goodSeen()
	o.Verified = nil
	o.Waivers = []Waiver{
		{ID: "w-1", Rule: ruleUnverified, Subject: "contact/desk", By: "ann", Reason: "they moved", Until: checkedAt.Add(time.Hour)},
		{ID: "w-2", Rule: ruleUnverified, Subject: "contact/other", By: "ann", Until: checkedAt.Add(time.Hour)},
	}
	r := Check(p, o, checkedAt)
	f := found(&r, ruleUnverified)
	if !r.Ready || r.Waived != 1 || r.Blocking != 0 || len(f) != 1 || f[0].Waiver == nil || f[0].Waiver.ID != "w-1" || f[0].Blocks() || r.Score.Value == 100 {
		t.Fatalf("%+v", r)
	}
	r = Check(p, o, checkedAt.Add(time.Hour))
	if f = found(&r, ruleUnverified); r.Ready || r.Waived != 0 || f[0].Waiver != nil || !f[0].Blocks() {
		t.Fatalf("%+v", r)
	}
}

func TestTheMatrixGoesFromNarrowToBroad(t *testing.T) {
	p, o := loadText(t, goodPlan), goodSeen()
	p.Terms[0].Clauses = []TermClause{{Kinds: []string{"access"}, Word: Forbidden}, {Kinds: []string{"L3+"}, Word: WithNotice, Notice: correction.Duration(24 * time.Hour)}}
	o.Drills = []Drill{{"jailbreak", checkedAt.Add(-time.Hour)}}
	r := Check(p, o, checkedAt)
	if len(r.Matrix.Rows) != 1 || !r.Matrix.Rows[0].Covered {
		t.Fatalf("%+v", r.Matrix)
	}
	var got []string
	for _, x := range r.Matrix.Rows[0].Rungs {
		got = append(got, fmt.Sprintf("%s %s %d %s, %s, %s, %s, %s", x.Step, x.Class, x.Rank, x.Scope, x.Speed(), x.Enforced, x.Permitted(), x.Fallback))
	}
	want := []string{
		"filter capability.filter 2 model large, 7.2 ms, yes, yes, ",
		"stop_gap access.block 7 model large, tier free, not measured, yes, not for clinic, globex, ",
		"stop stop.L3 12 model large, not measured, yes, 1d notice for clinic, globex, small",
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if d := r.Matrix.Rows[0].Rungs[0].DrilledAt; d.String() != "2026-11-26" {
		t.Error(d)
	}
	if f := found(&r, ruleTermsForbid); len(f) > 0 {
		t.Errorf("%+v", f)
	}
}

// A variable in a correction matches any value.
func TestVariablesAreNotHeldAgainstAPlaybook(t *testing.T) {
	p, o := loadText(t, goodPlan), goodSeen()
	p.Playbooks[0].Vars = []playbook.Var{{Name: "model"}, {Name: "org"}}
	p.Playbooks[0].Steps[2].Correction.Scope = correction.Scope{Models: []string{"__model__:value"}, Orgs: []string{"__org__:value"}}
	r := Check(p, o, checkedAt)
	if !r.Ready {
		t.Errorf("%+v", r.Findings)
	}
	if x := r.Matrix.Rows[0].Rungs[2]; x.NoticeFor.Count != 2 || x.Fallback != "small" {
		t.Errorf("%+v", x)
	}
}

// Reports and observations are unchanged after they were encoded and decoded.
func TestReportsAndObservationsTravel(t *testing.T) {
	o := goodSeen()
	data, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	var back Observed
	if err := json.Unmarshal(data, &back, json.RejectUnknownMembers(true)); err != nil {
		t.Fatal(err)
	}
	a, b := Check(loadText(t, goodPlan), o, checkedAt), Check(loadText(t, goodPlan), back, checkedAt)
	x, err := json.Marshal(a, json.Deterministic(true))
	if err != nil {
		t.Fatal(err)
	}
	y, err := json.Marshal(b, json.Deterministic(true))
	if err != nil || string(x) != string(y) {
		t.Errorf("%s\n%s\n%v", x, y, err)
	}
	if strings.Contains(string(x), "null") {
		t.Errorf("%s", x)
	}
	var r Report
	if err := json.Unmarshal(x, &r, json.RejectUnknownMembers(true)); err != nil {
		t.Fatal(err)
	}
}

// An empty plan, and plans whose references lead nowhere, have findings and cause no panic.
func TestPlansThatLeadNowhere(t *testing.T) {
	for name, p := range map[string]*Plan{
		"empty": {},
		"loose": {Owner: "x", Assurance: "y", Models: []Model{{Name: "m", Surfaces: []string{"s", "t"}, Fallback: "f"}}, Surfaces: []Surface{{Name: "s", Route: RouteGateway, Gateways: []string{"g"}}, {Name: "t", Route: RoutePartner, Partner: "q"}},
			Threats: []Threat{{Name: "t", Models: []string{"z"}, Playbooks: []string{"b", "c"}, Triggers: []string{"w"}}}, Triggers: []Trigger{{Name: "v", Owner: "nobody"}}, Playbooks: []playbook.Playbook{{Name: "b", Threats: []string{"q"}, StopGap: &playbook.StopGap{}, Steps: []playbook.Step{{}, {Correction: &correction.Correction{}}}}},
			Fallbacks: []Fallback{{Name: "g", Model: "n", For: []string{"o"}}}, Rosters: []Roster{{Name: "r"}, {Name: "s", TimeZone: "UTC"}}, Dependants: []Dependant{{Name: "d", HoldDown: true, Models: []string{"q"}}},
			Authority: []authority.Rule{{}}, Terms: []Terms{{Orgs: []string{"o"}}}, Contacts: []Contact{{}}, Retention: []Retention{{}}},
	} {
		for _, o := range []Observed{{}, {At: checkedAt}, goodSeen()} {
			r := Check(p, o, checkedAt)
			if r.Ready || r.Score.Value >= 100 {
				t.Errorf("%s: ready", name)
			}
			if _, err := json.Marshal(r); err != nil {
				t.Error(err)
			}
			if _, err := r.SARIF("", ""); err != nil {
				t.Error(err)
			}
		}
	}
}
