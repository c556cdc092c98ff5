package measures

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/domain/recovery/measure"
	"andon/order"
)

const (
	lookEvery  = 2 * time.Second // for incidents whose exposure is due
	retryAfter = time.Minute     // if no gateway could say
	maxAsks    = 16              // combinations of model, organisation and caller for one exposure
	maxInexact = 10              // reasons in an entry
)

var errNoRecord = errors.New("no gateway that records requests has responded")

// due is an exposure that has to be measured.
type due struct {
	measure.Exposure
	asks     []order.RequestsAsk
	isFilter bool // Its scope says nothing about the requests that it matches.
}

// measureExposures writes the exposure of each incident into the ledger, soon after its first
// restriction has taken effect, and again after a stronger one has.
func (c *Service) measureExposures(ctx context.Context) {
	var seen uint64     // size of the ledger at the last look
	var retry time.Time // zero: nothing has failed
	core.Every(ctx, lookEvery, func(ctx context.Context) {
		var all []due
		c.View(func(s *state.State) {
			if s.Size != seen || !retry.IsZero() && time.Now().After(retry) {
				seen, retry = s.Size, time.Time{}
				var scheduled bool
				if all, scheduled = c.dueExposures(s, c.EarliestNow()); scheduled {
					retry = time.Now().Add(retryAfter)
				}
			}
		})
		for i := range all {
			if err := c.record(ctx, &all[i]); err != nil {
				c.Log.Debug("cannot yet count the requests that were served before an incident was contained", "incident", all[i].Incident, "error", err)
				retry = time.Now().Add(retryAfter)
			}
		}
	})
}

// dueExposures returns what can be measured now, and whether more can be when a scheduled
// restriction has started.
func (c *Service) dueExposures(s *state.State, now time.Time) (all []due, scheduled bool) {
	for _, position := range s.Book().PositionsOpenSince(now.Add(-measure.ExposureWithin)) {
		if !c.lacksExposure(s, position, now) {
			continue
		}
		in := s.Book().IncidentAt(position)
		r, from, until := IncidentFacts(s, in, now).Exposed()
		switch {
		case r == nil || now.Sub(until) > measure.ExposureWithin:
		case r.From.After(now):
			scheduled = true
		default:
			d := due{Incident: in.ID, Correction: r.ID, From: from, Until: until, UntilContained: true}
			d.isFilter = s.Correction(r.ID).Params.Filter != nil
			var exact bool
			if d.asks, exact = questions(Unsplit(s, s.Correction(r.ID))); !exact {
				d.Inexact = []string{"this is an upper bound, because gateways cannot count only the requests that correction " + r.ID + " applies to"}
			}
			all = append(all, d)
		}
	}
	return all, scheduled
}

// Unsplit returns a correction without the exceptions for dependent systems that got a stop of their own:
// together they cover its scope.
func Unsplit(s *state.State, r *state.Record) *correction.Correction {
	cor := r.Correction
	cor.Scope = s.AppliedTo(r) // an exposure ends when it is applied
	if cor.Except == nil || cor.Except.Or != nil || !effect.OnlyOrgs(cor.Except) {
		return &cor
	}
	spared := slices.Clone(cor.Except.Orgs)
	for _, id := range r.Held {
		spared = slices.DeleteFunc(spared, func(org string) bool { return slices.Contains(s.Correction(id).Scope.Orgs, org) })
	}
	if len(spared) == 0 {
		cor.Except = nil
	}
	return &cor
}

// questions returns questions whose answers add up to the requests in a correction's scope. Records
// are searched by model, organisation and key or user: if the scope says more than that, or has too
// many combinations, the questions cover more requests and exact is false.
func questions(cor *correction.Correction) (asks []order.RequestsAsk, exact bool) {
	rest, who := cor.Scope, cor.Scope.Keys
	if cor.Action() == correction.ActionAllowOnly { // its scope says who is not refused
		return narrowed(rest.Models, nil, nil), false
	}
	if rest.Keys = nil; len(who) == 0 {
		who, rest.Users = rest.Users, nil
	}
	asks = narrowed(rest.Models, rest.Orgs, who)
	exact = len(asks) == max(1, len(rest.Models))*max(1, len(rest.Orgs))*max(1, len(who))
	rest.All, rest.Models, rest.Orgs = false, nil, nil
	return asks, exact && reflect.ValueOf(rest).IsZero() && cor.Except == nil
}

// narrowed returns a question for each combination. It leaves out a dimension that would make more
// than maxAsks of them.
func narrowed(models, orgs, who []string) []order.RequestsAsk {
	asks := []order.RequestsAsk{{Answered: true, Outcomes: []string{order.OutcomeServed, order.OutcomeChanged, order.OutcomeFallback}}}
	for _, d := range []struct {
		values []string
		set    func(*order.RequestsAsk, string)
	}{
		{who, func(a *order.RequestsAsk, v string) { a.Who = v }},
		{orgs, func(a *order.RequestsAsk, v string) { a.Org = v }},
		{models, func(a *order.RequestsAsk, v string) { a.Model = v }},
	} {
		if len(d.values) == 0 || len(asks)*len(d.values) > maxAsks {
			continue
		}
		var next []order.RequestsAsk
		for _, a := range asks {
			for _, v := range d.values {
				d.set(&a, v)
				next = append(next, a)
			}
		}
		asks = next
	}
	return asks
}

// record asks the gateways, and writes the entry.
func (c *Service) record(ctx context.Context, d *due) error {
	count := func(ask order.RequestsAsk, since time.Time) (int64, error) {
		ask.Since = since
		v, err := c.traffic.Count(ctx, ask)
		if err == nil && v.Answered == 0 {
			err = errNoRecord
		}
		for _, m := range v.Missing {
			d.note("the count excludes " + recordgap.NameSource(m) + ": " + m.Why)
		}
		if v.Lost {
			d.note("a gateway could not record all requests")
		}
		return v.Total, err
	}
	if err := c.addMatching(ctx, d); err != nil {
		return err
	}
	for _, ask := range d.asks {
		// A question has a beginning and no end. Those after the effect are counted first, so that
		// a request that ends between the two questions is counted too many, and none too few.
		after, err := count(ask, d.Until)
		if err != nil {
			return err
		}
		all, err := count(ask, d.From)
		if err != nil {
			return err
		}
		d.Requests += max(0, all-after)
	}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: measure.TypeExposure, Body: d.Exposure}}, nil
	})
	return err
}

// addMatching keeps the count of an incident's prompts and callers. It also replaces the questions about the scope of
// the correction, if that has other requests too.
func (c *Service) addMatching(ctx context.Context, d *due) error {
	whole, err := c.CountMatching(ctx, d.Incident, d.From, d.Until, true)
	if err != nil || whole == nil || len(whole.ByOrg) == 0 {
		return err
	}
	d.Harm = &measure.Harm{First: whole.First, ByOrg: whole.ByOrg}
	if !d.isFilter && d.Inexact == nil {
		return nil
	}
	sinceSignal, err := c.CountMatching(ctx, d.Incident, d.From, d.Until, false)
	if err != nil || sinceSignal == nil {
		return err
	}
	d.asks = nil
	d.Inexact = nil
	if sinceSignal.HasGaps {
		d.note("some records or fingerprints of that time are missing")
	}
	for _, n := range sinceSignal.ByOrg {
		d.Requests += n
	}
	return nil
}

func (d *due) note(why string) {
	if len(d.Inexact) < maxInexact && !slices.Contains(d.Inexact, why) {
		d.Inexact = append(d.Inexact, why)
	}
}
