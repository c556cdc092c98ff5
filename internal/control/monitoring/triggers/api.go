package triggers

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/plan"
	"andon/trigger"
)

const (
	shownInList     = 10 // firings of each trigger
	shownAlone      = 100
	subjectsDefault = "24h"

	// syncFor is how long an answer waits for the signals that have just arrived to be counted.
	syncFor = 200 * time.Millisecond

	// behind is how long gateways may take to deliver their signals before a share or an absence shows a gap.
	behind = time.Minute
)

func (c *Service) getTriggers(cl *core.Call) error {
	list := api.TriggerList{Triggers: []api.Trigger{}}
	if p, _, _ := c.planned(); p != nil {
		list.Triggers = c.view(cl, p, p.Triggers, shownInList)
	}
	return cl.Reply(http.StatusOK, list)
}

func (c *Service) getTrigger(cl *core.Call) error {
	p, _, _ := c.planned()
	t, err := named(p, cl.R.PathValue("name"))
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, c.view(cl, p, []plan.Trigger{*t}, shownAlone)[0])
}

// named returns a trigger of a plan, which may be nil.
func named(p *plan.Plan, name string) (*plan.Trigger, error) {
	if t := p.Trigger(name); t != nil {
		return t, nil
	}
	x := api.NewProblem("not_found", "The plan has no trigger named "+strconv.Quote(api.Short(name))+".")
	for i := 0; p != nil && i < len(p.Triggers); i++ {
		x.Allowed = append(x.Allowed, p.Triggers[i].Name)
	}
	return nil, x.WithNear(name)
}

// knowledge is what the triggers know at one moment.
type knowledge struct {
	now      time.Time
	status   map[string]trigger.Status // nil: the counts are being rebuilt
	digests  map[string]string
	progress checkpoint
	gaps     []signallog.Gap
	since    time.Time // the signal log has all that arrived from then on
}

func (c *Service) knowledge(p *plan.Plan) *knowledge {
	k := &knowledge{now: c.Cfg.Now().UTC()}
	k.gaps, k.since = c.signals.Gaps(k.now.Add(-signallog.KeptFor), k.now), c.signals.Since()
	c.mu.Lock()
	defer c.mu.Unlock()
	if k.progress = c.progress; c.counting != nil && c.counting.plan == p {
		k.status, k.digests = c.counting.engine.Status(k.now), c.counting.digests
	}
	return k
}

// view returns triggers as the API shows them, without the firings whose incident the operator may not see.
func (c *Service) view(cl *core.Call, p *plan.Plan, triggers []plan.Trigger, shown int) []api.Trigger {
	ctx, cancel := context.WithTimeout(cl.R.Context(), syncFor)
	defer cancel()
	c.Sync(ctx)
	k, out := c.knowledge(p), make([]api.Trigger, len(triggers))
	for i := range triggers {
		t, v := &triggers[i], &out[i]
		status := k.status[t.Name]
		*v = api.Trigger{Trigger: *t, Condition: t.Condition(), Flaws: p.TriggerFlaws(t), Subjects: status.Subjects, Skipped: status.Skipped,
			Chart: api.TriggerChart{From: status.Chart.From, Step: int64(status.Chart.Step / time.Second), Values: status.Chart.Values}}
		for j, r := range c.firings(cl.Op, p, v, shown, k.now) {
			if r.Group {
				v.Latest[j].Subjects = c.groups.size(r, k.now)
				v.Latest[j].Subject = words.Plural(v.Latest[j].Subjects, "more "+cmp.Or(t.Per, "subject"))
				v.Latest[j].List = words.Command("plan", "triggers", "subjects", t.Name, "--since", fmt.Sprint(int(k.now.Sub(r.At)/hour)+2, "h"))
			}
		}
		v.States = k.states(p.TriggerRule(t), v.Why)
		v.State = v.States[0].State
	}
	return out
}

// firings adds what the ledger says to the view of a trigger, and returns copies of the firings in it.
func (c *Service) firings(op *state.Operator, p *plan.Plan, v *api.Trigger, shown int, now time.Time) (latest []*trigger.Record) {
	return core.Read(c.Core, func(s *state.State) (latest []*trigger.Record) {
		reader := s.ReaderOf(op)
		if v.StopGap {
			v.Why = cmp.Or(p.NeverApplies(&v.Trigger), withheld(s, &v.Trigger, false, now))
			v.Applies = v.Why == ""
		}
		for _, r := range slices.Backward(s.Triggers.Of(v.Name)) {
			in := s.Book().Root(r.Incident)
			if !s.Book().Sees(reader, in) {
				continue
			}
			if v.Fired++; !r.Subject.Exercise {
				v.Verdicts.Add(verdict(closing(in)))
			}
			if len(latest) == shown {
				continue
			}
			f := api.TriggerFiring{At: r.At, Subject: r.Whom(), Count: r.Count, Whole: r.Whole, Late: r.Late, Incident: in.ID, Closing: closing(in),
				Verdict: verdict(closing(in)), Run: r.Run, Why: r.Why,
				Times: api.TriggerTimes{Seen: r.At, Sent: r.Received, Counted: r.Counted, Fired: r.FiredAt, InForce: r.InForceAt}}
			if r.Total > r.Count {
				f.Total = r.Total
			}
			if args := p.TriggerCommand(r.Playbook, r.Subject); args != nil && r.Run == "" && f.Closing == "" {
				f.Command = words.Command(append(args, "--incident", in.ID, "--reason", "trigger "+r.Trigger+" fired")...)
				f.Playbook, f.Vars = r.Playbook, plan.TriggerVars(p.Playbook(r.Playbook), r.Subject)
			}
			v.Latest, latest = append(v.Latest, f), append(latest, copyOf(r))
		}
		return latest
	})
}

// states returns the states of a trigger, at least one. why says why it only proposes.
func (k *knowledge) states(r trigger.Rule, why string) (out []api.TriggerState) {
	add := func(state string, holds bool, format string, args ...any) {
		if holds {
			out = append(out, api.TriggerState{State: state, Detail: fmt.Sprintf(format, args...)})
		}
	}
	status, counts := k.status[r.Name]
	known, from := k.progress.Rules[k.digests[r.Name]], k.now.Add(-r.Window)
	if r.Per == "" {
		add(api.TriggerReached, status.Reached > 0, "the threshold was reached within the last %s", correction.Duration(r.Window))
	} else {
		add(api.TriggerReached, status.Reached > 0, "the threshold was reached for %s within the last %s", words.Plural(int64(status.Reached), r.Per), correction.Duration(r.Window))
	}
	add(api.TriggerFull, status.Full, "the trigger is out of memory, so some callers share one count and are not restricted automatically; raise control.triggers.memory")
	var missing []api.NotCovered
	for i := range k.gaps {
		if g := &k.gaps[i]; !g.To.Before(from) && affects(g, &r) {
			missing = append(missing, notCovered(g))
		}
	}
	missing = append(missing, downtimes(&r, k.progress.Down, from)...)
	if n := len(missing); n > 0 {
		more := ""
		if n > 1 {
			more = ", and " + words.Plural(int64(n-1), "earlier gap")
		}
		add(api.TriggerGap, true, "%s until %s%s", missing[n-1].Why, stamp(missing[n-1].To), more)
	}
	add(api.TriggerGap, counts && r.Periodic() && k.progress.At.Sub(k.progress.Complete) > behind,
		"a gateway has delivered no signals since %s; to find it, run: andon signals sources", stamp(k.progress.Complete))
	add(api.TriggerProposes, why != "", "%s", why)
	add(api.TriggerWaiting, counts && status.First.IsZero() && known.First.IsZero(), "no signal that this trigger counts has arrived since %s", stamp(timex.Later(known.From, k.since)))
	add(api.TriggerFilling, !counts, "the trigger is still counting stored signals")
	add(api.TriggerFilling, counts && k.since.After(from), "stored signals cover only %s of the trigger's %s window", words.Span(k.now.Sub(k.since)), correction.Duration(r.Window))
	if len(out) == 0 {
		out = append(out, api.TriggerState{State: api.TriggerWatching})
	}
	return out
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// notCovered describes a gap.
func notCovered(g *signallog.Gap) api.NotCovered {
	who := cmp.Or(g.Gateway, "the signal log")
	why := fmt.Sprintf("%s lost an unknown number of signals (%s)", who, g.Cause)
	switch {
	case g.Cause == causeNotKept:
		why = "no older signals are stored"
	case g.Lost > 0:
		why = fmt.Sprintf("%s lost %s (%s)", who, words.Plural(g.Lost, "signal"), g.Cause)
	case g.Unnamed > 0:
		why = fmt.Sprintf("%s could not record the callers of %s (%s)", who, words.Plural(g.Unnamed, "signal"), g.Cause)
	}
	return api.NotCovered{From: g.From, To: g.To, Why: why}
}

// downtimes returns the periods after a time in which the control plane was down for more than a tenth of an
// absence's window. Gateways keep their signals meanwhile, but deliver them late; other senders may give up.
func downtimes(r *trigger.Rule, down []period, after time.Time) (out []api.NotCovered) {
	for _, p := range down {
		if r.Absent && p.To.Sub(p.From) > r.Window/10 && p.To.After(after) {
			out = append(out, api.NotCovered{From: p.From, To: p.To, Why: "the control plane was down"})
		}
	}
	return out
}

// back returns the beginning of a period that ends now.
func (c *Service) back(length string) (time.Time, error) {
	d, err := correction.ParseDuration(length)
	return c.Cfg.Now().Add(-time.Duration(d)).UTC(), err
}

// getSubjects lists for whom a trigger has fired, whether they have an incident of their own or share one.
func (c *Service) getSubjects(cl *core.Call) error {
	p, _, _ := c.planned()
	t, err := named(p, cl.R.PathValue("name"))
	if err != nil {
		return err
	}
	from, err := c.back(cmp.Or(cl.Query().Get("since"), subjectsDefault))
	if err != nil {
		return core.BadQuery("since", err.Error())
	}
	var firings []*trigger.Record
	c.View(func(s *state.State) {
		reader := s.ReaderOf(cl.Op)
		for _, r := range s.Triggers.Of(t.Name) {
			in := s.Book().Root(r.Incident)
			if r.UpdatedAt.After(from) && !r.Subject.Exercise && s.Book().Sees(reader, in) && verdict(closing(in)) != api.VerdictFalseAlarm {
				firings = append(firings, copyOf(r))
			}
		}
	})
	v, seen, limit := api.TriggerSubjects{Per: t.Per}, map[trigger.Subject]bool{}, cl.Query().Number("limit", 1000)
	for _, r := range firings {
		all := []trigger.Subject{member(r.Subject)}
		if r.Group {
			if all, err = c.groups.list(r, c.Cfg.Now()); err != nil {
				return err
			}
		}
		for _, who := range all {
			if seen[who] || who.Value(t.Per) == "" {
				continue
			}
			if seen[who] = true; len(v.Subjects) < limit {
				one := api.TriggerSubject{Name: who.Value(t.Per), Incident: r.Incident}
				if t.Per == "user" {
					one.Org = who.Org
				}
				v.Subjects = append(v.Subjects, one)
			}
		}
	}
	v.Total = len(seen)
	return cl.Reply(http.StatusOK, v)
}
