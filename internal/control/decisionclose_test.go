package control

import (
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// Closing an incident ends its open decisions with the option to do nothing, whatever their default.
func TestClosingAnIncidentEndsItsDecisions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		for range 3 {
			w.ok(201, "POST", "/incidents", `{"title":"x"}`, nil)
		}
		w.decision("POST", "/decisions", asking(`,"incident":"i-1","default":"limit"`, limitIt))
		w.decision("POST", "/decisions", asking(`,"incident":"i-2"`, stopIt))
		w.decision("POST", "/decisions", asking(`,"incident":"i-3"`, stopIt))
		w.ok(200, "POST", "/incidents/i-2/merge", `{"into":"i-1","reason":"r"}`, nil)
		w.c.recordOnce(t.Context())
		if v := w.decision("GET", "/decisions/d-2", ""); v.State != "open" {
			t.Fatalf("a merge has ended a decision: %s", jsonText(v))
		}
		w.ok(200, "POST", "/incidents/i-1/close", `{"reason":"false_positive"}`, nil)
		for range 2 {
			for _, id := range []string{"d-1", "d-2"} {
				if v := w.decision("GET", "/decisions/"+id, ""); v.State != "defaulted" || v.Decided.Option != 1 || v.Decided.Rationale != "i-1 was closed" {
					t.Fatalf("%s", jsonText(v))
				}
			}
			if v := w.decision("GET", "/decisions/d-3", ""); v.State != "open" {
				t.Fatalf("the decision of another incident: %s", jsonText(v))
			}
			w.restart()
		}
		if text := jsonText(w.afterAction("i-1").Decisions); !strings.Contains(text, `"Decision d-1 was settled automatically (option 1, do nothing): i-1 was closed."`) {
			t.Error("the review names the operator who closed the incident:", text)
		}
		w.clock.advance(time.Hour)
		if w.c.recordOnce(t.Context()); w.revision() != 0 {
			t.Error("the default was carried out after the incident was closed")
		}
	})
}

func TestAChoiceKeepsWaitingWhenItsIncidentCloses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house, nil)
		w.create(stopLarge)
		w.ok(201, "POST", "/incidents", `{"title":"x"}`, nil)
		w.decision("POST", "/decisions", asking(`,"incident":"i-1"`, liftIt))
		a := w.asked(tok["com"], "/decisions/d-1/decide", `{"option":2,"rationale":"r"}`)
		w.ok(200, "POST", "/incidents/i-1/close", `{"reason":"false_positive"}`, nil)
		w.c.recordOnce(t.Context())
		if v := w.decision("GET", "/decisions/d-1", ""); v.State != "open" || v.Approval != a.ID {
			t.Fatalf("%s", jsonText(v))
		}
		w.by(tok["ap1"], "POST", "/approvals/"+a.ID+"/decline", `{"reason":"no"}`)
		w.c.recordOnce(t.Context())
		if v := w.decision("GET", "/decisions/d-1", ""); v.State != "defaulted" || w.get("c-1").State != "active" {
			t.Fatalf("%s", jsonText(v))
		}
	})
}
