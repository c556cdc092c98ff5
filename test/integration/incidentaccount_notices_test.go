package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
)

// hostedPlan has one contact each for staff, a dependent system, and a partner that hosts sim-large.
const hostedPlan = `andon: 1
org: globex
owner: operations
review_by: 2100-01-01
teams: [{name: operations, members: [first], roles: [administrator, responder], contact: duty}]
authority: [{name: alone, acts: [tighten, loosen, plan, staff], roles: [administrator], approvals: 0}]
surfaces: [{name: cloud, route: partner, partner: initech, owner: operations}]
partners: [{name: initech, contacts: [initech-desk], controls: [stop], within: 15m}]
models: [{name: sim-large, surfaces: [cloud], owner: operations}]
dependants: [{name: support, orgs: [acme], models: [sim-large], criticality: high, notice: 15m, contacts: [acme-desk]}]
contacts:
  - {name: duty, channels: [{kind: email, address: duty@globex.example}]}
  - {name: acme-desk, channels: [{kind: email, address: desk@acme.example}]}
  - {name: initech-desk, channels: [{kind: email, address: desk@initech.example}]}
`

// expectNotices checks the kinds of all notices and drafts for an audience, and returns the newest.
func (w *documentedWithdrawal) expectNotices(audience string, want ...string) (newest api.Notice) {
	w.t.Helper()
	var list []api.Notice
	w.read("notices list", &list)
	var kinds, texts []string
	for _, n := range slices.Backward(list) {
		if n.Audience == audience {
			newest = n
			kinds = append(kinds, n.Kind)
			texts = append(texts, n.Text)
		}
	}
	if !slices.Equal(kinds, want) {
		w.t.Errorf("the notices to %s are %v, want %v:\n%s", audience, kinds, want, strings.Join(texts, "\n\n"))
	}
	return newest
}

func TestNotices_KeptStopsAndLaterStagesSendNothing(t *testing.T) {
	runDocumentedWithdrawal(t, func(w *documentedWithdrawal) {
		w.giveBackFailedVersions()
		folder := w.t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, "plan.yaml"), []byte(hostedPlan), 0o600); err != nil {
			w.t.Fatal(err)
		}
		w.run("plan apply " + folder + " --reason test")
		for range 40 { // A stage for half of the callers then draws some of these keys, but not all.
			w.CreateKey("acme")
		}
		w.run("stop sim-large --level L4 --incident i-1 --reason harmful --yes")
		time.Sleep(10 * time.Second)
		w.run("notices approve " + w.expectNotices("partners", "first").ID)
		w.run("incidents task i-1 --change k-2 --status done")
		w.run("restore i-1 --stages 50%,100% --soak 30s --samples 3 --reason fixed")
		w.sendTraffic()
		w.sendTraffic()
		w.expectIn(postmortemCommand, 1, "The versions sim-large-2 and sim-large-3 remain stopped.")

		w.expectIn("notices show "+w.expectNotices("staff", "first", "update", "last").ID, 1, "(c-5, c-6)")
		w.expectIn("notices show "+w.expectNotices("dependants", "first", "update", "last").ID, 1, "You can use sim-large again. Its version is sim-large-4")
		w.expectIn("notices show "+w.expectNotices("partners", "first", "last").ID, 1, "fixed version, sim-large-4")
		var incident api.Incident
		w.read("incidents show i-1", &incident)
		if len(incident.Tasks) != 2 {
			w.t.Errorf("want one task each for the filing and the partner, got %+v", incident.Tasks)
		}
	})
}
