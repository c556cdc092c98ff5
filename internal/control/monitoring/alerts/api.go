package alerts

import (
	"crypto/rand"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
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
	}
}

// listAlerts lists the endpoints in the order of the configuration.
func (c *Service) listAlerts(*core.Call) (api.AlertList, error) {
	list := api.AlertList{Alerts: []api.AlertEndpoint{}}
	for _, e := range c.Alerts.Ends {
		list.Alerts = append(list.Alerts, c.viewEndpoint(e))
	}
	return list, nil
}

func (c *Service) viewEndpoint(e *alertEnd) api.AlertEndpoint {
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
	name := cl.R.PathValue("name")
	var e *alertEnd
	var names []string
	for _, x := range c.Alerts.Ends {
		names = append(names, x.Name)
		if x.Name == name {
			e = x
		}
	}
	if e == nil {
		p := api.NewProblem("not_found", "Alert endpoint "+strconv.Quote(api.Short(name))+" was not found.")
		p.Allowed = names
		p.Hint = "Alert endpoints are configured in the control.alerts setting."
		return api.AlertTest{}, p
	}
	if !e.testing.TryLock() {
		return api.AlertTest{}, api.NewProblem("alert_busy", "A test of alert endpoint "+e.Name+" is already running. Wait for the test to finish.")
	}
	defer e.testing.Unlock()
	began := time.Now()
	now := c.Cfg.Now().UTC().Round(0)
	var id [16]byte
	rand.Read(id[:])
	m := Message{"alert.test", now, alertData{Says: "This is a test alert requested by " + cl.Op.Name + ". No action is needed.", By: cl.Op.ID}}
	v := api.AlertTest{Name: e.Name}
	var err error
	v.Status, err = e.hook.Send(cl.R.Context(), "msg_"+hex.EncodeToString(id[:]), now, &m)
	v.TookMS = float64(time.Since(began).Microseconds()) / 1000
	if err != nil {
		v.Error = strings.ToValidUTF8(err.Error(), "")
		e.note(func(p *alertProgress) { p.recordFailedTest(now, v.Error) })
		c.saveHealth()
		return v, nil
	}
	v.Delivered = true
	e.note(func(p *alertProgress) { p.recordAcceptedTest(now) })
	c.saveHealth()
	e.again.Store(true)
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
