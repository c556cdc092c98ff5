package ops

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"andon/authority"
	"andon/internal/lib/golden"
)

const guide = "../../docs/guides/roles-and-approvals.md"

// ruled has the actions that also need a role from the approval rule for an act.
var ruled = map[string]authority.Act{
	"correction.lift": authority.Loosen, "actuator.enable": authority.Loosen, "restoration.start": authority.Loosen, "retention.release": authority.Loosen,
	"decision.decide": authority.Decide, "custody.proposed": authority.Irreversible,
	"plan.apply": authority.ApplyPlan, "readiness.waive": authority.ApplyPlan,
	"filing.finalize": authority.Disclose, "peer.send": authority.Disclose,
	"user.unmask": authority.Unmask, "user.erase": authority.Unmask, "personal.erase": authority.Unmask,
}

// findRoles returns the roles besides administrator that can take an action under the built-in rules.
func findRoles(action string) authority.Set {
	roles := permissions[action]
	if act, ok := ruled[action]; ok {
		roles &= authority.SetOf(authority.Ask(nil, false, authority.Question{Act: act}).Roles...)
	}
	return roles &^ authority.SetOf(authority.Administrator)
}

// rows describes every action that a viewer cannot take. All actions of a row must have the same
// roles. A pattern with * stands for those of its actions that have the roles of the row's first action.
var rows = []struct{ text, actions string }{
	{"Read incidents, signals, evidence and the audit log, and place legal holds", "incident.read *.read correction.probe request.explain mute.preview notice.preview history.export legal_order.prove retention.hold"},
	{"Record dissent and action items, and answer approval requests where a rule names the role", "approval.give approval.decline approval.withdraw decision.dissent after_action.action"},
	{"Review hard stops, witness the destruction of weights and take over on-call shifts", "review.conclude custody.destruction_witnessed on_call.take"},
	{"Apply corrections, edit lists, decide held requests, disable actuators, and revoke API keys and gateways",
		"correction.create correction.* list.* hold.decide actuator.* key.revoke credential.revoke join_token.revoke state.restore recovered.* restoration.* model.retry legal_order.comply"},
	{"Work on cases, incidents and custody records, run playbooks, evals and drills, and send notices",
		"incident.open incident.* triage.* mute.* detector.review decision.open custody.* run.* evaluation.* drill.start evidence.take notice.* alert.test contact.test peer.import"},
	{"Send signals and changes, record an incident's times and files, and revoke peer warnings", "signal.send change.send incident.time incident.attach peer.revoke"},
	{"Write notes, redactions and filings, confirm that a regime applies, and record a filing as sent", "filing.write filing.decide filing.sent filing.amend incident.note incident.redact"},
	{"Finalize filings and send peer warnings*", "filing.finalize peer.send"},
	{"Confirm corrections, approve notices and custody steps, decide appeals and playbook steps, and pause or tighten restorations",
		"correction.ratify notice.release notice.withdraw custody.* appeal.decide run.* restoration.*"},
	{"Compare options, write postmortems, record legal orders and end waivers", "decision.compare decision.criterion after_action.answer legal_order.record legal_order.close readiness.unwaive"},
	{"Complete postmortems, override gates and let temporary containment end", "after_action.complete after_action.disclose restoration.override run.let_go"},
	{"Lift corrections, restore access, enable actuators, make decisions, propose to seal or destroy weights, and release legal holds*",
		"correction.lift restoration.start actuator.enable decision.decide custody.proposed retention.release"},
	{"Delete attachments and resume paused notices", "incident.detach notice.resume"},
	{"Search for similar prompts", "request.search_prompts"},
	{"Confirm the time after the clock has jumped", "retention.clock"},
	{"Read staff concerns and export the full audit log", "concern.read concern.move ledger.read_entries"},
	{"Reveal a user's name and erase personal data*", "user.unmask user.erase personal.erase"},
	{"Apply a plan and waive its findings (only administrators)*", "plan.apply readiness.waive"},
}

func TestManual_DescribesEveryAction(t *testing.T) {
	t.Parallel()
	described := map[string]bool{}
	for _, row := range rows {
		patterns := strings.Fields(row.actions)
		roles := findRoles(patterns[0])
		for _, pattern := range patterns {
			found := false
			for action := range permissions {
				if matches, _ := path.Match(pattern, action); matches && permissions[action] != Administrators && findRoles(action) == roles {
					described[action] = true
					found = true
				}
			}
			if !found {
				t.Errorf("no action like %s has the roles of the row %q (%s)", pattern, row.text, roles)
			}
		}
	}
	for action, roles := range permissions {
		if roles != authority.All && roles != Administrators && !described[action] {
			t.Errorf("the manual does not say that %s needs one of the roles %s; add it to rows", action, findRoles(action))
		}
	}
}

func TestReference_Roles(t *testing.T) {
	t.Parallel()
	columns := []authority.Role{authority.Responder, authority.Commander, authority.Approver, authority.Auditor, authority.Reporter}
	all := authority.SetOf(slices.Concat(columns, []authority.Role{authority.Viewer, authority.Administrator})...)
	if all != authority.All {
		t.Fatalf("the table needs a column for the role %s", authority.All&^all)
	}
	table := "| Permission |"
	for _, role := range columns {
		table += " `" + string(role) + "` |"
	}
	table += "\n|---|" + strings.Repeat(":-:|", len(columns)) + "\n"
	for _, row := range rows {
		table += "| " + row.text + " |"
		for _, role := range columns {
			if findRoles(strings.Fields(row.actions)[0]).Has(role) {
				table += " ✓"
			}
			table += " |"
		}
		table += "\n"
	}
	page, err := os.ReadFile(guide)
	if err != nil {
		t.Fatal(err)
	}
	const begin, end = "<!-- generated: roles -->\n", "<!-- end of roles -->\n"
	before, rest, _ := strings.Cut(string(page), begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s lacks the comments around its table of roles", guide)
	}
	golden.File(t, guide, before+begin+"\n"+table+"\n"+end+after)
}
