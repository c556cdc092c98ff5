package app

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/plan"
)

func TestNeedToKnow_ExcludedApproversCannotApproveUntilTheyAreAdded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(func(*plan.Plan) {}, map[string]string{})["lead-1"]
		in.stoppedIncident()
		marked := in.printed("incidents", "mark", "i-1", "RED", "--operator", "first", "--role", "responder")
		in.says(marked, "need-to-know list excludes", "andon incidents mark i-1 RED --operator first,")

		var preview api.ChangePreview
		in.command(in.a.OperatorToken, "POST", "/corrections/c-1/preview", `{"do":"lift"}`, &preview)
		if preview.Command.Excluded == nil || len(preview.Command.CanAnswer) > 0 {
			t.Errorf("the preview of the lift does not blame the marking: %+v", preview.Command)
		}

		path := in.requestApproval("/corrections/c-1/lift", `{"reason":"fixed"}`)
		shown := in.printed("approvals", "show", "a-1")
		if !strings.Contains(shown, "andon incidents mark i-1") || strings.Contains(shown, "break-glass") {
			t.Errorf("the request must suggest a wider list, and not break-glass:\n%s", shown)
		}
		in.says(in.fetch("/incidents/i-1"), `"next_command":"andon incidents mark i-1`)
		in.visitor(in.a.control.LocalLink("first", false)).opens(path).reads("need-to-know list excludes")

		status, _, answer := in.do("POST", in.a.ControlURL()+"/api/v1"+path+"/approve", lead, "{}")
		if status != http.StatusForbidden || !strings.Contains(answer, "need-to-know") {
			t.Errorf("an excluded operator's approval got %d %s", status, answer)
		}
		var request api.PendingAct
		in.command(lead, "GET", path, "", &request)
		if request.Excluded == nil || request.Excluded.Incident != "" || request.Counted != 0 {
			t.Errorf("the excluded operator reads %+v", request)
		}
		if shown := in.printed("approvals", "show", "a-1", "--token", lead); strings.Contains(shown, "break-glass") || strings.Contains(shown, "i-1") {
			t.Errorf("the excluded operator must learn the cause, but not the incident:\n%s", shown)
		}

		in.command(in.a.OperatorToken, "GET", path, "", &request)
		if request.Excluded == nil || !slices.Contains(request.Excluded.Operators, "lead-1") {
			t.Fatalf("the requester is not told who is excluded: %+v", request.Excluded)
		}
		marked = in.printed(append([]string{"incidents", "mark", "i-1"}, request.Excluded.Action.Args...)...)
		if strings.Contains(marked, "excludes") {
			t.Errorf("the suggested command did not help:\n%s", marked)
		}
		in.says(in.fetch("/incidents/i-1"), `"roles":["responder"]`)
		in.command(lead, "POST", path+"/approve", "{}", &request)
		if request.Counted != 1 {
			t.Errorf("the added operator's approval does not count: %+v", request)
		}
	})
}

func TestNeedToKnow_OneOperatorGetsNoWarning(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedIncident()
		if marked := in.printed("incidents", "mark", "i-1", "RED", "--operator", "first"); strings.Contains(marked, "excludes") {
			t.Errorf("there is nobody to exclude:\n%s", marked)
		}
	})
}

func TestPeers_ABundleOfARedIncidentHasItsOwnLabel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(listInitechAsPeer, map[string]string{})["lead-1"]
		in.post("/incidents", `{"title":"Leak","severity":"SEV-4"}`)
		in.printed("incidents", "mark", "i-1", "RED", "--operator", "first,lead-1")
		const bundle = `{"title":"Leak","text":"Details.","to":"initech","incident":"i-1"`
		in.refuses("POST", "/peers/bundles", bundle+"}", "its own label")
		in.refuses("POST", "/peers/bundles", bundle+`,"tlp":"RED"}`, "cannot be marked TLP:RED")
		path := in.requestApproval("/peers/bundles", bundle+`,"tlp":"AMBER+STRICT"}`)
		in.says(in.fetch(path), "although the incident is TLP:RED")
		in.command(lead, "POST", path+"/approve", "{}", nil)
		in.says(in.fetch("/peers/bundles/x-1"), `"tlp":"AMBER+STRICT"`)
		in.says(in.fetch("/incidents/i-1"), `"tlp":"RED"`)
	})
}

func TestNeedToKnow_NoMessageNamesAnInternalModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(func(p *plan.Plan) {
			lab := p.Surfaces[0]
			lab.Name = "lab"
			lab.Internal = true
			p.Surfaces = append(p.Surfaces, lab)
			preview := plan.Model{Name: "sim-preview", Surfaces: []string{"lab"}, Fallback: "none", NoFallback: "Research can wait.", Owner: lab.Owner}
			p.Models = append(p.Models, preview)
		}, map[string]string{})
		in.post("/incidents", `{"title":"Leak","severity":"SEV-2","marking":{"need_to_know":{"operators":["first"]}}}`)
		in.post("/corrections?hold_down=override",
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large","sim-preview"]},"incident":"i-1","reason":"leak"}`)
		in.refuses("POST", "/notices", `{"to":["public"],"incident":"i-1","text":"We have stopped sim-preview."}`, "only on internal surfaces")
		in.eventually("the template names only sim-large", func() bool {
			_, _, text := in.do("POST", in.a.ControlURL()+"/api/v1/notices/preview", in.a.OperatorToken, `{"to":["public"],"incident":"i-1"}`)
			return strings.Contains(text, "sim-large") && !strings.Contains(text, "sim-preview")
		})
		in.awaitText("/notices", "sim-large, an internal model")
		if all := in.fetch("/notices"); strings.Contains(all, "sim-preview") {
			t.Errorf("a notice names the internal model: %s", all)
		}
		in.requestApproval("/corrections/c-1/lift", `{"reason":"fixed"}`)
		var alerts []string
		c := in.a.control
		size := core.Read(c.Core, func(s *state.State) uint64 { return s.Size })
		err := c.Cfg.Log.Read(bounded(t), 0, size, func(e ledger.Entry) error {
			c.View(func(s *state.State) {
				alerts = append(alerts, slicesx.Map(s.Alerts(e), func(a state.Alert) string { return a.Text })...)
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if all := strings.Join(alerts, "\n"); strings.Contains(all, "sim-preview") || !strings.Contains(all, "an internal model") {
			t.Errorf("the alerts must speak of an internal model:\n%s", all)
		}
	})
}
