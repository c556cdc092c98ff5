package status

import (
	"context"
	"os"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/domain/preparation/checklist"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// The files that the steps toward production create in the working folder.
const (
	emergencyKeyFile = "emergency.key"
	planFolder       = "plan"
)

// productionStep is something that an installation still needs for production.
type productionStep struct {
	need   string        // such as "an emergency key"
	advice string        // lines that come before the action
	action *words.Action // nil if the step cannot be taken on this machine
}

// printProductionSteps leads an administrator through the setup checklist, and on toward production once there is a
// second operator. It prints nothing if it cannot read what it needs, as from an older control plane.
func (c *command) printProductionSteps(ctx context.Context, cl *term.Client, current *overview) {
	seen, err := term.Do(ctx, cl, ops.Call(ops.GetObserved).WithFlag("skip_traffic", true))
	if err != nil || seen.Setup == nil || len(seen.Models) == 0 || len(seen.Gateways) == 0 {
		return
	}
	me, err := term.Do(ctx, cl, ops.Call(ops.GetCurrentOperator))
	if err != nil || !slices.Contains(me.Roles, string(authority.Administrator)) {
		return
	}
	destinations, err := term.Do(ctx, cl, ops.Call(ops.ListAlerts))
	if err != nil {
		return
	}
	alerts := checklist.CheckAlerts(destinations.Alerts, seen.PlanDigest != "")
	if alerts.IsNeeded() && len(current.Corrections) == 0 { // Optional items alone must not repeat forever.
		c.printChecklist(ctx, cl, alerts, current.Points)
	}
	if len(seen.Accounts) < 2 {
		return
	}
	here := c.findLocalFiles()
	steps := slices.Concat(
		listEmergencyKeySteps(&seen, here),
		listAlertSteps(alerts, seen.Setup.Paging),
		listBackupSteps(&seen, here, c.Now()),
		listPlanSteps(ctx, cl, &seen),
	)
	if len(steps) == 0 {
		return
	}
	needs := slicesx.Map(steps, func(step productionStep) string { return step.need })
	c.Printf("\nFor production, this installation still needs %s.\n", words.And(needs))
	next := slicesx.Find(steps, func(step productionStep) bool { return step.action != nil })
	if next.action == nil {
		c.Printf("Continue on the control plane's machine, as docs/guides/go-to-production.md describes.\n")
		return
	}
	c.Printf("%s", term.Lines(next.advice))
	c.PrintNext(next.action)
}

// printChecklist prints the items of the setup checklist that are not done.
func (c *command) printChecklist(ctx context.Context, cl *term.Client, alerts checklist.Item, gateways []api.Point) {
	models, err := term.Do(ctx, cl, ops.Call(ops.ListModels))
	if err != nil {
		return
	}
	c.Printf("\nSetup checklist\n")
	c.Printf("  %s\n    %s\n%s%s\n", alerts.State, alerts.Advice, commandIndent, alerts.Action)
	for _, item := range []checklist.Item{checklist.CheckPrices(models.Models), checklist.CheckTranscripts(gateways)} {
		if !item.Done {
			c.Printf("  %s\n    %s\n", item.State, item.Advice)
		}
	}
}

// localFiles says which files of a running control plane a command finds without flags.
type localFiles struct {
	hasData          bool
	hasConfiguration bool
}

func (c *command) findLocalFiles() localFiles {
	conf, err := c.Installation("", "")
	if err != nil || !exists(conf.Layout().Running()) {
		return localFiles{}
	}
	return localFiles{hasData: true, hasConfiguration: len(conf.Gateway.Upstreams) > 0}
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

func listEmergencyKeySteps(seen *plan.Observed, here localFiles) []productionStep {
	if seen.Setup.EmergencyKeys > 0 {
		return nil
	}
	step := productionStep{need: "an emergency key"}
	switch {
	case !exists(emergencyKeyFile):
		step.advice = "An emergency key lets you stop a model while the control plane is down.\n"
		step.action = words.CreateEmergencyKey.With("-f", emergencyKeyFile)
	case here.hasConfiguration:
		step.advice = "Add the public key of " + emergencyKeyFile + " to gateway.emergency_trust in andon.yaml.\n" +
			"Then check the file, and restart Andon.\n"
		step.action = term.CheckConfig.With()
	}
	return []productionStep{step}
}

// listAlertSteps asks for a working destination, and then for a test of any other that takes pages.
func listAlertSteps(alerts checklist.Item, paging plan.Paging) []productionStep {
	if alerts.IsNeeded() {
		return []productionStep{{need: "alerts", action: alerts.Action}}
	}
	if len(paging.Untested) == 0 {
		return nil
	}
	return []productionStep{{need: "a test of its alerts", action: words.TestAlert.On(paging.Untested[0])}}
}

func listBackupSteps(seen *plan.Observed, here localFiles, now time.Time) []productionStep {
	if !seen.Setup.LastBackup.IsZero() {
		return nil
	}
	step := productionStep{need: "a backup"}
	file := "andon-" + now.UTC().Format(time.DateOnly) + ".tar"
	if here.hasData && !exists(file) {
		step.action = words.CreateBackup.With(file)
	}
	return []productionStep{step}
}

func listPlanSteps(ctx context.Context, cl *term.Client, seen *plan.Observed) []productionStep {
	if seen.PlanDigest == "" {
		step := productionStep{need: "a plan", advice: "A plan says who is on call, and which changes need a second operator.\n", action: words.FirstPlan()}
		if term.FindPlanFile(planFolder) != "" {
			step.action = words.CheckPlan.With(planFolder)
		}
		return []productionStep{step}
	}
	active, err := term.Do(ctx, cl, ops.Call(ops.GetPlan))
	if err != nil || active.Plan == nil || plan.Check(active.Plan, *seen, seen.At).Blocking == 0 {
		return nil
	}
	return []productionStep{{need: "a plan without blocking findings", action: words.CheckPlan.With()}}
}
