package plan

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"andon/authority"
	"andon/internal/lib/slicesx"
)

// observeSmallInstallation returns an installation with one gateway, an administrator and other operators.
func observeSmallInstallation(models []string, others ...Account) Observed {
	return Observed{
		At:       today,
		Gateways: []Gateway{{Name: "gw-1", State: "synced", Models: models}},
		Models:   slicesx.Map(models, func(name string) Served { return Served{Name: name, Configured: true} }),
		Accounts: append([]Account{{"first", []authority.Role{authority.Administrator}}}, others...),
		Bases:    map[string]string{},
		Setup:    &Setup{Paging: Paging{HasEndpoint: true}},
	}
}

func generatePlan(t *testing.T, seen Observed, org string) *Plan {
	t.Helper()
	files, err := ForInstallation(seen, org, today)
	if err != nil {
		t.Fatal(err)
	}
	p, err := Load(fstest.MapFS{"plan.yaml": {Data: files["plan.yaml"]}})
	if err != nil {
		t.Fatalf("%v\n%s", err, files["plan.yaml"])
	}
	return p
}

func listBlocking(r *Report) []Finding {
	return slicesx.Filter(r.Findings, func(f Finding) bool { return f.Blocks() })
}

func TestForInstallation_IsReadyWithAnySecondOperator(t *testing.T) {
	canApprove := authority.SetOf(authority.Responder, authority.Commander, authority.Approver, authority.Administrator)
	for _, role := range authority.Roles {
		seen := observeSmallInstallation([]string{"chat", "spare"}, Account{"lead-1", []authority.Role{role}})
		seen.Models[0].Fallback = "spare"
		p := generatePlan(t, seen, "acme")
		r := Check(p, seen, today)
		if !r.Ready {
			t.Errorf("with a %s: %+v", role, listBlocking(&r))
		}
		if len(found(&r, ruleOtherFallback)) != 1 {
			t.Errorf("with a %s, the untested fallback is no finding", role)
		}
		lift := authority.Ask(p.Authority, true, authority.Question{Act: authority.Loosen})
		if needsApproval := lift.Approvals > 0; needsApproval != canApprove.Has(role) {
			t.Errorf("with a %s, a lift needs %d approvals", role, lift.Approvals)
		}
		if stop := authority.Ask(p.Authority, true, authority.Question{Act: authority.Tighten}); !stop.May(authority.SetOf(authority.Responder)) {
			t.Errorf("with a %s, a future responder could not stop a model", role)
		}
	}
}

func TestForInstallation_KeepsOddNames(t *testing.T) {
	names := []string{"llama3:8b", "org/model@v1", "true", "No", "null", "~", "1.10", "0x1F", "2027-01-31", "a, b", "[x]", "{{.}}", "a #b", "a: b",
		`say "hi"`, `back\slash`, "it's", "*star", "&anchor", "!tag", "- dash", "<<", "${HOME}", "模型", "a\u00a0b"}
	seen := observeSmallInstallation(names, Account{"lead@acme.example", []authority.Role{authority.Commander}})
	seen.Gateways[0].Name = "10.0.0.5:8080"
	seen.Gateways[0].Versions = map[string][]string{"true": {"2024", "v: 2"}}
	seen.Models[0].Fallback = `say "hi"`
	p := generatePlan(t, seen, "acme: #1")
	if got := slicesx.Map(p.Models, func(m Model) string { return m.Name }); !slices.Equal(got, names) || p.Org != "acme: #1" {
		t.Errorf("organization %q has the models %q", p.Org, got)
	}
	if r := Check(p, seen, today); !r.Ready || len(found(&r, ruleVersion)) > 0 {
		t.Errorf("%+v", r.Findings)
	}
}

func TestForInstallation_RefusesWhatNoPlanCanHold(t *testing.T) {
	if _, err := ForInstallation(observeSmallInstallation([]string{"two\nlines"}), "acme", today); err == nil {
		t.Error("a plan was written for a model whose name has two lines")
	}
}

func TestForInstallation_IsNotReadyWithoutAGateway(t *testing.T) {
	seen := observeSmallInstallation(nil)
	seen.Gateways = nil
	if r := Check(generatePlan(t, seen, "acme"), seen, today); r.Ready || len(found(&r, ruleUnknownGateway)) != 1 {
		t.Errorf("%+v", r.Findings)
	}
}

func TestCompanyExample_NeedsOnlyTwoOperators(t *testing.T) {
	p := load(t, "company")
	for i := range p.Teams {
		p.Teams[i].Members = []string{"first", "lead-1"}
	}
	for _, roster := range p.Rosters {
		for i := range roster.Shifts {
			roster.Shifts[i].People = []string{"lead-1"}
			roster.Shifts[i].Deputy = "first"
		}
	}
	if err := p.Validate(); err != nil {
		t.Fatal(err)
	}
	seen := observeSmallInstallation([]string{"sim-large", "sim-small"}, Account{"lead-1", []authority.Role{authority.Commander}})
	seen.Accounts[0].Roles = []authority.Role{authority.Administrator, authority.Commander, authority.Auditor}
	seen.FallbackDrills = []FallbackDrill{{Model: "sim-small", ID: "dr-1", At: today, Passed: true, PerSecond: 20, Seconds: 30}}
	seen.Verified = map[string]time.Time{}
	for _, contact := range p.Contacts {
		seen.Verified[contact.Name] = today
	}
	seen.Received = seen.Verified
	if r := Check(p, seen, today); !r.Ready {
		t.Errorf("%+v", listBlocking(&r))
	}
}

func TestCheck_WeightsNeedARule(t *testing.T) {
	p := load(t, "frontier")
	p.Authority = slices.DeleteFunc(p.Authority, func(r authority.Rule) bool { return slices.Contains(r.Acts, authority.Irreversible) })
	r := Check(p, Observed{}, today)
	if !slices.ContainsFunc(found(&r, ruleHole), func(f Finding) bool { return f.Subject == "act/irreversible" }) {
		t.Errorf("%+v", r.Findings)
	}
}

func TestMayServeAs(t *testing.T) {
	p := load(t, "company")
	commander := authority.SetOf(authority.Commander)
	if !p.MayServeAs(commander, authority.Responder) || p.MayServeAs(authority.SetOf(authority.Responder), authority.Commander) {
		t.Error("a commander must be able to act as a responder, and not the reverse")
	}
	if p.MayServeAs(authority.SetOf(authority.Administrator), authority.Commander) {
		t.Error("an administrator acts as a commander, but may not decide")
	}
	p.Authority[0].Roles = []authority.Role{authority.Responder}
	if p.MayServeAs(commander, authority.Responder) {
		t.Error("a commander acts as a responder, but may not restrict")
	}
}

func TestFindUnpageable(t *testing.T) {
	p := &Plan{Contacts: []Contact{
		{Name: "mailed", Channels: []Channel{{Kind: "email"}}},
		{Name: "called", Channels: []Channel{{Kind: "phone"}}},
		{Name: "bounced", Channels: []Channel{{Kind: "email"}}},
	}}
	people := []string{"mailed", "called", "bounced", "unlisted"}
	if got := p.FindUnpageable(people, Paging{Unreachable: []string{"bounced"}}); !slices.Equal(got, people[1:]) {
		t.Errorf("without an endpoint: %q", got)
	}
	if got := p.FindUnpageable(people, Paging{HasEndpoint: true}); len(got) > 0 {
		t.Errorf("with an endpoint: %q", got)
	}
}

func TestCauses_ListsEachCauseOnce(t *testing.T) {
	r := Check(load(t, "company"), observeSmallInstallation([]string{"chat-large", "chat-small"}), today)
	total := 0
	var blocking []string
	for _, cause := range r.Causes() {
		total += 1 + len(cause.Similar) + len(cause.Effects)
		if cause.Severity == Blocking {
			blocking = append(blocking, strings.TrimPrefix(cause.Rule, "ANDON-PLAN-"))
		}
	}
	// The served models are missing, the planned ones are not served, people lack accounts, and addresses are examples.
	if slices.Sort(blocking); !slices.Equal(blocking, []string{"107", "108", "606", "811"}) {
		t.Errorf("%d blocking findings have the causes %v", r.Blocking, blocking)
	}
	if total != len(r.Findings) {
		t.Errorf("the causes hold %d of %d findings", total, len(r.Findings))
	}
}
