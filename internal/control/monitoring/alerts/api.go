package alerts

import (
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
)

// States of an endpoint.
const (
	Ready   = "ready"
	Failing = "failing"
	Gone    = "disabled"
)

// getAlerts lists the endpoints in the order of the configuration.
func (c *Service) getAlerts(cl *core.Call) error {
	out := api.AlertList{Alerts: []api.AlertEndpoint{}}
	for _, e := range c.Alerts.Ends {
		v := api.AlertEndpoint{Name: e.Name, Host: e.host, Events: e.Events, State: Ready}
		off := c.alertOff(e)
		e.mu.Lock()
		p := e.alertProgress
		e.mu.Unlock()
		v.Last, v.Failing, v.Error, v.Tries, v.Next, v.Waiting, v.More, v.GivenUp = p.last, p.failing, p.err, p.tries, p.next, p.waiting, p.more, p.givenUp
		switch {
		case off:
			v.State, v.Error = Gone, "the endpoint is disabled because it returned status 410. To enable it, send a successful test or change its URL"
		case !p.failing.IsZero():
			v.State = Failing
		case p.testErr != "":
			v.State, v.Error = Failing, "the last test failed: "+p.testErr
		}
		out.Alerts = append(out.Alerts, v)
	}
	return cl.Reply(http.StatusOK, out)
}

// postAlertTest sends an endpoint one message of type alert.test, and returns the result.
func (c *Service) postAlertTest(cl *core.Call) error {
	name := cl.R.PathValue("name")
	var e *alertEnd
	var names []string
	for _, x := range c.Alerts.Ends {
		if names = append(names, x.Name); x.Name == name {
			e = x
		}
	}
	if e == nil {
		p := api.NewProblem("not_found", "Alert endpoint "+strconv.Quote(api.Short(name))+" was not found.")
		p.Allowed, p.Hint = names, "Alert endpoints are configured in the control.alerts setting."
		return p
	}
	if !e.testing.TryLock() {
		return api.NewProblem("alert_busy", "A test of alert endpoint "+e.Name+" is already running. Wait for the test to finish.")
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
	}
	e.note(func(p *alertProgress) { p.testErr = v.Error })
	if err != nil {
		return cl.Reply(http.StatusOK, v)
	}
	v.Delivered = true
	e.again.Store(true)
	if c.alertOff(e) {
		_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			if s.Alert.Off[e.Name] != e.digest {
				return nil, nil
			}
			return []core.Draft{{Kind: entry.TypeAlertOn, Body: entry.AlertOnBody{Name: e.Name}}}, nil
		})
		if err != nil {
			return err
		}
		v.Enabled = true
	}
	return cl.Reply(http.StatusOK, v)
}
