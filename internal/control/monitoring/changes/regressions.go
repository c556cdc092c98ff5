package changes

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"maps"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/order"
	"andon/signaltype"
)

const (
	maxNamedSubjects   = 20  // API keys or models in one signal
	recentRestorations = 100 // are searched for one that has brought a change

	// watchedFor leaves time for a last look after the longest period.
	watchedFor = regression.LongSpan + 10*time.Minute
	// gapPatience is how long after its period a change is compared again if records are missing.
	gapPatience = 10 * time.Minute
)

// regressionJob sends a signal for each change after which clearly more requests are declined, or fail. The signal log
// says which changes have one, so the job stores nothing.
type regressionJob struct {
	*Service
	watches map[string]*watchedChange
}

// watchedChange is a recent change with its watch.
type watchedChange struct {
	regression.Watch
	trace change.Trace
}

// watchRegressions compares at most one change each second, which bounds the work of the gateways.
func (c *Service) watchRegressions(ctx context.Context) {
	j := &regressionJob{Service: c}
	core.Every(ctx, time.Second, func(ctx context.Context) {
		err := j.checkNext(ctx)
		if err != nil && ctx.Err() == nil && c.Complaints.First("regressions") {
			c.Log.Warn("cannot compare the requests before and after a change, and will try again", "error", err)
		}
	})
}

// describeRise says what has risen since a recent change, or returns "". It takes no lock.
func (c *Service) describeRise(id string) string {
	stored, _ := c.rises.Load(id)
	text, _ := stored.(string)
	return text
}

// checkNext compares the change that has been due the longest.
func (j *regressionJob) checkNext(ctx context.Context) error {
	j.View(j.updateWatches)
	if !j.hasReadRises.Load() {
		err := j.loadRises(ctx)
		if err != nil {
			return err
		}
		j.hasReadRises.Store(true)
	}
	now := j.Cfg.Now()
	due := slices.DeleteFunc(slices.Collect(maps.Values(j.watches)), func(w *watchedChange) bool {
		return w.IsOver || w.Due.After(now) || j.describeRise(w.trace.ID) != "" || j.HasGoneBack(w.trace.ID)
	})
	if len(due) == 0 {
		return nil
	}
	next := slices.MinFunc(due, func(a, b *watchedChange) int { return cmp.Or(a.Due.Compare(b.Due), b.trace.At.Compare(a.trace.At)) })
	err := j.checkChange(ctx, next)
	if err != nil {
		next.IsOver = false
		next.Due = now.Add(followEvery)
	}
	return err
}

// updateWatches follows the recent changes. A watch begins again when its change reaches another API key.
func (j *regressionJob) updateWatches(s *state.State) {
	now := j.Cfg.Now()
	watches := map[string]*watchedChange{}
	for i := range s.Changes.Traces {
		t := &s.Changes.Traces[i]
		if t.Undoes != "" || now.Sub(regression.FindLastArrival(t)) > watchedFor {
			continue
		}
		w := j.watches[t.ID]
		if w == nil || len(w.trace.Keys) != len(t.Keys) {
			w = &watchedChange{}
		}
		w.trace = *t
		watches[t.ID] = w
	}
	for id := range j.watches {
		if watches[id] == nil {
			j.rises.Delete(id)
		}
	}
	j.watches = watches
}

// loadRises reads what earlier processes have reported about the watched changes.
func (j *regressionJob) loadRises(ctx context.Context) error {
	if len(j.watches) == 0 {
		return nil
	}
	oldest := slices.MinFunc(slices.Collect(maps.Values(j.watches)), func(a, b *watchedChange) int { return a.trace.At.Compare(b.trace.At) })
	filter := signallog.Filter{Types: []string{signaltype.ChangeRegressed}, Since: oldest.trace.At.Add(-time.Minute), Keep: (*signallog.Record).IsBuiltIn}
	signals, err := j.signals.List(ctx, filter, 2*change.MaxPerDay)
	for i := range signals {
		var data map[string]string
		if json.Unmarshal(signals[i].Data, &data) == nil && j.watches[data["change"]] != nil && !slices.Contains(signaltype.OptInMeasures, data["measure"]) {
			j.rises.Store(data["change"], regression.ParseData(data).Describe())
		}
	}
	return err
}

// checkChange takes one look at a change, and reports a rise that nothing else explains.
func (j *regressionJob) checkChange(ctx context.Context, w *watchedChange) error {
	t := &w.trace
	now := j.Cfg.Now()
	compared, err := j.traffic.CompareChange(ctx, t)
	if err != nil {
		return err
	}
	end := compared.Until
	if compared.IsPartial {
		end = end.Add(gapPatience)
	}
	rise, hasRisen := w.Look(&compared.Comparison, now.After(end), now)
	if !hasRisen || core.Read(j.Core, func(s *state.State) bool { return isHandled(s, t) }) {
		return nil
	}
	if rise.Measure == regression.Failed {
		isOutage, err := j.isProviderFailing(ctx, t, compared.Period)
		if err != nil || isOutage {
			return err
		}
	}
	return j.reportRise(t, rise)
}

// isHandled reports whether a change has been undone, or has reached callers through a restoration.
func isHandled(s *state.State, t *change.Trace) bool {
	if len(s.ListRollbacks(t.ID)) > 0 || s.Changes.IsUndoneForAll(t) {
		return true
	}
	all := s.Restorations.ListAll()
	live := s.Restorations.Live()
	for _, listed := range all[max(0, len(all)-recentRestorations):] {
		r := s.Restorations.Get(listed.ID)
		isLive := slices.ContainsFunc(live, func(other *recovery.Record) bool { return other.ID == r.ID })
		isRecent := slices.ContainsFunc(r.History, func(step recovery.Change) bool { return t.At.Sub(step.At) < time.Minute })
		if (isLive || isRecent) && slices.ContainsFunc(r.Corrections, func(id string) bool { return hasWithheld(s.Correction(id), t) }) {
			return true
		}
	}
	return false
}

// hasWithheld reports whether a correction has kept a change from its callers.
func hasWithheld(r *state.Record, t *change.Trace) bool {
	if r == nil || r.Created().After(t.At) || len(r.Scope.Or) > 0 {
		return false
	}
	withholds := r.Kind == correction.Stop || r.Params.Pin != "" && t.Version.To != ""
	hasModel := len(r.Scope.Models) == 0 || slicesx.Overlap(r.Scope.Models, t.Models)
	hasCallers := !r.Scope.Has(correction.CallerDims) || slicesx.Overlap(change.ListSenders(&r.Scope), t.ListKeys())
	return withholds && hasModel && hasCallers
}

// isProviderFailing reports whether a model has had an outage since a change, or also fails for API keys without it.
func (j *regressionJob) isProviderFailing(ctx context.Context, t *change.Trace, period regression.Period) (bool, error) {
	hadOutage := core.Read(j.Core, func(s *state.State) bool {
		return slices.ContainsFunc(t.Models, func(model string) bool {
			return s.Outages[model].IsOpen() || s.Outages[model].EndedAt.After(t.At)
		})
	})
	if hadOutage || len(t.Keys) == 0 {
		return hadOutage, nil
	}
	for _, model := range t.Models[:min(len(t.Models), maxNamedSubjects)] {
		others, err := j.traffic.CompareBystanders(ctx, t, model, period)
		if err != nil {
			return false, err
		}
		if others.SuggestsRise(regression.Failed) {
			return true, nil
		}
	}
	return false, nil
}

// reportRise sends the signal that triggers and default cases act on, unless the change already has one.
func (c *Service) reportRise(t *change.Trace, rise regression.Rise) error {
	c.reportMu.Lock()
	defer c.reportMu.Unlock()
	if c.describeRise(t.ID) != "" {
		return nil
	}
	fields := rise.FormatData()
	fields["change"] = t.ID
	fields["kind"] = t.Kind
	data, err := json.Marshal(fields, json.Deterministic(true))
	if err != nil {
		return err
	}
	keys, orgs := order.SplitSenders(t.ListKeys()...)
	subject := incident.Subject{Keys: keys[:min(len(keys), maxNamedSubjects)], Models: t.Models[:min(len(t.Models), maxNamedSubjects)]}
	if len(keys) == 0 { // With both, the subject would be only those of the keys that belong to the organizations.
		subject.Orgs = orgs[:min(len(orgs), maxNamedSubjects)]
	}
	err = c.signals.Append([]signallog.Record{{Type: signaltype.ChangeRegressed, Source: "changes", Via: core.System, Data: data, Subject: subject}})
	if err == nil {
		c.rises.Store(t.ID, rise.Describe())
	}
	return err
}
