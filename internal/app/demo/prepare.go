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
	"andon/plan"
)

var (
	//go:embed files/plan.yaml
	planSource string

	//go:embed files/case.yaml
	caseSource string
)

// The operators of the plan who act.
const (
	commanderName = "oncall-1"
	approverName  = "safety-1"
)

// prepare starts the installation, and gives it what a real one has before an incident: operators,
// callers' keys, a filter that watches, and a plan.
func (p *play) prepare(ctx context.Context) error {
	for _, step := range []func(context.Context) error{p.start, p.addOperators, p.addUsers, p.addFilter, p.applyPlan, p.verifyContacts} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if _, err := await(ctx, p, "/points", "every gateway enforces the latest policy", func(l *api.PointList) error {
		synced := slices.DeleteFunc(l.Points, func(g api.Point) bool { return g.State != "synced" })
		return unless(len(synced) == len(gatewayNames), "%d gateways are up to date", len(synced))
	}); err != nil {
		return err
	}
	if _, err := await(ctx, p, "/readiness", "the plan passes its check", func(r *plan.Report) error {
		if i := slices.IndexFunc(r.Findings, func(f plan.Finding) bool { return f.Blocks() }); i >= 0 {
			return notYet(r.Findings[i].Message)
		}
		return nil
	}); err != nil {
		return err
	}
	p.say("Andon is running. The team's response plan passes its readiness check, and every contact has acknowledged a test message.")
	p.command("plan", "check")
	p.addresses()
	return nil
}

func (p *play) addOperators(ctx context.Context) error {
	clients := map[string]*client.Client{}
	for _, o := range []api.NewOperator{
		{Name: commanderName, Role: "commander"}, {Name: "oncall-2", Role: "commander"},
		{Name: approverName, Role: "approver"}, {Name: "safety-2", Role: "approver"},
	} {
		made, err := post[api.NamedOperator](ctx, p.admin, "/operators", o)
		if err != nil {
			return err
		}
		as := *p.admin
		as.Token = made.Token
		if made, err = post[api.NamedOperator](ctx, &as, "/enrol", nil); err != nil { // approvals count only after this
			return err
		}
		as.Token, clients[o.Name] = made.Token, &as
	}
	p.commander, p.approver = clients[commanderName], clients[approverName]
	return nil
}

// addUsers gives each user a key, since only verified users are drawn for a stage.
func (p *play) addUsers(ctx context.Context) error {
	var users []*user
	for i := range usersPerOrg * len(orgs) {
		org := orgs[i%len(orgs)]
		key, err := post[api.Key](ctx, p.admin, "/keys", api.NewKey{Org: org, User: fmt.Sprint("u-", i+1)})
		if err != nil {
			return err
		}
		users = append(users, &user{org: org, key: key.Secret})
	}
	p.callers = newTraffic(p.gateways, users)
	return nil
}

func (p *play) addFilter(ctx context.Context) error {
	_, err := post[api.Correction](ctx, p.commander, "/corrections", api.NewCorrection{
		Kind: "capability", Mode: "shadow", Scope: correction.Scope{Models: []string{model}}, Reason: "watch for the code word",
		Params: correction.Params{Filter: &correction.Filter{Direction: "output", Detector: "patterns", Patterns: []string{codeWord}, Action: "cut"}},
	})
	return err
}

// writePlan writes the plan into a new folder, with dates around today, and loads it.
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

func (p *play) applyPlan(ctx context.Context) error {
	loaded, err := writePlan(p.data("plan"), p.sinkURL, time.Now())
	if err != nil {
		return err
	}
	raw, err := loaded.Canonical()
	if err != nil {
		return err
	}
	_, err = post[api.PlanVersion](ctx, p.admin, "/plan", api.NewPlan{Plan: raw, Replaces: new(0), Reason: "the plan of the demo"})
	return err
}
