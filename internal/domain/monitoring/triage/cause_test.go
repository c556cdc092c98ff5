package triage

import (
	"strings"
	"testing"

	"andon/internal/domain/monitoring/incident"
)

func TestAPageNamesItsTriggerAndNoCustomer(t *testing.T) {
	key := incident.Subject{Models: []string{"sim-large"}, Orgs: []string{"acme"}, Keys: []string{"k-2"}}
	for name, c := range map[string]struct {
		actor   string
		subject incident.Subject
		marking *incident.Marking
		want    string
	}{
		"a key":        {"control", key, nil, "trigger many fired for an API key"},
		"a user":       {"control", incident.Subject{Orgs: []string{"acme"}, Users: []string{"u-17"}}, nil, "trigger many fired for a user"},
		"a model":      {"control", incident.Subject{Models: []string{"sim-large"}}, nil, "trigger many fired for sim-large"},
		"marked":       {"control", key, &incident.Marking{TLP: "AMBER+STRICT"}, ""},
		"only claimed": {"op-9", key, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			d, x := newDesk(t).staffed(), signal("trigger.fired", incident.TriggerSource+"many", incident.Sev2)
			x.Subject, x.Marking = c.subject, c.marking
			if err := x.Check(d.now); err != nil {
				t.Fatal(err)
			}
			d.do(c.actor, d.book.Receive(x, incident.Meta{At: d.now, Actor: c.actor}))
			if got := Cause(d.book, "t-1"); got != c.want {
				t.Errorf("the cause is %q, want %q", got, c.want)
			}
			if text := d.told(c.want)[0].Text; strings.Contains(text, "acme") || strings.Contains(text, "k-2") || strings.Contains(text, "u-17") {
				t.Error("the page names a caller: ", text)
			}
		})
	}
}
