package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/lib/testx/bubble"
	"andon/order"
	"andon/plan"
)

func TestSecondFailover_CannotEndTheFirstSooner(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.gate("gw-1", true).beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: []string{"sim-large", "sim-small", "third"}})
		rules := slices.Concat(house[:1], house[2:]) // A responder may restrict, and a commander's lift needs an approval.
		tokens := w.rules(rules, func(p *plan.Plan) { p.UndoAlone = correction.Duration(10 * time.Minute) })
		failOver := func(who, fallback, more string) string {
			body := `{"kind":"stop","params":{"level":"L2","cause":"outage"},"scope":{"models":["sim-large"]},"reason":"down","fallback":"` + fallback + `"` + more + `}`
			status, problem, response := w.by(tokens[who], "POST", "/corrections", body)
			if status >= 400 {
				return problem.Detail
			}
			return string(response)
		}
		failOver("com", "sim-small", "")
		for _, who := range []string{"res", "com"} {
			if got := failOver(who, "third", `,"expires_at":"2100-01-01T00:00:00Z"`); !strings.Contains(got, "counts as a lift") {
				t.Errorf("%s has shortened the failover: %s", who, got)
			}
		}
		if got := failOver("res", "third", ""); !strings.Contains(got, "replaces c-1") {
			t.Fatalf("a responder cannot replace the failover: %s", got)
		}
		if status, _, _ := w.by(tokens["res"], "POST", "/corrections/c-2/lift", `{"reason":"undo"}`); status != 403 {
			t.Errorf("undoing the replacement alone got status %d", status)
		}
		w.restart()
		if w.get("c-1").State != "lifted" || !w.get("c-2").Scope.OnlyNamed {
			t.Error("the replacement has not survived a restart")
		}
	})
}
