package alerts

import (
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// States of an endpoint.
const (
	Ready   = "ready"
	Failing = "failing"
	Gone    = "disabled"
)

func (c *Service) endpointRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListAlerts, c.listAlerts),
		core.Handle(ops.TestAlert, c.testAlert),
		core.HandleBody(ops.CreateAlert, c.createAlert),
		core.Handle(ops.DeleteAlert, c.deleteAlert),
	}
}

// listAlerts lists the destinations of the configuration file, and then those that were added.
func (c *Service) listAlerts(*core.Call) (api.AlertList, error) {
	list := api.AlertList{Alerts: []api.AlertEndpoint{}}
	for _, e := range c.listDestinations() {
		list.Alerts = append(list.Alerts, c.viewEndpoint(e))
	}
	return list, nil
}

func (c *Service) viewEndpoint(e *destination) api.AlertEndpoint {
	isOff := c.alertOff(e)
	progress := e.readProgress()
	v := api.AlertEndpoint{
		Name:    e.Name,
		Host:    e.host,
		Events:  e.Events,
		State:   Ready,
		Last:    progress.last,
		Tested:  progress.tested,
		Failing: progress.failing,
		Error:   progress.err,
		Tries:   progress.tries,
		Next:    progress.next,
		Waiting: progress.waiting,
		More:    progress.more,
		GivenUp: progress.givenUp,
	}
	v.Kind = e.Kind
	v.Every = e.Every
	v.Details = e.Details
	v.Configured = e.IsConfigured()
	v.AppTrouble = e.describeAppTrouble()
	v.Untested = !progress.accepted
	switch {
	case isOff:
		v.State = Gone
		v.Error = "the endpoint is disabled because it returned status 410. To enable it, send a successful test or change its URL"
	case !progress.failing.IsZero():
		v.State = Failing
	}
	return v
}

// testAlert sends an endpoint one message of type alert.test, and returns the result.
func (c *Service) testAlert(cl *core.Call) (api.AlertTest, error) {
	e, err := c.findDestination(cl.R.PathValue("name"))
	if err != nil {
		return api.AlertTest{}, err
	}
	if !e.testing.TryLock() {
		return api.AlertTest{}, api.NewProblem("alert_busy", "A test of alert endpoint "+e.Name+" is already running. Wait for the test to finish.")
	}
	defer e.testing.Unlock()
	now := c.Cfg.Now().UTC().Round(0)
	v := c.sendTest(cl, e.receiver)
	if !v.Delivered {
		e.note(func(p *alertProgress) { p.recordFailedTest(now, v.Error) })
		c.saveHealth()
		return v, nil
	}
	e.note(func(p *alertProgress) { p.recordAcceptedTest(now) })
	c.saveHealth()
	e.again.Store(true)
	if trouble := e.describeAppTrouble(); trouble != "" {
		v.Caveat = words.EndSentence("However, the app " + trouble)
	}
	if c.alertOff(e) {
		_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			if s.Alert.Off[e.Name] != e.digest {
				return nil, nil
			}
			return []core.Draft{{Kind: entry.TypeAlertOn, Body: entry.AlertOnBody{Name: e.Name}}}, nil
		})
		if err != nil {
			return api.AlertTest{}, err
		}
		v.Enabled = true
	}
	return v, nil
}

func (c *Service) sendTest(cl *core.Call, r *receiver) api.AlertTest {
	if r.IsHeartbeat() && !c.canAcceptCommands(cl.R.Context()) { // The monitor would count the test as a beat.
		return api.AlertTest{Name: r.Name, Error: "Andon sends no heartbeat while it cannot write its audit log"}
	}
	data := alertData{Says: "This is a test alert requested by " + c.nameOperator(cl) + ". No action is needed.", By: cl.Op.ID, Link: c.Page("")}
	return r.sendOnce(cl.R.Context(), newMessage(typeTest, c.Cfg.Now(), data))
}

func (c *Service) nameOperator(cl *core.Call) string {
	return core.Read(c.Core, func(s *state.State) string { return s.NameOf(cl.Op.ID) })
}

func (c *Service) findDestination(name string) (*destination, error) {
	problem := api.NewProblem("not_found", "Alert destination "+strconv.Quote(api.Short(name))+" was not found.")
	for _, e := range c.listDestinations() {
		if e.Name == name {
			return e, nil
		}
		problem.Allowed = append(problem.Allowed, e.Name)
	}
	return nil, problem
}
