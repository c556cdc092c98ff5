package detection

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/lib/store"
	"andon/order"
	"andon/signaltype"
)

// This file feeds the signals of gateways into the sums of what callers got.

const (
	// profilesFile has what each deployment has served before. Without it, that is learned again from traffic.
	profilesFile      = "deployments.json"
	saveProfilesEvery = time.Minute
)

// startCounting loads the profiles, and goes back in the signal log as far as the sums remember.
func (j *outageJob) startCounting(ctx context.Context, now time.Time) error {
	data, err := j.files.Read(profilesFile)
	if store.IsUnavailable(err) {
		return err
	}
	if err == nil && j.results.UnmarshalProfiles(data) != nil {
		j.Log.Warn("the file of the routes that models have served is damaged, so Andon learns them again", "file", profilesFile)
	}
	old, err := j.signals.List(ctx, signallog.Filter{Until: now.Add(-outage.Window)}, 1)
	if err != nil {
		return err
	}
	if len(old) > 0 {
		j.position = old[0].N
	}
	j.lastFailures = map[string]signallog.Record{}
	j.stoppedAt = map[string]time.Time{}
	j.savedAt = now
	return nil
}

// saveProfiles writes the profiles from time to time, if they have changed.
func (j *outageJob) saveProfiles(now time.Time) error {
	if now.Sub(j.savedAt).Abs() < saveProfilesEvery || j.savedPosition == j.position {
		return nil
	}
	j.savedAt = now
	data, err := j.results.MarshalProfiles()
	if err != nil {
		return err
	}
	if err := j.files.Write(profilesFile, data); err != nil {
		return err
	}
	j.savedPosition = j.position
	return nil
}

// countRequests adds the signals upstream.failing and traffic.calls to the sums.
func (j *outageJob) countRequests(records []signallog.Record) error {
	configured := j.registry.Models()
	outages := j.readOutages()
	for i := range records {
		r := &records[i]
		if r.Type != signaltype.UpstreamFailing && r.Type != signaltype.TrafficCalls || r.Gateway() == "" {
			continue
		}
		if slices.Contains(r.Subject.Orgs, order.EvalOrg) { // Andon's own requests are not those of callers.
			continue
		}
		row, data := r.ReadRow()
		_, isConfigured := configured[row.Entry] // Callers can invent other names without limit.
		switch {
		case r.Type == signaltype.TrafficCalls && isConfigured:
			j.results.Add(row, outages[row.Entry].IsOpen())
		case r.Type == signaltype.TrafficCalls:
			j.results.AddToTotal(row)
		case isConfigured:
			j.countFailure(r, &row, data)
		}
	}
	return nil
}

// countFailure counts the attempts in a signal upstream.failing, if they say anything about the provider.
func (j *outageJob) countFailure(r *signallog.Record, row *sums.Row, data map[string]string) {
	failure := outage.Failure{At: row.At, Count: row.Count, Caller: row.Caller.String(), Error: data["cause"], FallbackFor: data["fallback_for"]}
	switch data["fault"] {
	case signaltype.FaultRequest:
		return
	case signaltype.FaultWithdrawn:
		failure.Withdrawn = true
	case signaltype.FaultNoCredit:
		failure.Error = outage.ErrorNoCredit
	case signaltype.FaultDisabled:
		failure.Error = outage.ErrorDisabled
	case signaltype.FaultNoCapacity:
		failure.Error = outage.ErrorNoCapacity
	case "":
		if failure.Error == "404" || failure.Error == "unreadable" {
			return // A signal that an early release stored does not say whether the model or the caller's path was not found.
		}
		failure.Withdrawn = failure.Error == "410" || failure.Error == "400" || failure.Error == "422"
	}
	j.results.AddFailure(row.Entry, failure)
	j.lastFailures[row.Entry] = *r
}
