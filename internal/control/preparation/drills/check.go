package drills

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/preparation/drill"
	"andon/internal/domain/preparation/drill/conformance"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) conformanceRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.StartConformanceCheck, c.startConformanceCheck),
		core.Handle(ops.LiftConformanceStop, c.liftConformanceStop),
		core.HandleBody(ops.RecordConformanceCheck, c.recordConformanceCheck),
	}
}

const (
	// checkTimeout is how long a conformance check may run before it counts as abandoned. It is shorter
	// than drill.Lasts, so that no result is based on a stop that expired during the tests.
	checkTimeout = 30 * time.Second

	checkAckTimeout     = 3 * time.Second // for gateways to acknowledge the stop or the lift
	checkRecordsTimeout = 2 * time.Second // for gateways to say whether they recorded the requests
)

// startConformanceCheck starts a conformance check, and applies its stop.
func (c *Service) startConformanceCheck(cl *core.Call, x api.NewConformanceRun) (api.ConformanceRun, error) {
	if err := conformance.CheckURL(x.URL); err != nil {
		return api.ConformanceRun{}, err
	}
	if err := c.checkTestModel(); err != nil {
		return api.ConformanceRun{}, err
	}
	var id string
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		id = s.Drills.NextID()
		return []core.Draft{
			{Kind: drill.TypeStarted, Body: drill.Started{ID: id, What: drill.Conformance, Subject: x.URL}},
			{Kind: drill.TypeOrdered, Body: drill.Ordered{ID: id, Correction: drill.CheckStop(id, now)}},
		}, mayStart(s, drill.Conformance)
	})
	if err != nil {
		return api.ConformanceRun{}, err
	}
	if err := c.awaitGateways(cl.R.Context(), id); err != nil {
		return api.ConformanceRun{}, err
	}
	cl.SetLocation(ops.GetDrill.Spec, id)
	return api.ConformanceRun{Drill: id, Correction: drill.CheckStopID(id)}, nil
}

// checkTestModel returns an error unless the check's model is served, and its stop affects no other model.
func (c *Service) checkTestModel() error {
	names := c.registry.ModelNames()
	return core.Read(c.Core, func(*state.State) error {
		live := c.registry.Live()
		if len(live) > 0 && !slices.ContainsFunc(live, getsModelRequests) {
			return refused("The check cannot start, because the connected gateways only answer hooks, and the check sends requests to a model.",
				"To test that the hooks refuse tool calls after a stop, run: andon plan drills run")
		}
		serving := c.findServingLocked()
		if len(serving) == 0 {
			return refused("The check cannot start, because no connected gateway has a model named "+conformance.Model+".",
				"Add "+conformance.Model+" to gateway.models in Andon's configuration. For instructions, run: andon gateways check --help")
		}
		stop := drill.CheckStop("", c.Cfg.Now())
		catalog := names.Catalog
		matcher, err := effect.NewMatcher(catalog.WidenStop(&stop), nil)
		if err != nil {
			return err
		}
		others := slices.Clone(names.Models[conformance.Model].StoppedWith)
		for _, m := range catalog.Sorted() {
			var q correction.Request
			if m.Describe(&q); m.Name != conformance.Model && matcher.Applies(&q) != effect.None {
				others = append(others, m.Name)
			}
		}
		for _, p := range serving {
			if slices.ContainsFunc(p.Names(), func(m order.ModelNames) bool { return m.Name == conformance.Model && m.Others }) {
				others = append(others, "all unknown models")
			}
		}
		if len(others) > 0 {
			return refused("The check cannot start, because stopping "+conformance.Model+" would also stop "+words.AndFew(slicesx.SortUnique(others), 10)+".",
				"Give "+conformance.Model+" its own upstream, and do not link other models to it with base or same_as.")
		}
		return nil
	})
}

func getsModelRequests(p *registry.Point) bool {
	setup := effect.Gateway{Endpoints: p.Endpoints}
	return setup.HasProxy()
}

func servesTestModel(p *registry.Point) bool {
	return getsModelRequests(p) && slices.Contains(p.Models, conformance.Model)
}

// findServingLocked returns the connected gateways that serve the check's model.
func (c *Service) findServingLocked() []*registry.Point {
	return slicesx.Filter(c.registry.Live(), servesTestModel)
}

// awaitGateways waits until the gateways that have the check's model enforce the current policy. If
// they do not, it aborts the check, whose tests would blame the gateway under test for the delay.
func (c *Service) awaitGateways(ctx context.Context, id string) error {
	revision := c.RevisionNow()
	waiting, cancel := context.WithTimeout(ctx, checkAckTimeout)
	defer cancel()
	for {
		var behind []string
		c.View(func(*state.State) {
			for _, p := range c.findServingLocked() {
				if p.Revision < revision {
					behind = append(behind, p.Gateway)
				}
			}
		})
		if len(behind) == 0 {
			return nil
		}
		if timex.Sleep(waiting, 5*time.Millisecond) != nil {
			why := fmt.Sprintf("%s did not acknowledge the policy within %s", words.AndFew(behind, 10), words.Span(checkAckTimeout))
			if err := c.abortCheck(context.WithoutCancel(ctx), core.System, id, why); err != nil {
				return err
			}
			p := api.NewProblem("not_answered", "The check was aborted, because "+why+".")
			p.Hint = "andon gateways"
			return p
		}
	}
}

// findRunningCheck returns the running conformance check with an ID, if an operator may continue it.
func findRunningCheck(s *state.State, id, operator string, now time.Time) (*drill.Drill, error) {
	const again = "Run the check again."
	switch d := s.Drills.Get(id); {
	case d == nil || d.What != drill.Conformance:
		return nil, api.NewProblem("not_found", "There is no conformance check "+strconv.Quote(api.Short(id))+".")
	case d.Result.State != drill.Running:
		return nil, refused("Check "+id+" has already ended ("+d.Summary()+").", again)
	case d.By != operator:
		return nil, refused("Another operator started check "+id+", so you cannot continue it.", "To abort the check, run: andon plan drills end "+id)
	case passed(checkTimeout, d.StartedAt, now):
		return nil, refused("Check "+id+" has taken more than "+words.Span(checkTimeout)+", so its result does not count.", again)
	default:
		return d, nil
	}
}

// liftConformanceStop lifts the stop of a conformance check.
func (c *Service) liftConformanceStop(cl *core.Call) (api.Drill, error) {
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if _, err := findRunningCheck(s, id, cl.Op.ID, now); err != nil || s.Drills.InForce == nil {
			return nil, err
		}
		return []core.Draft{{Kind: drill.TypeLifted, Body: drill.Lifted{ID: id}}}, nil
	})
	if err != nil {
		return api.Drill{}, err
	}
	if err := c.awaitGateways(cl.R.Context(), id); err != nil {
		return api.Drill{}, err
	}
	return c.show(cl, id)
}

// readOutcome validates the tests of a completed check, and returns them as the checks of a drill.
func readOutcome(x *api.ConformanceOutcome) (checks []api.DrillCheck, err error) {
	isSame := func(a, b api.ConformanceTest) bool { return a.Name == b.Name && a.Level == b.Level }
	switch {
	case !slices.EqualFunc(x.Tests, conformance.Tests(), isSame):
		return nil, api.BadField("tests", "The result must have every test of the check, in order. Use the same release of Andon for the command and the control plane.")
	case conformance.ComputeLevel(x.Tests) == nil:
		return nil, api.BadField("tests", "A check whose first request did not reach the simulator has no level, and cannot be recorded.")
	case x.MinLevel < 0 || x.MinLevel > conformance.MaxLevel:
		return nil, api.BadField("min_level", fmt.Sprintf("The minimum level must be between 0 and %d.", conformance.MaxLevel))
	}
	for i, t := range x.Tests {
		if err := api.CheckLine("tests["+strconv.Itoa(i)+"].detail", t.Detail, maxDetail); err != nil {
			return nil, err
		}
		checks = append(checks, api.DrillCheck{Name: t.Name, Passed: t.Passed, Detail: t.Detail})
	}
	return checks, nil
}

// recordConformanceCheck completes a conformance check. The tests are the operator's word, but the level
// and the gateways that get it are determined here.
func (c *Service) recordConformanceCheck(cl *core.Call, x api.ConformanceOutcome) (api.ConformanceResult, error) {
	checks, err := readOutcome(&x)
	if err != nil {
		return api.ConformanceResult{}, err
	}
	result := api.ConformanceResult{Drill: cl.R.PathValue("id"), Level: conformance.ComputeLevel(x.Tests), Tests: x.Tests}
	result.Gateways, result.Missing, err = c.findCheckedGateways(cl.R.Context(), result.Drill)
	if err != nil {
		return api.ConformanceResult{}, err
	}
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		d, err := findRunningCheck(s, result.Drill, cl.Op.ID, now)
		if err != nil {
			return nil, err
		}
		if s.Drills.InForce != nil {
			return nil, refused("Check "+d.ID+" cannot have a result yet, because its stop is still active.", "Lift the stop and test that access returns.")
		}
		result.URL = d.Subject
		b := drill.Finished{
			ID:        d.ID,
			State:     drill.Passed,
			TookMS:    drill.MS(now.Sub(d.StartedAt)),
			Checks:    checks,
			Conformed: &drill.Conformed{Level: *result.Level, Gateways: result.Gateways},
		}
		if *result.Level < x.MinLevel {
			b.State = drill.Failed
		}
		return []core.Draft{{Kind: drill.TypeFinished, Body: b}}, nil
	})
	if err != nil {
		return api.ConformanceResult{}, err
	}
	return result, nil
}

// findCheckedGateways returns the gateways that recorded a request to which the check's stop applied,
// and those that cannot say. The stop's ID tells this run from others without comparing clocks.
func (c *Service) findCheckedGateways(ctx context.Context, id string) (names []string, missing []api.MissingRecord, err error) {
	question := registry.Question{Subject: order.SubjectRequests, Within: checkRecordsTimeout,
		Body: order.RequestsAsk{Model: conformance.Model, Correction: drill.CheckStopID(id), Limit: 1}}
	answers, err := registry.Ask(ctx, c.registry, question, func(gateway string, a *order.Requests) registry.Extent {
		if a.Total > 0 {
			names = append(names, gateway)
		}
		return registry.Extent{Why: a.Why}
	})
	c.View(func(*state.State) {
		missing = slicesx.Filter(answers.Gaps, func(m api.MissingRecord) bool {
			p := c.registry.Points[m.Gateway]
			return p != nil && servesTestModel(p)
		})
	})
	return names, missing, err
}

// abortCheck ends the conformance check with an ID without a result, if it is running. That removes its stop.
func (c *Service) abortCheck(ctx context.Context, actor, id, why string) error {
	d := core.Read(c.Core, func(s *state.State) *drill.Drill {
		return s.Drills.Running(drill.Conformance)
	})
	if d == nil || d.ID != id {
		return nil
	}
	return c.finish(ctx, actor, drill.Finished{ID: id, State: drill.Aborted, Why: why})
}

// abortAbandonedCheck ends a conformance check whose command was killed or has lost its connection.
func (c *Service) abortAbandonedCheck(ctx context.Context) error {
	d := core.Read(c.Core, func(s *state.State) *drill.Drill {
		return s.Drills.Running(drill.Conformance)
	})
	if d == nil || !passed(checkTimeout, d.StartedAt, c.Cfg.Now()) {
		return nil
	}
	return c.abortCheck(ctx, core.System, d.ID, "the command sent no result within "+words.Span(checkTimeout))
}
