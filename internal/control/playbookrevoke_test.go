package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/playbook"
)

// newRevokingWorld has the keys k-1 and k-2, and a playbook that revokes those in its variable.
func newRevokingWorld(t *testing.T, rules []authority.Rule) (*world, map[string]string) {
	w := newWorld(t, nil)
	tokens := w.rules(rules, func(p *plan.Plan) {
		p.Playbooks = append(p.Playbooks, playbook.Playbook{Name: "revoke", Owner: p.Teams[0].Name, Exit: []string{"done"},
			Vars:  []playbook.Var{{Name: "keys", List: true}},
			Steps: []playbook.Step{{Name: "revoke", Revoke: &playbook.Revocation{Keys: []string{"__keys__:value"}}}}})
	})
	w.secretOf(`{"org":"acme"}`)
	w.secretOf(`{"org":"acme"}`)
	return w, tokens
}

func revokeBody(keys, incident string) string {
	return `{"playbook":"revoke","reason":"leaked","vars":{"keys":"` + keys + `"},"incident":"` + incident + `"}`
}

func (w *world) isRevoked(id string) bool {
	w.t.Helper()
	var key api.Key
	w.ok(200, "GET", "/keys/"+id, "", &key)
	return !key.RevokedAt.IsZero()
}

func TestPlaybook_RevokesKeys(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, tokens := newRevokingWorld(t, actsAlone)
		w.bad(422, "invalid_field", "POST", "/runs", revokeBody("k-9", ""))
		if p := w.bad(422, "invalid_playbook", "POST", "/runs", revokeBody("hunter2", "")); strings.Contains(jsonText(p), "hunter2") {
			t.Errorf("the error repeats what may be a secret: %s", p.Detail)
		}
		var simulation api.Simulation
		w.good(tokens["res"], "POST", "/playbooks/revoke/simulate", `{"vars":{"keys":"k-1"}}`, &simulation)
		if simulation.Steps[0].Effect.Code != "not_authorised" {
			t.Errorf("the rules should refuse a responder: %s", jsonText(simulation))
		}
		var run api.Run
		w.good(tokens["res"], "POST", "/runs", revokeBody("k-1", ""), &run)
		exercise := w.open(`{"title":"drill","kind":"exercise"}`)
		w.ok(201, "POST", "/runs", revokeBody("k-1", exercise.ID), &run)
		if run.Steps[0].State != playbook.Done || w.isRevoked("k-1") {
			t.Fatalf("a simulation, a responder or an exercise has revoked the key: %s", jsonText(run))
		}

		incident := w.open(`{"title":"leak"}`)
		w.ok(201, "POST", "/runs", revokeBody("k-1,k-2,k-1", incident.ID), &run)
		w.restart()
		if w.run(run.ID).Steps[0].State != playbook.Done || !w.isRevoked("k-1") || !w.isRevoked("k-2") || len(w.entriesOf("key.linked")) != 2 {
			t.Errorf("both keys should be revoked for the incident: %s", jsonText(run))
		}
	})
}

func TestPlaybook_RevocationWaitsForApproval(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, tokens := newRevokingWorld(t, house)
		var run api.Run
		w.ok(201, "POST", "/runs", revokeBody("k-1", ""), &run)
		first := run.Pending[0].Approval
		if first == "" || w.isRevoked("k-1") {
			t.Fatalf("the step should wait for approval: %s", jsonText(run))
		}
		w.good(tokens["ap1"], "POST", "/approvals/"+first+"/decline", `{"reason":"wrong key"}`, nil)
		w.ok(200, "POST", "/runs/"+run.ID+"/advance", "{}", nil)
		if pending := w.run(run.ID).Pending[0]; pending.Do != "confirm" || pending.Approval != "" {
			t.Fatalf("a declined step must not ask again by itself: %+v", pending)
		}
		w.ok(200, "POST", "/runs/"+run.ID+"/confirm", `{"step":"revoke"}`, &run)
		second := run.Pending[0].Approval
		w.approve(tokens["ap1"], second)
		if w.isRevoked("k-1") {
			t.Fatal("the rules require two approvals")
		}
		w.approve(tokens["ap2"], second)
		if !w.isRevoked("k-1") || w.run(run.ID).Steps[0].State != playbook.Done {
			t.Errorf("the approvals should have revoked the key: %s", jsonText(w.run(run.ID)))
		}
	})
}

func TestCorrection_OffersToRevokeItsKeys(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.secretOf(`{"org":"acme"}`)
		const block = `{"kind":"access","params":{"mode":"block"},"scope":{"keys":["k-1"]},"reason":"r"`
		shadow, enforced := w.create(block+`,"mode":"shadow"}`), w.create(block+`}`)
		w.ok(200, "DELETE", "/keys/k-1", "", nil)
		if len(shadow.RevocableKeys) != 0 || len(enforced.RevocableKeys) != 1 || len(w.get(enforced.ID).RevocableKeys) != 0 {
			t.Errorf("want an offer only for the enforced block, while the key is valid: %s", jsonText(enforced))
		}
	})
}
