package control

import (
	"slices"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
)

func TestHistory_NamesWhoRequestedAnException(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme","globex"]},"reason":"r"}`)
		asked := w.asked(tok["com"], "/corrections/c-1/except", `{"except":{"orgs":["globex"]},"reason":"r"}`)
		w.approve(tok["ap1"], asked.ID)
		history := w.get("c-1").History
		if last := history[len(history)-1]; last.Action != "excepted" || last.RequestedBy != asked.AskedBy || last.By == asked.AskedBy {
			t.Errorf("the exception does not name its requester and its approver: %+v", last)
		}
		if history[0].RequestedBy != "" {
			t.Errorf("a change without an approval request has a requester: %+v", history[0])
		}
	})
}

func TestAuthorityQuestion_AboutAnActuator(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(append(slices.Clone(house), authority.Rule{Name: "servers", Acts: []authority.Act{authority.Loosen},
			Kinds: []string{authority.KindActuator}, Roles: []authority.Role{authority.Administrator}, Approvals: 3}), nil)
		for kind, approvals := range map[string]int{"actuator": 3, "access": 1} {
			var a api.AuthorityAnswer
			if w.ok(200, "POST", "/authority/ask", `{"act":"loosen","kind":"`+kind+`"}`, &a); a.Takes.Approvals != approvals {
				t.Errorf("%s: %s", kind, jsonText(a))
			}
		}
	})
}
