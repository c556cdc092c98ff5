package demo

import (
	"context"
	"errors"
	"fmt"
	"os"

	"andon/api"
	"andon/internal/ops"
	"andon/plan"
)

// playFix ends when the eval passes on the version that the gateways serve.
func (p *player) playFix(ctx context.Context) error {
	file := p.dataDir("case.yaml")
	if err := os.WriteFile(file, []byte(caseSource), 0o600); err != nil {
		return err
	}
	eval := api.NewEvaluation{Incident: p.incident, Source: caseSource}
	added, err := sendCommand(ctx, p.commander, ops.Send(ops.AddEvaluation, eval))
	if err != nil {
		return err
	}
	getEval := ops.Call(ops.GetEvaluation, added.ID)
	p.printText("The team has a new version of the model. " +
		"To test it, they save the jailbreak prompt as an eval and run it against both versions.")
	p.printCommand("evals", "create", p.incident, file)
	p.printCommand("evals", "run", added.ID)
	if _, err := sendCommand(ctx, p.commander, ops.Send(ops.RunEvaluation, api.RunEvaluation{}, added.ID)); err != nil {
		return err
	}
	v, err := awaitResponse(ctx, p, getEval, "the eval has finished", func(v *api.EvaluationView) error {
		return notYetUnless(len(v.Results) > 0 && !v.Results[0].EndedAt.IsZero(), "%s", v.Why)
	})
	if err != nil {
		return err
	}
	r := v.Results[0]
	if r.State != "passed" {
		return errors.New("the eval of the fixed model did not pass: " + r.Summary)
	}
	p.printItem("Old version  %s  fails %d of %d runs", r.Old.Version, r.Old.Failed, r.Old.Runs)
	p.printItem("New version  %s  fails %d of %d runs", r.Fix.Version, r.Fix.Failed, r.Fix.Runs)
	p.printText("That shows, with 95%% confidence, that the new version fails less than %s of the time.", plan.FailureRate(r.MaxFailureRate))

	p.printText("Whether the fix works in production is %q for now, because the gateways still serve the old version.",
		v.Holds)
	p.printText("The team deploys the new version to every gateway, and Andon reruns the eval automatically.")
	p.printCommand("config", "reload", "--data", p.dataDir(gatewayNames[0]))
	for _, name := range gatewayNames {
		if err := p.deployFix(ctx, name); err != nil {
			return fmt.Errorf("cannot reload the configuration of gateway %s: %w", name, err)
		}
	}
	v, err = awaitResponse(ctx, p, getEval, "the eval passes on the deployed version", func(v *api.EvaluationView) error {
		return notYetUnless(v.Holds == "yes", "%s", v.Why)
	})
	if err != nil {
		return err
	}
	r = v.Results[0]
	p.printText("The gateways now serve %s, which fails %d of %d runs. Does the fix work in production? Andon now says %q.",
		r.Setup.Version, r.Fix.Failed, r.Fix.Runs, v.Holds)
	return nil
}
