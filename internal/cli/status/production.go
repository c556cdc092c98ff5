package status

import (
	"context"
	"os"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/alertevent"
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

// printProductionSteps leads an administrator toward production, once the installation has a second operator. It
// prints nothing if it cannot read what it needs, as from an older control plane.
func (c *command) printProductionSteps(ctx context.Context, cl *term.Client) {
	seen, err := term.Do(ctx, cl, ops.Call(ops.GetObserved).WithFlag("skip_traffic", true))
	if err != nil || seen.Setup == nil || len(seen.Accounts) < 2 || len(seen.Models) == 0 || len(seen.Gateways) == 0 {
		return
	}
	me, err := term.Do(ctx, cl, ops.Call(ops.GetCurrentOperator))
	if err != nil || !slices.Contains(me.Roles, string(authority.Administrator)) {
		return
	}
	alerts, err := term.Do(ctx, cl, ops.Call(ops.ListAlerts))
	if err != nil {
		return
	}
	here := c.findLocalFiles()
	steps := slices.Concat(
		listConfigurationSteps(&seen, alerts.Alerts, here),
		listAlertTests(seen.Setup.Paging),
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

const alertsAdvice = `To get alerts, add your pager's webhook to andon.yaml.
  control:
    alerts: [{name: pager, url: "https://hooks.example.com/andon", secret: "${PAGER_SECRET}"}]
Set PAGER_SECRET to whsec_ followed by the output of "openssl rand -base64 32", and give your pager the same secret.
`

// listConfigurationSteps returns the steps that change andon.yaml. They share their advice, so that one restart is enough.
func listConfigurationSteps(seen *plan.Observed, endpoints []api.AlertEndpoint, here localFiles) (steps []productionStep) {
	advice := ""
	var action *words.Action
	if here.hasConfiguration {
		action = term.CheckConfig.With()
	}
	if !slices.ContainsFunc(endpoints, takesPages) && seen.PlanDigest == "" { // A plan can page through its contacts, and its check says if it cannot.
		steps = append(steps, productionStep{need: "alerts"})
		advice = alertsAdvice
	}
	if seen.Setup.EmergencyKeys == 0 {
		steps = append(steps, productionStep{need: "an emergency key"})
		if exists(emergencyKeyFile) {
			advice += "Add the public key of " + emergencyKeyFile + " to gateway.emergency_trust in andon.yaml.\n"
		} else {
			advice += "An emergency key lets you stop a model while the control plane is down.\n"
			action = term.CreateEmergencyKey.With("-f", emergencyKeyFile)
		}
	}
	if action.Is(term.CheckConfig) {
		advice += "Then check the file, and restart Andon.\n"
	}
	for i := range steps {
		steps[i].advice = advice
		steps[i].action = action
	}
	return steps
}

func takesPages(e api.AlertEndpoint) bool { return slices.Contains(e.Events, alertevent.Page) }

// listAlertTests returns the test of an endpoint that has never accepted an alert.
func listAlertTests(paging plan.Paging) []productionStep {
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
		step.action = term.CreateBackup.With(file)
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
