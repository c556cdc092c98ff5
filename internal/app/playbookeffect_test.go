package app

import (
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/playbook"
)

// installWithIncident applies the plan of the example company, whose dependent system has the contact globex-desk, and
// opens an incident. change may edit the playbook harmful-answers.
func installWithIncident(t *testing.T, change func(*playbook.Playbook)) (in *installation, lead string) {
	in = install(t)
	lead = in.team(func(p *plan.Plan) {
		for i := range p.Playbooks {
			if p.Playbooks[i].Name == "harmful-answers" {
				change(&p.Playbooks[i])
			}
		}
	}, map[string]string{})["lead-1"]
	in.expect("ordinary traffic", 200, in.key(`{"org":"globex"}`), "sim-large")
	in.recorded("model=sim-large", 1)
	in.command(lead, "POST", "/incidents", `{"title":"Wrong doses","subject":{"models":["sim-large"]}}`, nil)
	return in, lead
}

// openDecision runs harmful-answers until its decision, and opens the page of the choice "stop the model".
func (in *installation) openDecision(lead string) *visitor {
	in.command(lead, "POST", "/runs", `{"playbook":"harmful-answers","incident":"i-1","reason":"reports","vars":{"pattern":"mg"}}`, nil)
	in.eventually("the decision is due", func() bool {
		var r api.Run
		in.command(lead, "GET", "/runs/r-1", "", &r)
		return r.Steps[1].State == playbook.Ready
	})
	return in.visitor(in.a.control.LocalLink("lead-1", false)).opens("/runs/r-1").follows("Stop the model")
}

func TestPlaybookDecision_OnePageStopsTheModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, lead := installWithIncident(t, func(*playbook.Playbook) {})
		v := in.openDecision(lead)
		v.reads("Stop sim-large", "Your choice also confirms this step", "Andon will notify globex-desk at once", "--confirm")
		v.presses("Stop the model", "reason", "the filter misses words")
		var r api.Run
		in.command(lead, "GET", "/runs/r-1", "", &r)
		if stop := r.Steps[3]; stop.State != playbook.Done || stop.Correction == "" {
			t.Errorf("after one page, the stop is %+v", stop)
		}
	})
}

func TestPlaybookDecision_PromisesNoStepThatMustWait(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, lead := installWithIncident(t, func(book *playbook.Playbook) {
			task := playbook.Step{Name: "ask", After: []string{playbook.Start}, Task: &playbook.Task{Do: "Ask the provider.", Who: "operations"}}
			book.Steps = append(book.Steps, task)
			book.Step("stop").After = []string{"ask"}
		})
		v := in.openDecision(lead).reads("An operator has to confirm this step first").misses("also confirms")
		v.presses("Stop the model", "reason", "the filter misses words").misses("was not applied")
		in.expectStoredCorrections(0)
	})
}

func TestPlaybookContainment_SaysWhoIsNotified(t *testing.T) {
	t.Parallel()
	for name, isMarked := range map[string]bool{"open": false, "confidential": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in, _ := installWithIncident(t, func(*playbook.Playbook) {})
				forecast := "Andon will notify globex-desk at once"
				if isMarked {
					in.printed("incidents", "mark", "i-1", "RED", "--role", "commander")
					forecast = "Any notice to globex-desk and acme-apps will wait for an approval"
				}
				v := in.visitor(in.a.control.LocalLink("lead-1", false))
				v.opens("/playbooks/harmful-answers?do=stop-gap&incident=i-1&var.pattern=mg").reads(forecast)

				output := in.exitsWith(0, "playbooks", "contain", "harmful-answers", "--incident", "i-1", "--var", "pattern=mg", "--reason", "reports")
				if isMarked {
					in.omits(output, "Andon is sending")
				} else {
					in.says(output, "Andon is sending notice", "to globex-desk:")
				}
			})
		})
	}
}

func TestStop_SaysWhoIsNotified(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := installWithIncident(t, func(*playbook.Playbook) {})
		in.says(in.exitsWith(0, "stop", "sim-large", "--preview"), "Andon will notify globex-desk at once")
		in.omits(in.exitsWith(0, "stop", "sim-large", "--shadow", "--preview"), "notify")
		in.omits(in.exitsWith(0, "block", "org=globex", "--preview"), "notify")
		in.says(in.exitsWith(0, "stop", "sim-large", "--incident", "i-1", "--reason", "harmful"), "Andon is sending notice", "to globex-desk:")
		in.omits(in.exitsWith(0, "block", "org=initech", "--incident", "i-1", "--reason", "abuse"), "Andon is sending")
	})
}
