package afteractions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/containment"
	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/records/usage"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// This file has the one count of the requests that an incident has affected.

// culprit is a faulty version or a changed prompt.
type culprit struct {
	ask     order.RequestsAsk // Its Since is when the culprit can first have been served, or zero.
	version string
	says    string
}

// harm is what an incident's requests are picked by.
type harm struct {
	culprits    []culprit
	blamed      []culprit // by evals; they count only if a whole model is withdrawn, or nothing else is known
	stopsModel  bool
	corrections []string
	appliedAt   time.Time // of the first correction
	recorded    *measure.Harm
}

// CountExposure finds whose requests an incident has affected. Its page, its postmortem, its filings and the oversight
// report all count here. The caller must not hold a lock.
func (c *Service) CountExposure(ctx context.Context, id string, models []string, period filing.Period) (filing.Exposure, error) {
	id = core.Read(c.Core, func(s *state.State) string { return s.Book().Root(id).ID })
	about, err := c.Subjects.List(ctx, id)
	if err != nil {
		return filing.Exposure{Period: period}, err
	}
	h := core.Read(c.Core, func(s *state.State) harm { return readHarm(s, id, about) })
	x, err := c.countServed(ctx, id, models, &h, period)
	if err == nil && len(h.corrections) > 0 {
		x.Restricted, err = c.traffic.CountRestricted(ctx, h.corrections, h.appliedAt)
	}
	return x, err
}

func readHarm(s *state.State, id string, about []subjects.Subject) (h harm) {
	for _, subject := range about {
		switch t := s.Changes.Find(subject.Change); {
		case t != nil && t.Version.To != "":
			h.culprits = addVersion(h.culprits, s, t.Model, t.Version.To)
		case t != nil:
			ask := order.RequestsAsk{Change: t.BuildFilter(s.ListRollbacks(t.ID))}
			h.culprits = append(h.culprits, culprit{ask: ask, says: "the changed system prompt"})
		case subject.Version != "":
			h.culprits = addVersion(h.culprits, s, subject.Model, subject.Version)
		case len(subject.Stops) > 0:
			h.stopsModel = true
		}
	}
	for _, eval := range s.Evaluations.All() {
		hasFailed := func(result *evaluation.VersionResult) bool {
			return result.HasFailed() && result.HasName(eval.IncidentVersion)
		}
		if eval.IncidentVersion != "" && s.Book().Root(eval.Incident).ID == id && slices.ContainsFunc(s.ListVersionResults(eval.Model), hasFailed) {
			h.blamed = addVersion(h.blamed, s, eval.Model, eval.IncidentVersion)
		}
	}
	for _, r := range subjects.ListCorrections(s, s.Book().Incident(id)) {
		h.corrections = append(h.corrections, r.ID)
		h.appliedAt = timex.EarlierNonZero(h.appliedAt, r.Created())
	}
	if exposure := s.Measures.Exposure(id); exposure != nil {
		h.recorded = exposure.Harm
	}
	return h
}

func addVersion(all []culprit, s *state.State, model, version string) []culprit {
	added := culprit{ask: order.RequestsAsk{Model: model, Answered: true, Version: version}, version: version}
	added.says = "a faulty version of " + model // The version's name may come from an eval that the reader may not see.
	if t := slicesx.FindPointer(s.Changes.Traces, func(t *change.Trace) bool { return t.Model == model && t.Version.To == version }); t != nil {
		added.ask.Since = t.BuildFilter(nil).At
	}
	if slices.ContainsFunc(all, func(other culprit) bool { return other.says == added.says && other.version == version }) {
		return all
	}
	return append(all, added)
}

// countServed counts by the most exact description of the harm.
func (c *Service) countServed(ctx context.Context, id string, models []string, h *harm, period filing.Period) (filing.Exposure, error) {
	if len(h.culprits) > 0 && (!h.stopsModel || len(h.blamed) > 0) {
		return c.countCulprits(ctx, models, h.culprits, period)
	}
	if !h.stopsModel {
		matching, err := c.CountMatching(ctx, id, period.From, period.Until, !period.HasStart())
		if err != nil || matching != nil {
			return combineMatching(matching, h.recorded, period), err
		}
	}
	if len(h.blamed) > 0 {
		return c.countCulprits(ctx, models, h.blamed, period)
	}
	asks := slicesx.Map(models, func(model string) order.RequestsAsk { return order.RequestsAsk{Model: model, Answered: true} })
	if len(models) == 0 {
		asks = []order.RequestsAsk{{}}
	}
	return c.countAnswered(ctx, models, asks, nil, filing.Exposure{Period: period})
}

// combineMatching completes the counts of prompts and callers by those that were recorded at the containment, because
// gateways keep the fingerprints of prompts only briefly. Both may be nil.
func combineMatching(live *containment.Served, recorded *measure.Harm, period filing.Period) filing.Exposure {
	x := filing.Exposure{Period: period, Of: "the requests of the incident's prompts and callers"}
	if live == nil {
		return x
	}
	x.ByOrg = live.ByOrg
	x.HasGaps = live.HasGaps
	x.BeginWith(live.First)
	if recorded == nil || !live.HasGaps || period.HasStart() && period.From.After(recorded.First) {
		return x
	}
	x.ByOrg = maps.Clone(recorded.ByOrg)
	for org, n := range live.ByOrg {
		x.ByOrg[org] = max(x.ByOrg[org], n)
	}
	x.BeginWith(recorded.First)
	return x
}

// countCulprits counts the requests that got some versions or prompts, from when they were first served.
func (c *Service) countCulprits(ctx context.Context, models []string, culprits []culprit, period filing.Period) (filing.Exposure, error) {
	names := slicesx.SortUnique(slicesx.Map(culprits, func(k culprit) string { return k.says }))
	x := filing.Exposure{Period: period, Of: "the requests that got " + words.Either(names)}
	var asks []order.RequestsAsk
	var versions []string
	lacksStart := false
	for _, k := range culprits {
		asks = append(asks, k.ask)
		versions = append(versions, cmp.Or(k.version, noVersion))
		if period.HasStart() {
			continue
		}
		first, hasOlder, err := c.traffic.FindFirstServed(ctx, k.ask)
		if err != nil {
			return x, err
		}
		x.BeginWith(first)
		lacksStart = lacksStart || hasOlder
	}
	x, err := c.countAnswered(ctx, models, asks, versions, x)
	x.HasGaps = x.HasGaps || lacksStart
	return x, err
}

// noVersion stands for a changed prompt, which the usage table cannot pick out.
const noVersion = "\x00"

// countAnswered completes x by the answers to some questions. versions is nil if they are about whole models.
func (c *Service) countAnswered(ctx context.Context, models []string, asks []order.RequestsAsk, versions []string, x filing.Exposure) (filing.Exposure, error) {
	served, err := c.traffic.CountServed(ctx, asks, x.From, x.Until)
	x.ByOrg = served.ByOrg
	x.CompleteFrom = served.CompleteFrom
	x.HasGaps = served.HasGaps
	if err != nil || x.ByOrg != nil && !x.HasGaps || slices.Contains(versions, noVersion) {
		return x, err
	}
	table, err := c.usage.SumCustomers(ctx, usage.Query{Models: models, Since: x.From, Until: x.Until})
	if err != nil {
		c.Log.Warn("cannot read which customers have used a model, so an incident's counts are incomplete", "error", err)
		return x, nil
	}
	return completeExposure(x, &table, versions), nil
}

// completeExposure fills the gaps of the gateways' records, which are exact to the second, from the table of who used what.
func completeExposure(exact filing.Exposure, table *usage.Result, versions []string) filing.Exposure {
	byOrg := map[string]int64{}
	for _, row := range table.Totals {
		isOfVersion := versions == nil || slices.Contains(versions, row.ServedVersion) || slices.Contains(versions, row.Version)
		if row.Served > 0 && isOfVersion {
			byOrg[row.Org] += row.Served
		}
	}
	for org, n := range exact.ByOrg {
		byOrg[org] = max(byOrg[org], n)
	}
	whole := filing.Exposure{Period: exact.Period, Of: exact.Of, ByOrg: byOrg, CompleteFrom: table.CompleteSince}
	whole.HasGaps = slices.ContainsFunc(table.Gaps, func(gap api.MissingRecord) bool { return gap.Kind != api.GapNotKept })
	switch {
	case !maps.Equal(byOrg, exact.ByOrg):
		if table.From.Before(exact.From) || table.Until.After(exact.Until) {
			whole.CountedFrom = table.From
			whole.CountedUntil = table.Until
		}
	case exact.ByOrg == nil || whole.HasGaps || whole.CompleteFrom.After(exact.From):
		return exact
	}
	return whole
}
