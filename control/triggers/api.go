package triggers

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"andon/api"
	"andon/control/core"
	"andon/control/fleet"
	"andon/control/state"
	"andon/correction"
	"andon/incident"
	"andon/trigger"
)

const (
	shownLatest = 10
	shownTest   = 100
	testDefault = "30d"
	testMemory  = 64 << 20 // bytes for the counts of a test
)

// getTriggers lists the triggers of the plan.
func (c *Service) getTriggers(cl *core.Call) error { return cl.Reply(http.StatusOK, c.list(cl.Op)) }

// list returns the triggers of the plan. Firings whose incident the operator may not see are left
// out.
func (c *Service) list(op *state.Operator) api.TriggerList {
	c.mu.Lock()
	counted := map[string]int{}
	if c.engine != nil {
		counted = c.engine.Subjects()
	}
	c.mu.Unlock()
	c.RLock()
	defer c.RUnlock()
	s, list := c.State, api.TriggerList{Triggers: []api.Trigger{}}
	p := core.Planned(s)
	if p == nil {
		return list
	}
	for i := range p.Triggers {
		t := &p.Triggers[i]
		v := api.Trigger{Name: t.Name, Signal: t.Signal, Where: t.Where, Count: t.Count, Distinct: t.Distinct, Window: t.Window.String(), Per: t.Per, Owner: t.Owner, Playbook: t.Playbook,
			State: "waiting", Applies: t.StopGap, Latest: []api.TriggerFiring{}, Subjects: counted[t.Name]}
		if v.Subjects > 0 {
			v.State = "watching"
		}
		if t.StopGap {
			v.Why = c.allowed(s, t)
			v.Applies = v.Why == ""
		}
		for k := len(s.Triggers.Fired) - 1; k >= 0; k-- {
			b := &s.Triggers.Fired[k]
			in := s.Book().Root(b.Incident)
			if b.Trigger != t.Name || in == nil || !s.Book().Sees(fleet.ReaderOf(s, op), in) {
				continue
			}
			if v.Fired++; len(v.Latest) < shownLatest {
				v.Latest = append(v.Latest, viewFiring(s, b))
			}
		}
		list.Triggers = append(list.Triggers, v)
	}
	return list
}

func viewFiring(s *state.State, b *trigger.Fired) api.TriggerFiring {
	v := api.TriggerFiring{At: b.At, Subject: b.Subject.String(), Count: b.Count, Incident: b.Incident, Run: b.Run, Why: b.Why}
	if in := s.Book().Root(b.Incident); in != nil {
		v.Incident, v.Closing = in.ID, in.Closing
	}
	return v
}

// mayRead reports whether a reader may know of signals with this marking, which is JSON or empty.
func mayRead(r incident.Reader, marking string) bool {
	m, err := markingOf(marking)
	return err == nil && (m == nil || m.Allows(r))
}

// getTest counts the stored signals again for one trigger, and returns when it would have fired.
func (c *Service) getTest(cl *core.Call) error {
	q := cl.R.URL.Query().Get("since")
	if q == "" {
		q = testDefault
	}
	back, err := correction.ParseDuration(q)
	if err != nil {
		return core.BadQuery("since", err.Error())
	}
	name := cl.R.PathValue("name")
	c.RLock()
	p := core.Planned(c.State)
	t, reader := p.Trigger(name), fleet.ReaderOf(c.State, cl.Op)
	c.RUnlock()
	if t == nil {
		x := api.NewProblem("not_found", "the plan in force has no trigger "+strconv.Quote(api.Short(name)))
		if p != nil {
			for i := range p.Triggers {
				x.Allowed = append(x.Allowed, p.Triggers[i].Name)
			}
		}
		return x
	}
	from := c.Cfg.Now().Add(-time.Duration(back)).UTC()
	v := api.TriggerTest{Trigger: name, From: from, Firings: []api.TriggerFiring{}}
	one := *p
	one.Triggers = append(one.Triggers[:0:0], *t)
	if !c.testing.TryLock() {
		x := api.NewProblem("rate_limited", "another trigger is being tested, which reads all stored signals; wait for it")
		x.Retry = true
		return x
	}
	defer c.testing.Unlock()
	engine := trigger.New(trigger.Config{Memory: testMemory}, rulesOf(&one, time.Time{}))
	_, err = c.replay(from, c.log.Last(), func(s *trigger.Signal, at time.Time) error {
		if s.Type != t.Signal || !mayRead(reader, s.Marking) {
			return cl.R.Context().Err()
		}
		if v.Signals++; v.Signals == 1 {
			v.From = at.UTC()
		}
		for _, f := range engine.Take(s, at) {
			if f.Again {
				continue
			}
			if v.Total++; len(v.Firings) < shownTest {
				v.Firings = append(v.Firings, api.TriggerFiring{At: f.At, Subject: subjectOf(&f).String(), Count: f.Count})
			}
		}
		return cl.R.Context().Err()
	})
	if err != nil {
		return fmt.Errorf("test trigger %s: %w", name, err)
	}
	return cl.Reply(http.StatusOK, v)
}
