package control

import (
	"context"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/runs"
	"andon/internal/control/state"
)

const (
	recordPace = 250 * time.Millisecond
)

// recordInBackground regularly writes to the ledger what no request waits for: effects,
// gateways and expiries. It also notices leases that have run out.
func (c *Control) recordInBackground(ctx context.Context) {
	tick := time.NewTicker(recordPace)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-c.Wake:
		}
		c.recordOnce(context.WithoutCancel(ctx))
	}
}

// recordOnce is one round of recordInBackground. Rounds never overlap, even if a test starts one of its own.
func (c *Control) recordOnce(ctx context.Context) {
	c.recording.Lock()
	defer c.recording.Unlock()
	c.Guard.Do("leases", c.fleet.WatchLeases)
	c.Guard.Do("steps of playbooks", func() { c.runs.TakeSteps(ctx) })
	c.Guard.Do("defaults of decisions", func() { c.decide.TakeDefaults(ctx) })
	c.Guard.Do("requests for approval", func() { c.approvals.EndStale(ctx) })
	c.Guard.Do("names in requests for approval", c.namedlist.ForgetNames)
	c.Guard.Do("the file of revocations", c.reconcile.RetryRevocations)
	c.Guard.Do("checks of tasks and queues", c.checkTasks)
	c.Guard.Do("reminders", func() { c.alerts.Remind(ctx) })
	if c.Cfg.Now().Before(c.RecordAfter) || !c.anythingToRecord() {
		return
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) { return c.record(s), nil })
	if err != nil {
		c.RecordAfter = c.Cfg.Now().Add(runs.RecordRest) // do not try a full disk four times a second
		return
	}
	c.Update(func(s *state.State) {
		c.fleet.Forget(s)
	})
}

func (c *Control) anythingToRecord() bool {
	var isDue bool
	c.BetweenCommands(func(s *state.State) {
		isDue = c.Broken == nil && len(c.record(s)) > 0
	})
	return isDue
}

// record drafts what is due. The caller runs a command, so the state has no other writer.
func (c *Control) record(s *state.State) []core.Draft {
	return core.Read(c.Core, func(*state.State) []core.Draft {
		var out []core.Draft
		for _, clock := range c.Clocks {
			c.Guard.Do("a background check", func() { out = append(out, clock(s, c.EarliestNow())...) }) // an error in one does not keep the others from running
		}
		return out
	})
}

// checkTasks shows the tasks and the queues of alerts that make no progress, and alerts once.
func (c *Control) checkTasks() {
	const alarm = "an internal error keeps stopping a task of the control plane; see its server log, and report the error"
	tasks := strings.Join(c.Guard.ListFailing(), ", ")
	text := ""
	if tasks != "" {
		text = "An internal error keeps stopping these tasks of the control plane: " + tasks + ". The control plane's server log has the cause"
	}
	if c.SetFault(alarm, text) {
		c.Alarm(alarm, "detail", tasks)
	}
	c.alerts.CheckQueues()
}
