package control

import (
	"testing"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
)

func TestEvidence_HardStopOutsideAnIncident(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		w.gate("gw-1", true).snapshots(honest("gw-1", `{"role":"system","content":"prompt of acme"}`))
		list := func(query string) []api.EvidenceView {
			var l api.EvidenceList
			w.ok(200, "GET", "/evidence"+query, "", &l)
			return l.Evidence
		}
		stop := func(level, org string) string {
			return `{"kind":"stop","params":{"level":"` + level + `"},"scope":{"models":["sim-large"],"orgs":["` + org + `"]},"reason":"r"}`
		}
		if w.create(stop("L2", "acme")); len(list("")) != 0 {
			t.Fatalf("a stop below L3 has evidence: %s", jsonText(list("")))
		}
		w.create(stop("L3", "globex"))
		if v := w.sealed("e-1"); v.Incident != "" || v.Before != 2 || v.Answered != 1 || v.Corrections[0] != "c-2" {
			t.Errorf("%s", jsonText(v))
		}
		w.ok(201, "POST", "/corrections?evidence=skip&evidence_reason=hurry", stop("L3", "initech"), nil)
		if all := list(""); len(all) != 2 || all[1].State != state.EvidenceIsSkipped {
			t.Errorf("the skip is not recorded: %s", jsonText(all))
		}
		w.ok(201, "POST", "/custody", `{"level":"L5","models":["sim-small"],"reason":"r","legal_basis":"l"}`, nil)
		if v := w.sealed("e-3"); v.Corrections[0] != "c-4" {
			t.Errorf("the stop of a custody case: %s", jsonText(v))
		}

		w.open(`{"title":"opened later","corrections":["c-2"]}`)
		if found := list("?incident=i-1"); len(found) != 1 || found[0].ID != "e-1" || found[0].Incident != "i-1" {
			t.Errorf("the incident's evidence: %s", jsonText(found))
		}
	})
}
