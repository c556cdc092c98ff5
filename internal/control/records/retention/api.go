package retention

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/plan"
)

func (c *Service) scheduleRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetRetention, c.getRetention),
	}
}

// States of stored data, in the order of urgency.
const (
	retentionDue    = "due"    // past its time: the next pass erases it
	retentionNotice = "notice" // past its time, but the notice period of the plan is not over
	retentionHeld   = "held"   // past its time, but needed
	retentionKept   = "kept"   // not past its time
)

var retentionStates = []string{retentionDue, retentionNotice, retentionHeld, retentionKept}

func retentionClock(s *state.State, early time.Time) api.RetentionClock {
	v := api.RetentionClock{State: "sound", Now: early, Why: clockTrouble(s, early)}
	if !s.Last.IsZero() {
		v.Last = s.Last.UTC()
	}
	if v.Why != "" {
		v.State = "in_doubt"
	}
	return v
}

// seesRetained reports whether an operator may see an item.
func seesRetained(s *state.State, op *state.Operator, x *Retained) bool {
	if x.Class == "concerns" {
		return casework.ReadsConcerns(s, op)
	}
	in := s.Book().Incident(x.incident)
	if in == nil {
		return true
	}
	if !s.Book().Sees(s.ReaderOf(op), in) {
		return false
	}
	if x.Class != "incidents" {
		return true
	}
	seq := x.seq // a file or note may be more restricted than its incident
	return in.Reads(s.ReaderOf(op), seq)
}

// seesErasure reports whether an operator may see an erasure.
func seesErasure(s *state.State, op *state.Operator, x *api.RetentionErasure) bool {
	if x.Class == "concerns" {
		return casework.ReadsConcerns(s, op)
	}
	in := s.Book().Incident(x.Incident)
	return in == nil || s.Book().Sees(s.ReaderOf(op), in)
}

// retentionSays describes what belongs to each class.
var retentionSays = map[string]string{
	"requests":  "Gateways keep pseudonymized request records for the time set in gateway.record.keep. The control plane keeps its log of signals and its usage table for this rule's period, or for 30 and 90 days without a rule. ClickHouse, if you use it, keeps request records for control.requests.keep, unless this rule is shorter. A legal hold on everything keeps these three for longer.",
	"incidents": "This class covers files, personal notes, public reports and appeals. The retention period starts when the incident or case is closed, or the appeal is decided. Audit log entries are not erased.",
	"evidence":  "This class covers evidence snapshots. The retention period starts once a snapshot is recorded and its incident is closed.",
	"prompts":   "This class covers system prompts and transcripts in evidence snapshots. Without a retention rule, they are kept as long as the snapshot.",
	"concerns":  "This class covers the text, names and contact details in staff concerns. The retention period starts when the concern is closed.",
	"accounts":  "This class covers contact addresses in plans that are no longer active. Operator names stay in the audit log.",
}

// state returns an item's state.
func (x *Retained) state(k *plan.Keeping, at time.Time) string {
	past := k != nil && !at.Before(x.since.Add(time.Duration(k.Keep))) || !x.due.IsZero() && !at.Before(x.due)
	switch {
	case !x.due.IsZero() && !at.Before(x.due) && x.why == "":
		return retentionDue
	case past && x.why != "":
		return retentionHeld
	case past:
		return retentionNotice
	}
	return retentionKept
}

// getRetention lists what will be erased when, what is kept longer and why, and what was
// erased recently. It is also the dry run.
func (c *Service) getRetention(cl *core.Call) (api.Retention, error) {
	q := cl.Query()
	return *c.retentionView(cl.Op, q.Get("class"), q.Get("state"), q.Number("limit", 100)), nil
}

func (c *Service) retentionView(op *state.Operator, class, st string, limit int) *api.Retention {
	v := &api.Retention{Classes: []api.RetentionClass{}, Items: []api.RetentionItem{}, Holds: []api.RecordHold{}, Erased: []api.RetentionErasure{}, Bounds: api.RetentionBounds{
		Notice: correction.Duration(plan.RetentionNotice), Pace: correction.Duration(Pace), Pass: state.MaxErased, ClockGap: correction.Duration(state.MaxClockGap), Grace: correction.Duration(state.HoldGrace)}}
	return core.Read(c.Core, func(s *state.State) *api.Retention {
		now := c.EarliestNow()
		v.Clock, v.PlanVersion = retentionClock(s, now), s.Plan.Version()
		v.Store = c.describeStore(s, op, now)
		at := map[string]int{}
		for _, name := range plan.RetentionClasses {
			at[name] = len(v.Classes)
			k := api.RetentionClass{Class: name, Says: retentionSays[name]}
			if r := s.Retention.Rules[name]; r != nil {
				k.Keep, k.Basis, k.Version, k.From = r.Keep, r.Basis, r.Version, r.From
				if now.Before(r.From) {
					k.Former = r.Former
				}
			}
			v.Classes = append(v.Classes, k)
		}
		need := needsAt(s, now)
		for x := range retainedThings(s) {
			if !seesRetained(s, op, x) {
				continue
			}
			dueAt(s, x, need)
			if x.why != "" && x.why == x.open && !fleet.Knows(s, op, x.openIn) {
				x.why = "another incident is open"
			}
			k, it := &v.Classes[at[x.Class]], api.RetentionItem{Class: x.Class, Item: x.item, What: x.what, Incident: x.incident,
				State: x.state(s.Retention.Rules[x.Class], now), Since: x.since.UTC(), Age: x.age(now), Due: x.due, Why: x.why}
			retentionClassCount(k, &it)
			if (class == "" || class == it.Class) && (st == "" || st == it.State) && (st != "" || !it.Due.IsZero()) {
				v.Items = append(v.Items, it)
			}
		}
		slices.SortStableFunc(v.Items, func(a, b api.RetentionItem) int {
			return cmp.Or(slices.Index(retentionStates, a.State)-slices.Index(retentionStates, b.State), a.Due.Compare(b.Due))
		})
		v.More = max(len(v.Items)-limit, 0)
		v.Items = v.Items[:min(len(v.Items), limit)]
		for _, h := range slices.Backward(s.Retention.Holds) {
			if casework.SeesHold(s, op, h) && len(v.Holds) < limit {
				v.Holds = append(v.Holds, *h)
			}
		}
		for _, x := range slices.Backward(s.Retention.Done) {
			if !seesErasure(s, op, x) {
				continue
			}
			v.Classes[at[x.Class]].Erased += len(x.Items)
			if (class == "" || class == x.Class) && len(v.Erased) < limit {
				v.Erased = append(v.Erased, *x)
			}
		}
		return v
	})
}

func retentionClassCount(k *api.RetentionClass, it *api.RetentionItem) {
	switch it.State {
	case retentionDue:
		k.Due++
	case retentionNotice:
		k.Notice++
	case retentionHeld:
		k.Held++
	default:
		k.Kept++
	}
	if !it.Due.IsZero() && it.Why == "" && (k.Next.IsZero() || it.Due.Before(k.Next)) {
		k.Next = it.Due
	}
}
