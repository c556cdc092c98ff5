// Package consoletest lists the pages of the console for tests and benchmarks. A test of package
// console fails if a route is missing here, so each page is checked with hostile text, by axe-core
// and at the width of a phone, has a screenshot, and is measured with a large data set.
package consoletest

import (
	"fmt"
	"net/url"
	"strings"
)

// Page is one page in one state.
type Page struct {
	Name string // of its screenshots and its benchmark figure
	Path string // {NAME} stands for the id or name of a thing that the test has made
}

// Pages are all pages. A path with a new kind of thing needs that thing in app/everypage_test.go
// and control/consolebench_test.go.
var Pages = []Page{
	// Triage, investigation and notices
	{"incident-investigation", "/incidents/{incident}/investigation"},
	{"incident-notices", "/incidents/{incident}/notices"},
	{"notice-new", "/notices/new?incident={incident}"},
	{"mutes", "/mutes"},
	{"triage", "/triage"},
	{"case", "/triage/{case}"},
	{"case-mute", "/triage/{mild}?do=mute"},
	{"reports", "/reports"},
	{"appeals", "/appeals"},
	{"notices", "/notices?incident={incident}"},
	{"notice", "/notices/{notice}"},
	{"related", "/related?like={request}&common=true"},
	{"related-block", "/related/block?list=campaign&org={org}"},

	// Peers
	{"peers", "/peers"},
	{"bundle-new", "/peers/send?incident={incident}"},
	{"bundle", "/peers/bundles/{bundle}"},

	// Restorations, evals and postmortems
	{"stages", "/corrections/{unratified}/restore"},
	{"restoration-new", "/restorations/new"},
	{"restoration-new-incident", "/restorations/new?incident={incident}"},
	{"incident-restoration", "/incidents/{incident}/restoration"},
	{"incident-evals", "/incidents/{incident}/evals"},
	{"incident-postmortem", "/incidents/{incident}/postmortem"},
	{"postmortem-edit", "/after-actions/{incident}/edit"},
	{"restorations", "/restorations"},
	{"restoration", "/restorations/{restoration}"},
	{"review", "/incidents/{incident}/review"},
	{"after-action", "/after-actions/{incident}"},
	{"after-actions", "/after-actions"},

	// Filings
	{"filings", "/filings"},
	{"filing", "/filings/f-1?field=contact"},
	{"incident-filings", "/incidents/{incident}/filings"},

	// New correction
	{"correction-new", "/corrections/new"},
	{"correction-new-limit", "/corrections/new?do=limit&limit=40&model={model}&org={org}&incident={incident}&edit=1"},
	{"correction-new-stop", "/corrections/new?do=stop&model={model}"},
	{"stop-model", "/stop?model={model}&org={org}"},
	{"stop-case", "/corrections/new?case={case}"},

	// Corrections and approvals
	{"corrections", "/corrections"},
	{"corrections-ended", "/corrections?state=ended"},
	{"correction", "/corrections/{correction}"},
	{"lift", "/corrections/{correction}/lift"},
	{"failover-new", "/failovers/new?upstream=sim"},
	{"failover-lift", "/failovers/lift?correction={correction}"},
	{"extend", "/corrections/{correction}/extend"},
	{"level", "/corrections/{correction}/level"},
	{"except", "/corrections/{unratified}/except?org={org}"},
	{"ratify", "/corrections/{correction}/ratify"},
	{"restore", "/restore?before={correction}"},
	{"approvals", "/approvals"},
	{"approval", "/approvals/{approval}"},
	{"holds", "/holds"},
	{"reviews", "/reviews"},

	// Incidents, playbooks and decisions
	{"incidents", "/incidents"},
	{"incident", "/incidents/{incident}"},
	{"incident-log", "/incidents/{incident}?log=full"},
	{"incident-details", "/incidents/{incident}/details?edit=close"},
	{"decision-options", "/decisions/{decision}"},
	{"decision", "/decisions/{decision}?option=1"},
	{"playbook", "/playbooks/misused-account?incident={incident}&do=stop-gap&var.key=k-7"},
	{"run", "/runs/{run}"},
	{"run-choice", "/runs/{run}?choice=replace"},

	// Requests
	{"requests", "/requests"},
	{"customer-usage", "/customers"},
	{"request", "/requests/{request}"},
	{"changes", "/changes"},
	{"recent-change", "/changes/{change}"},
	{"rollback", "/changes/{change}/rollback"},
	{"agents", "/agents"},
	{"transcriptsearch", "/transcripts"},
	{"agent", "/agents/{agent}"},

	// Actuators
	{"actuators", "/actuators"},
	{"actuator-disable", "/actuators/{actuator}/disable"},
	{"actuator-enable", "/actuators/{actuator}/enable"},

	// Overview, models and gateways
	{"overview", "/"},
	{"traffic", "/traffic?by=org"},
	{"models", "/models"},
	{"model", "/models/{model}"},
	{"sources", "/sources"},
	{"quality", "/quality"},
	{"gateways", "/gateways"},
	{"gateway", "/gateways/{gateway}"},
	{"gateway-report", "/gateways/{gateway}/report"},

	// Settings, plan and audit log
	{"setup", "/setup"},
	{"invitation", "/invitation"},
	{"settings-keys", "/settings/keys"},
	{"settings-key-rotate", "/settings/keys/k-1/rotate"},
	{"settings-key-revoke", "/settings/keys/k-1/revoke"},
	{"settings-organizations", "/settings/organizations"},
	{"settings-contacts", "/settings/contacts?org=acme"},
	{"settings-terms", "/settings/terms"},
	{"correction-criteria", "/corrections/c-1/criteria"},
	{"settings-operators", "/settings/operators?edit=op-1"},
	{"settings-passkeys", "/settings/passkeys"},
	{"settings-password", "/settings/password"},
	{"settings-lists", "/settings/lists?name=campaign"},
	{"settings-models", "/settings/models"},
	{"settings-channels", "/settings/channels"},
	{"settings", "/settings"},
	{"triggers", "/triggers"},
	{"trigger", "/triggers?name=provider-fails"},
	{"drills", "/drills"},
	{"drill", "/drills/{drill}"},
	{"plan", "/plan"},
	{"plan-playbooks", "/plan/playbooks"},
	{"oversight", "/oversight"},
	{"plan-on-call", "/plan/on-call"},
	{"ledger", "/ledger"},

	// The frame
	{"login", "/login"},
	{"login-cli", "/login/cli?port=49152&state=s&challenge=c"},
	{"find", "/find?q={org}"},
	{"missing", "/nothing"},
}

// Address returns the page's path with the things that it is about. It is an error if one is missing.
func (p Page) Address(things map[string]string) (string, error) {
	path := p.Path
	for name, value := range things {
		path = strings.ReplaceAll(path, "{"+name+"}", strings.ReplaceAll(url.QueryEscape(value), "+", "%20"))
	}
	if strings.Contains(path, "{") {
		return "", fmt.Errorf("the page %s is about a thing that the test has not made: %.200s", p.Name, path)
	}
	return path, nil
}

// Watched returns the addresses of the pages that operators keep open during an incident.
func Watched(incident string) []string {
	return []string{"/", "/incidents/" + incident, "/corrections", "/", "/requests", "/incidents/" + incident, "/models", "/", "/gateways", "/ledger"}
}
