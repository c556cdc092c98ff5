package detection

import (
	"cmp"
	"context"
	"github.com/go-json-experiment/json"
	"slices"
	"strings"
	"time"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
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
	if err == nil && j.fleet.Results.UnmarshalProfiles(data) != nil {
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
	data, err := j.fleet.Results.MarshalProfiles()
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
	configured := j.fleet.Models()
	outages := j.readOutages()
	for i := range records {
		r := &records[i]
		if r.Type != signaltype.UpstreamFailing && r.Type != signaltype.TrafficCalls || r.Gateway() == "" {
			continue
		}
		if slices.Contains(r.Subject.Orgs, order.EvalOrg) { // Andon's own requests are not those of callers.
			continue
		}
		var data map[string]string
		_ = json.Unmarshal(r.Data, &data) // The signal log has written it.
		row := readRow(r, data)
		_, isConfigured := configured[row.Entry] // Callers can invent other names without limit.
		switch {
		case r.Type == signaltype.TrafficCalls && isConfigured:
			j.fleet.Results.Add(row, outages[row.Entry].IsOpen())
		case r.Type == signaltype.TrafficCalls:
			j.fleet.Results.AddToTotal(row)
		case isConfigured:
			j.countFailure(r, &row, data)
		}
	}
	return nil
}

// legacyResults has the result for each outcome that a gateway of release 0.5 or earlier reports.
var legacyResults = map[string]outcomes.Result{
	"served":   outcomes.Served,
	"fallback": outcomes.Served,
	"failed":   outcomes.Failed,
	"broken":   outcomes.Abandoned,
	"refused":  outcomes.Refused,
	"limited":  outcomes.Refused,
	"cut":      outcomes.Refused,
}

// readRow reads a gateway's signal, which names at most one model and one caller.
func readRow(r *signallog.Record, data map[string]string) sums.Row {
	row := sums.Row{
		At:     r.ObservedAt,
		Count:  r.Count,
		Entry:  cmp.Or(data["entry"], strings.Join(r.Subject.Models, "")),
		Caller: sums.Caller{Org: strings.Join(r.Subject.Orgs, ""), Key: strings.Join(r.Subject.Keys, "")},
		Spend:  float64(r.Amounts[signaltype.Spend]) / signaltype.Unit,
	}
	row.Facts, row.Timing = outcomes.Decode(data)
	if row.Result == "" {
		row.Result = legacyResults[data["outcome"]]
		row.IsLegacy = true
	}
	return row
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
	case "":
		if failure.Error == "404" || failure.Error == "unreadable" {
			return // An older gateway does not say whether the model or the caller's path was not found.
		}
		failure.Withdrawn = failure.Error == "410" || failure.Error == "400" || failure.Error == "422"
	}
	j.fleet.Results.AddFailure(row.Entry, failure)
	j.lastFailures[row.Entry] = *r
}
