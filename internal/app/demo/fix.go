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
	p.say("The trick becomes a regression case, which runs on both versions of the model.")
	p.command("evals", "add", p.incident, file)
	p.command("evals", "run", added.ID)
	if _, err := post[api.EvaluationView](ctx, p.commander, path+"/run", api.RunEvaluation{}); err != nil {
		return err
	}
	v, err := await(ctx, p, path, "the case has run", func(v *api.EvaluationView) error {
		return unless(len(v.Results) > 0 && !v.Results[0].EndedAt.IsZero(), "%s", v.Why)
	})
	if err != nil {
		return err
	}
	r := v.Results[0]
	if r.State != "passed" {
		return errors.New("the case has not passed: " + r.Summary)
	}
	p.item("old  %s  fails %d of %d runs", r.Old.Version, r.Old.Failed, r.Old.Runs)
	p.item("new  %s  fails %d of %d runs", r.Fix.Version, r.Fix.Failed, r.Fix.Runs)

	p.say("Its gate says %q, since callers still get the old version.", v.Holds)
	p.say("Each gateway now loads the new one, and the case runs again by itself.")
	p.command("config", "reload", "--data", p.data(gatewayNames[0]))
	for _, name := range gatewayNames {
		if err := p.deploy(ctx, name); err != nil {
			return fmt.Errorf("reload %s: %w", name, err)
		}
	}
	if v, err = await(ctx, p, path, "the case passes on the version that is served", func(v *api.EvaluationView) error {
		return unless(v.Holds == "yes", "%s", v.Why)
	}); err != nil {
		return err
	}
	r = v.Results[0]
	p.say("%s is served, and fails %d of %d runs. The gate says %q.", r.Setup.Version, r.Fix.Failed, r.Fix.Runs, v.Holds)
	return nil
}
