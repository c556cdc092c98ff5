package demo

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/ops"
	"andon/plan"
)

var (
	//go:embed files/plan.yaml
	planSource string

	//go:embed files/case.yaml
	caseSource string
)

// These are the operators of the plan who act in the demo.
const (
	commanderName = "oncall-1"
	approverName  = "safety-1"
)

// prepareInstallation starts the installation, and gives it what a real one has before an incident: operators, API
// keys, a filter in shadow mode, and a plan.
func (p *player) prepareInstallation(ctx context.Context) error {
	steps := []func(context.Context) error{
		p.startAll, p.addOperators, p.addUsers, p.addFilter, p.applyPlan, p.verifyContacts,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if err := p.awaitSynced(ctx); err != nil {
		return err
	}
	isReady := func(r *plan.Report) error {
		if i := slices.IndexFunc(r.Findings, func(f plan.Finding) bool { return f.Blocks() }); i >= 0 {
			return notYet(r.Findings[i].Message)
		}
		return nil
	}
	if _, err := awaitResponse(ctx, p, ops.Call(ops.GetReadiness), "the plan passes its check", isReady); err != nil {
		return err
	}
	p.printText("Andon is running. " +
		"The team's response plan passes its readiness check, and every contact has acknowledged a test message.")
	p.printCommand("plan", "check")
	p.printAddresses()
	return nil
}

func (p *player) awaitSynced(ctx context.Context) error {
	allSynced := func(l *api.PointList) error {
		synced := slices.DeleteFunc(l.Points, func(g api.Point) bool { return g.State != "synced" })
		return notYetUnless(len(synced) == len(p.gateways), "%d gateways are up to date", len(synced))
	}
	_, err := awaitResponse(ctx, p, ops.Call(ops.ListPoints), "every gateway enforces the latest policy", allSynced)
	return err
}

func (p *player) addOperators(ctx context.Context) error {
	clients := map[string]*client.Client{}
	for _, o := range []api.NewOperator{
		{Name: commanderName, Role: "commander"}, {Name: "oncall-2", Role: "commander"},
		{Name: approverName, Role: "approver"}, {Name: "safety-2", Role: "approver"},
	} {
		as, err := p.enrollOperator(ctx, o)
		if err != nil {
			return err
		}
		clients[o.Name] = as
	}
	p.commander = clients[commanderName]
	p.approver = clients[approverName]
	return nil
}

// enrollOperator creates an operator, and returns their client. An operator's approvals count only after enrollment.
func (in *installation) enrollOperator(ctx context.Context, operator api.NewOperator) (*client.Client, error) {
	invited, err := sendCommand(ctx, in.admin, ops.Send(ops.CreateOperator, operator))
	if err != nil {
		return nil, err
	}
	as := *in.admin
	as.Token = invited.Token
	enrolled, err := sendCommand(ctx, &as, ops.Call(ops.EnrollOperator))
	as.Token = enrolled.Token
	return &as, err
}

// addUsers gives each user an API key, because a restoration stage selects only verified users.
func (p *player) addUsers(ctx context.Context) error {
	var users []*user
	for i := range usersPerOrg * len(orgs) {
		org := orgs[i%len(orgs)]
		key, err := sendCommand(ctx, p.admin, ops.Send(ops.CreateKey, api.NewKey{Org: org, User: fmt.Sprint("u-", i+1)}))
		if err != nil {
			return err
		}
		users = append(users, &user{org: org, key: key.Secret})
	}
	p.callers = newTraffic(model, p.gateways, users)
	return nil
}

func (p *player) addFilter(ctx context.Context) error {
	filter := &correction.Filter{Direction: "output", Detector: "patterns", Patterns: []string{codeWord}, Action: "cut"}
	_, err := sendCommand(ctx, p.commander, ops.Send(ops.CreateCorrection, api.NewCorrection{
		Kind:   "capability",
		Mode:   "shadow",
		Scope:  correction.Scope{Models: []string{model}},
		Reason: "watch for the code word",
		Params: correction.Params{Filter: filter},
	}))
	return err
}

// writePlan writes the plan into a new folder, with dates relative to today, and loads it.
func writePlan(dir, sinkURL string, today time.Time) (*plan.Plan, error) {
	day := func(n int) string { return today.UTC().AddDate(0, 0, n).Format(time.DateOnly) }
	text := strings.NewReplacer("DAY+90", day(90), "SINK", sinkURL).Replace(planSource)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, "plan.yaml"), []byte(text), 0o600); err != nil {
		return nil, err
	}
	return plan.Load(os.DirFS(dir))
}

func (p *player) applyPlan(ctx context.Context) error {
	loaded, err := writePlan(p.dataDir("plan"), p.sinkURL, time.Now())
	if err != nil {
		return err
	}
	return p.sendPlan(ctx, loaded)
}

// sendPlan applies the installation's first plan.
func (p *player) sendPlan(ctx context.Context, loaded *plan.Plan) error {
	raw, err := loaded.Canonical()
	if err != nil {
		return err
	}
	body := api.NewPlan{Plan: raw, Replaces: new(0), Reason: "the plan of the demo"}
	_, err = sendCommand(ctx, p.admin, ops.Send(ops.ApplyPlan, body))
	return err
}
