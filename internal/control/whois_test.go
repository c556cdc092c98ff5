package control

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/testx/bubble"
)

// TestPeopleAreNamedAsPeopleNameThem checks that operators can be named by name or by id
// everywhere.
func TestPeopleAreNamedAsPeopleNameThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.member("lead-1", "commander")
		w.member("dan", "responder")
		const lead, dan = "op-2", "op-3"
		post := func(path, body string) (v api.Incident) {
			t.Helper()
			w.ok(200, "POST", path, body, &v)
			return v
		}
		var in api.Incident
		w.ok(201, "POST", "/incidents", `{"title":"odd answers","commander":"dan"}`, &in)
		holds := func(v api.Incident, role incident.Role, id string) bool {
			return slices.ContainsFunc(v.Roles, func(r incident.RoleHeld) bool {
				return r.Role == role && r.Operator == id && r.Until.IsZero()
			})
		}
		if !holds(in, incident.Commander, dan) {
			t.Errorf("%s", jsonText(in.Roles))
		}
		if v := post("/incidents/i-1/roles", `{"role":"commander","operator":"Lead-1"}`); !holds(v, incident.Commander, lead) {
			t.Errorf("%s", jsonText(v.Roles))
		}
		post("/incidents/i-1/roles", `{"role":"scribe","operator":"op-3"}`)
		if v := post("/incidents/i-1/roles", `{"role":"scribe","operator":"dan","end":true}`); holds(v, "scribe", dan) {
			t.Errorf("%s", jsonText(v.Roles))
		}
		if v := post("/incidents/i-1/tasks", `{"text":"look","owner":"lead-1"}`); v.Tasks[0].Owner != lead {
			t.Errorf("%s", jsonText(v.Tasks))
		}
		if v := post("/incidents/i-1/marking", `{"marking":{"need_to_know":{"operators":["ann","lead-1"]}}}`); strings.Join(v.Need.Operators, " ") != "op-1 op-2" {
			t.Errorf("%s", jsonText(v.Need))
		}
		var list api.IncidentList
		if w.ok(200, "GET", "/incidents?commander=lead-1", "", &list); list.Total != 1 {
			t.Errorf("%d incidents are led by lead-1", list.Total)
		}
		var k api.TriageCase
		w.ok(201, "POST", "/cases", `{"title":"t","owner":"dan"}`, &k)
		w.ok(200, "POST", "/cases/"+k.ID+"/assess", `{"text":"t","owner":"lead-1"}`, &k)
		if k.Owner != lead {
			t.Errorf("%s answers for the case", k.Owner)
		}
		var op api.NamedOperator
		w.ok(200, "POST", "/operators/dan/roles", `{"roles":["responder","approver"],"reason":"r"}`, &op)
		if op.ID != dan || len(op.Roles) != 2 {
			t.Errorf("%s", jsonText(op))
		}

		// The refusal of an unknown operator lists the existing ones.
		for path, body := range map[string]string{
			"/incidents/i-1/roles": `{"role":"commander","operator":"laed-1"}`, "/incidents/i-1/tasks": `{"text":"look","owner":"laed-1"}`,
			"/cases": `{"title":"t","owner":"laed-1"}`, "/cases/" + k.ID + "/assess": `{"text":"t","owner":"laed-1"}`,
			"/tokens": `{"name":"t","operator":"laed-1","roles":["viewer"],"scopes":["point.read"],"expires_in":"1d"}`,
		} {
			if p := w.bad(422, "invalid_field", "POST", path, body); !strings.Contains(p.Detail, `There is no operator "laed-1"`) || strings.Join(p.Allowed, " ") != "ann lead-1 dan" {
				t.Errorf("%s: %+v", path, p)
			}
		}
		if p := w.bad(404, "not_found", "DELETE", "/operators/laed-1", ""); !slices.Contains(p.Allowed, "lead-1") {
			t.Errorf("%+v", p)
		}

		// If a name matches two operators, the id is needed. Removed operators cannot be named.
		w.member("LEAD-1", "commander")
		if p := w.bad(422, "invalid_field", "POST", "/incidents/i-1/tasks", `{"text":"look","owner":"lead-1"}`); strings.Join(p.Allowed, " ") != "op-2 op-4" {
			t.Errorf("%+v", p)
		}
		w.ok(200, "DELETE", "/operators/dan?reason=left", "", nil)
		if p := w.bad(422, "invalid_field", "POST", "/incidents/i-1/tasks", `{"text":"look","owner":"op-3"}`); p.Field != "owner" || !strings.Contains(p.Detail, "dan") {
			t.Errorf("%+v", p)
		}
	})
}
