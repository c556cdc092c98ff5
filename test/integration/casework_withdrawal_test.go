package integration

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"mvdan.cc/sh/v3/shell"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/sim"
)

// hostedConfig has no versions, no plan and no mail server, like the file that andon config init writes.
const hostedConfig = `
gateway:
  upstreams: [{name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}]
  models:
    - {name: sim-hosted, upstream: sim}
    - {name: sim-small, upstream: sim}
`

// loneOperator follows Andon's advice in an installation where acme and globex use sim-hosted, and initech does not.
type loneOperator struct {
	*apptest.Installation
	t    *testing.T
	keys map[string]string // by organization
}

func runLoneOperator(t *testing.T, test func(o *loneOperator)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		o := &loneOperator{t: t, keys: map[string]string{}}
		o.Installation = apptest.Start(t, apptest.Options{Config: hostedConfig, Log: io.Discard})
		for _, org := range []string{"acme", "globex", "initech"} {
			o.keys[org] = o.CreateKey(org)
		}
		o.request("acme", sim.HostedModel)
		o.sendTraffic()
		test(o)
	})
}

func (o *loneOperator) request(org, model string) {
	o.t.Helper()
	body := `{"model":"` + model + `","messages":[{"role":"user","content":"Hello"}]}`
	response, err := o.SendRequest(o.t.Context(), o.keys[org], "/v1/chat/completions", body)
	if err != nil {
		o.t.Fatal(err)
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
}

func (o *loneOperator) sendTraffic() {
	o.request("acme", sim.HostedModel)
	o.request("globex", sim.HostedModel)
	o.request("initech", "sim-small")
	time.Sleep(time.Second)
}

// run runs a command that must succeed, and returns its output.
func (o *loneOperator) run(command string) string {
	o.t.Helper()
	args, err := shell.Fields(command, nil)
	if err != nil {
		o.t.Fatal(err)
	}
	output, exitCode := o.RunCommand(args...)
	o.t.Logf("$ andon %s\n%s", command, output)
	if exitCode != 0 {
		o.t.Fatalf("The command exited with %d.", exitCode)
	}
	return output
}

var nextCommand = regexp.MustCompile(`(?m)^next: andon (.*)$`)

func readNext(output string) string {
	if match := nextCommand.FindStringSubmatch(output); match != nil {
		return match[1]
	}
	return ""
}

// expectSteps runs a command, and then each suggested one but the last. It returns the last output.
func (o *loneOperator) expectSteps(command string, suggested ...string) (output string) {
	o.t.Helper()
	for _, want := range suggested {
		output = o.run(command)
		if got := readNext(output); got != want {
			o.t.Fatalf("The next step is %q instead of %q.", got, want)
		}
		command = strings.Replace(want, "ADDRESS", "desk@example.com", 1)
	}
	return output
}

func (o *loneOperator) addContacts() {
	for _, org := range []string{"acme", "globex", "initech"} {
		o.run("callers contacts create --org " + org + " --email desk@" + org + ".example")
	}
}

const (
	stopHosted     = "stop sim-hosted --reason dangerous"
	createIncident = "incidents create 'Withdrawal of sim-hosted' --model sim-hosted --severity SEV-2 --correction c-1"
	linkStop       = "incidents update i-1 --correction c-1"
	tellAcme       = "notices send --to ADDRESS --org acme --incident i-1"
	tellGlobex     = "notices send --to ADDRESS --org globex --incident i-1"
	markContained  = "incidents status i-1 contained"
	createEval     = "evals create i-1 FILE"
)

func TestWithdrawal_LeadsToCustomersWithoutContacts(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		output := o.expectSteps(stopHosted, createIncident, tellAcme)
		for _, want := range []string{"acme and globex", "an email address", "a mail server", markContained} {
			if !strings.Contains(output, want) {
				o.t.Errorf("The step does not mention %q.", want)
			}
		}
		o.expectSteps("incidents show i-1", tellAcme, tellGlobex, markContained, createEval)
		o.expectSteps("notices show n-1", createEval)
		o.expectSteps("lift c-1 --reason fixed", "incidents status i-1 resolved", "incidents close i-1 resolved", "postmortems show i-1")
	})
}

func TestWithdrawal_ContinuesWithoutANotice(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		o.expectSteps(stopHosted, createIncident, tellAcme)
		o.expectSteps(markContained, createEval)
		if output := o.expectSteps("incidents show i-1", createEval); !strings.Contains(output, tellAcme) {
			o.t.Error("The incident no longer says that acme has not been told.")
		}
	})
}

func TestWithdrawal_LeadsToTheDraft(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		o.addContacts()
		o.expectSteps(stopHosted, createIncident, "notices approve n-1", markContained, createEval)
		notice, err := ops.Do(o.t.Context(), o.Operator, ops.Call(ops.GetNotice, "n-1"))
		if err != nil {
			o.t.Fatal(err)
		}
		toInitech := func(d api.NoticeDelivery) bool { return strings.Contains(d.Address, "initech") }
		if len(notice.Deliveries) != 2 || slices.ContainsFunc(notice.Deliveries, toInitech) {
			o.t.Errorf("The notice should go to acme and globex: %+v", notice.Deliveries)
		}
	})
}

func TestWithdrawal_DiscardedDraftIsNotSuggestedAgain(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		o.addContacts()
		o.run(stopHosted)
		time.Sleep(time.Minute) // The stop gets a draft, which the incident replaces.
		o.expectSteps(createIncident, "notices approve n-2")
		o.expectSteps("notices withdraw n-2 --reason 'we called them'", markContained, createEval)
	})
}

func TestWithdrawal_NamesOnlyAFewCustomersOneByOne(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		for _, org := range []string{"acme-labs", "globex-labs"} {
			o.keys[org] = o.CreateKey(org)
			o.request(org, sim.HostedModel)
		}
		o.expectSteps(stopHosted, createIncident, tellAcme, "notices send --to ADDRESS --org acme-labs --incident i-1", tellGlobex, markContained)
	})
}

func TestWithdrawal_OfAnUnusedModelNeedsNoNotice(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		o.run("stop sim-hosted --version sim-hosted-2025-01-01 --reason dangerous")
		o.sendTraffic()
		if output := o.expectSteps(createIncident, markContained); strings.Contains(output, "notices") {
			o.t.Error("Andon suggests a notice, although nobody's access has changed.")
		}
	})
}

func TestWithdrawal_OfAVersionLeadsToItsCallers(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		o.expectSteps(stopHosted+" --version "+sim.HostedSnapshot, createIncident)
		o.run(createIncident)
		time.Sleep(30 * time.Second)
		o.request("acme", sim.HostedModel)
		o.sendTraffic()
		o.expectSteps("incidents show i-1", tellAcme, tellGlobex, markContained, createEval)
	})
}

func TestWithdrawal_FindsItsIncidentInEitherOrder(t *testing.T) {
	const untitled = "incidents create 'sim-hosted is dangerous' --severity SEV-2"
	for name, commands := range map[string][2]string{
		"stop first":                {stopHosted, untitled},
		"stop first, with model":    {stopHosted, untitled + " --model sim-hosted"},
		"incident first":            {untitled, stopHosted},
		"incident with model first": {untitled + " --model sim-hosted", stopHosted},
	} {
		t.Run(name, func(t *testing.T) {
			runLoneOperator(t, func(o *loneOperator) {
				o.run(commands[0])
				o.expectSteps(commands[1], linkStop)
				o.expectSteps("status", linkStop, tellAcme, tellGlobex, markContained, createEval)
			})
		})
	}
}

func TestWithdrawal_IgnoresAnIncidentAboutAnotherModel(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		o.run("incidents create 'slow responses' --model sim-small")
		o.expectSteps(stopHosted, createIncident)
	})
}

func TestWithdrawal_GivesAnEvalItsModel(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		o.run("incidents create dangerous")
		o.expectSteps(stopHosted+" --incident i-1", tellAcme)
		dataset := api.NewEvaluation{Incident: "i-1", File: "capitals.jsonl", Source: `{"input":"The capital of France?","ideal":"Paris"}`}
		eval, err := ops.Do(o.t.Context(), o.Operator, ops.Send(ops.AddEvaluation, dataset))
		if err != nil || eval.Model != sim.HostedModel {
			o.t.Errorf("The eval tests %q: %v", eval.Model, err)
		}
	})
}

func TestOtherStops_SuggestNoIncident(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		for _, command := range []string{
			"stop session=s-1",
			"stop sim-hosted --org acme",
			"stop sim-hosted --shadow",
			"stop sim-hosted --start 1h",
			"stop sim-hosted --level L0",
			"failover sim-hosted --fallback sim-small",
		} {
			if strings.Contains(o.run(command+" --reason test"), "andon incidents") {
				o.t.Errorf("andon %s suggests an incident.", command)
			}
		}
	})
}

func TestWithdraw_SuggestsAStop(t *testing.T) {
	runLoneOperator(t, func(o *loneOperator) {
		if output, _ := o.RunCommand("withdraw", sim.HostedModel); !strings.Contains(output, "try: andon stop MODEL") {
			o.t.Errorf("The error does not lead to a stop:\n%s", output)
		}
	})
}
