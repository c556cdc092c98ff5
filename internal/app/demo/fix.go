package demo

import (
	"context"
	"errors"
	"fmt"
	"os"

	"andon/api"
)

// fix ends when the regression case passes on the version that callers get.
func (p *play) fix(ctx context.Context) error {
	file := p.data("case.yaml")
	if err := os.WriteFile(file, []byte(caseSource), 0o600); err != nil {
		return err
	}
	added, err := post[api.EvaluationView](ctx, p.commander, "/evaluations", api.NewEvaluation{Incident: p.incident, Source: caseSource})
	if err != nil {
		return err
	}
	path := "/evaluations/" + added.ID
	p.say("The team has a new version of the model. To test it, they save the jailbreak prompt as an eval and run it against both versions.")
	p.command("evals", "create", p.incident, file)
	p.command("evals", "run", added.ID)
	if _, err := post[api.EvaluationView](ctx, p.commander, path+"/run", api.RunEvaluation{}); err != nil {
		return err
	}
	v, err := await(ctx, p, path, "the eval has finished", func(v *api.EvaluationView) error {
		return unless(len(v.Results) > 0 && !v.Results[0].EndedAt.IsZero(), "%s", v.Why)
	})
	if err != nil {
		return err
	}
	r := v.Results[0]
	if r.State != "passed" {
		return errors.New("the eval of the fixed model did not pass: " + r.Summary)
	}
	p.item("Old version  %s  fails %d of %d runs", r.Old.Version, r.Old.Failed, r.Old.Runs)
	p.item("New version  %s  fails %d of %d runs", r.Fix.Version, r.Fix.Failed, r.Fix.Runs)

	p.say("Whether the fix works in production is %q for now, because the gateways still serve the old version.", v.Holds)
	p.say("The team deploys the new version to every gateway, and Andon reruns the eval automatically.")
	p.command("config", "reload", "--data", p.data(gatewayNames[0]))
	for _, name := range gatewayNames {
		if err := p.deploy(ctx, name); err != nil {
			return fmt.Errorf("cannot reload the configuration of gateway %s: %w", name, err)
		}
	}
	if v, err = await(ctx, p, path, "the eval passes on the deployed version", func(v *api.EvaluationView) error {
		return unless(v.Holds == "yes", "%s", v.Why)
	}); err != nil {
		return err
	}
	r = v.Results[0]
	p.say("The gateways now serve %s, which fails %d of %d runs. Does the fix work in production? Andon now says %q.", r.Setup.Version, r.Fix.Failed, r.Fix.Runs, v.Holds)
	return nil
}
