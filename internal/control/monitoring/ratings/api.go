package ratings

import (
	"cmp"
	"encoding/json/v2"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/quality"
	"andon/internal/domain/monitoring/rating"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/slicesx"
	"andon/order"
	"andon/signaltype"
)

// maxListed is how many of the newest bad ratings a search of requests covers.
const maxListed = 10_000

func (c *Service) acceptRatings(_ *core.Call, body rating.Ratings) (rating.Accepted, error) {
	all, wrong := body.List()
	if wrong != "" {
		return rating.Accepted{}, api.NewProblem("invalid_rating", wrong)
	}
	records := slicesx.Map(all, func(r rating.Rating) signallog.Record {
		data, _ := json.Marshal(r.Data(), json.Deterministic(true)) // It has only strings.
		return signallog.Record{Type: signaltype.ResponseRated, Source: "ratings", Via: core.System, Data: data}
	})
	return rating.Accepted{Accepted: len(all)}, c.signals.Append(records)
}

func (c *Service) getQuality(cl *core.Call) (v api.Quality, err error) {
	const maxPeriod = 400 * 24 * time.Hour
	now := c.Cfg.Now()
	since, err := cl.Query().Time("since")
	if err != nil {
		return v, err
	}
	since = cmp.Or(since, now.Add(-24*time.Hour))
	if !since.Before(now) || now.Sub(since) > maxPeriod {
		return v, core.BadQuery("since", "The period must begin within the last 400 days.")
	}
	model := cl.Query().Get("model")
	if model != "" {
		names := c.registry.ModelNames()
		if model = names.ModelMeant(model); names.Catalog[model] == nil {
			return v, names.Unknown("model", cl.Query().Get("model"))
		}
	}
	models := append(c.registry.ModelNames().ListOtherDeployments(model), model)
	c.mu.Lock()
	defer c.mu.Unlock()
	v = c.stored.Table.Report(slicesx.Filter(models, func(name string) bool { return name != "" }), since, now)
	v.Unmatched = c.stored.sumOutcomes().Dropped
	return v, nil
}

// ListRatedBad returns the IDs of the requests with a mark of ratings that a question may be about. It reports false
// if it has left out older ones.
func (c *Service) ListRatedBad(m mark.Mark, ask *order.RequestsAsk) (ids []string, isWhole bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stored.Table.ListRatedBad(m, maxListed, func(caller quality.Caller, _ quality.Source, at time.Time) bool {
		return (ask.Org == "" || caller.Org == ask.Org) && at.Unix() >= ask.Since.Unix() && (ask.Until.IsZero() || at.Before(ask.Until))
	})
}

// CompareChange returns the marks of the responses before a change and after it.
func (c *Service) CompareChange(t *change.Trace, period regression.Period) (before, after api.Marks) {
	selectSide := func(wantsAfter bool) quality.Selection {
		return func(caller quality.Caller, source quality.Source, at time.Time) bool {
			arrival, hasArrived := regression.FindArrival(t, order.NameSender(caller.Org, caller.Key), source.Model)
			isAfter := !at.Before(arrival.Truncate(10 * time.Second))
			if t.Version.To != "" && t.Version.Source != "configuration" {
				isAfter = source.Version == t.Version.To
			}
			isCompared := hasArrived && source.ServedBy == "" && slices.Contains(t.Models, source.Model)
			return isCompared && isAfter == wantsAfter && !at.Before(period.Since) && at.Before(period.Until)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stored.Table.Count(selectSide(false)), c.stored.Table.Count(selectSide(true))
}
