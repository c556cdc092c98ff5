package detection

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json/v2"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
	"andon/order"
	"andon/signaltype"
)

// This file reports the API keys whose responses have begun to be mostly declined.

const (
	declineRatesFile      = "decline-rates-1"
	saveDeclineRatesEvery = 10 * time.Minute

	// causeDelay lets Andon recognize a change or a campaign first, so that the first alert has the right action.
	causeDelay = 30 * time.Second

	// A quiet key needs hours to reveal a change, so reported rises are checked for a cause from time to time.
	findCausesEvery = 10 * time.Second
	maxUnexplained  = 1000
)

// declineRates is what the job stores. The signal log has whatever came later.
type declineRates struct {
	Rates       regression.KeyRates
	Position    uint64
	Unreported  []regression.KeyRise // The oldest comes first.
	Unexplained []regression.KeyRise // These have been reported within the last day, without a change as their cause.
}

type declineJob struct {
	*Service
	state *declineRates // nil until it is loaded

	savedAt       time.Time
	savedPosition uint64
	hasNewReports bool // A restart would repeat a signal unless the state is saved.
	causesFoundAt time.Time
}

// checkDeclines counts the new responses, and reports the rises that are due.
func (j *declineJob) checkDeclines(ctx context.Context) error {
	now := j.Cfg.Now()
	if j.state == nil {
		err := j.loadRates(ctx, now)
		if err != nil {
			return err
		}
	}
	err := j.readSignals(ctx, &j.state.Position, j.countResponses)
	if err != nil || now.Sub(j.started).Abs() < causeDelay { // After a restart, changes and campaigns need time too.
		return err
	}
	err = j.reportDueRises(now)
	if err != nil {
		return err
	}
	err = j.findLateCauses(now)
	if err != nil {
		return err
	}
	return j.saveRates(now)
}

// loadRates reads the stored rates. If there are none, they are learned from the last hour of the signal log.
func (j *declineJob) loadRates(ctx context.Context, now time.Time) error {
	data, err := j.files.Read(declineRatesFile)
	if store.IsUnavailable(err) {
		return err
	}
	var stored declineRates
	if err != nil || gob.NewDecoder(bytes.NewReader(data)).Decode(&stored) != nil {
		old, err := j.signals.List(ctx, signallog.Filter{Until: now.Add(-time.Hour)}, 1)
		if err != nil {
			return err
		}
		stored = declineRates{}
		if len(old) > 0 {
			stored.Position = old[0].N
		}
	}
	j.state = &stored
	j.savedPosition = stored.Position
	return nil
}

// saveRates writes the state after a report, and otherwise from time to time.
func (j *declineJob) saveRates(now time.Time) error {
	isDue := j.state.Position != j.savedPosition && now.Sub(j.savedAt).Abs() >= saveDeclineRatesEvery
	if !isDue && !j.hasNewReports {
		return nil
	}
	j.state.Rates.ForgetIdle(now)
	var data bytes.Buffer
	err := gob.NewEncoder(&data).Encode(j.state)
	if err != nil {
		return err
	}
	err = j.files.Write(declineRatesFile, data.Bytes())
	if err != nil {
		return err
	}
	j.savedAt = now
	j.savedPosition = j.state.Position
	j.hasNewReports = false
	return nil
}

// countResponses adds the checked responses in the gateways' totals, and looks for rises after each report.
func (j *declineJob) countResponses(records []signallog.Record) error {
	for i := range records {
		r := &records[i]
		if r.IsTraffic() && !slices.Contains(r.Subject.Orgs, order.EvalOrg) {
			j.state.Rates.Add(readResponses(r))
		}
		endsReport := i == len(records)-1 || !records[i+1].At.Equal(r.At)
		if endsReport {
			j.state.Unreported = append(j.state.Unreported, j.state.Rates.FindRises()...)
		}
	}
	return nil
}

// readResponses reads a gateway's total, which names at most one model and one caller.
func readResponses(r *signallog.Record) regression.Responses {
	return regression.Responses{
		Events: r.Amounts[signaltype.Declined] / signaltype.Unit, Trials: r.Amounts[signaltype.Checked] / signaltype.Unit,
		Caller: regression.Caller{Org: strings.Join(r.Subject.Orgs, ""), Key: strings.Join(r.Subject.Keys, "")},
		User:   strings.Join(r.Subject.Users, ""),
		Model:  strings.Join(r.Subject.Models, ""),
		At:     r.At,
	}
}

// reportDueRises reports each rise that has waited for its cause, either as that of a change or by itself.
func (j *declineJob) reportDueRises(now time.Time) error {
	for len(j.state.Unreported) > 0 && now.Sub(j.state.Unreported[0].FoundAt).Abs() >= causeDelay {
		rise := j.state.Unreported[0]
		cause, err := j.BlameChange(rise)
		if err != nil {
			return err
		}
		switch cause {
		case regression.EndedChange:
			j.state.Rates.Reconsider(rise)
		case regression.UnknownCause:
			err = j.reportRise(rise)
			if err != nil {
				return err
			}
			unexplained := append(j.state.Unexplained, rise)
			j.state.Unexplained = unexplained[max(0, len(unexplained)-maxUnexplained):]
		}
		j.state.Unreported = j.state.Unreported[1:]
		j.hasNewReports = true
	}
	return nil
}

// findLateCauses blames the changes that Andon has recognized only after it reported their rises.
func (j *declineJob) findLateCauses(now time.Time) error {
	if now.Sub(j.causesFoundAt).Abs() < findCausesEvery {
		return nil
	}
	j.causesFoundAt = now
	var remaining []regression.KeyRise
	for _, rise := range j.state.Unexplained {
		cause, err := j.BlameChange(rise)
		if err != nil {
			return err
		}
		if cause == regression.UnknownCause && now.Sub(rise.FoundAt) < regression.LongSpan {
			remaining = append(remaining, rise)
		}
	}
	j.state.Unexplained = remaining
	return nil
}

// reportRise sends the signal for a rise without a known cause.
func (j *declineJob) reportRise(rise regression.KeyRise) error {
	data, err := json.Marshal(rise.FormatData(), json.Deterministic(true))
	if err != nil {
		return err
	}
	listName := func(name string) []string {
		return slicesx.Filter([]string{name}, func(name string) bool { return name != "" })
	}
	subject := incident.Subject{Orgs: listName(rise.Caller.Org), Keys: listName(rise.Caller.Key), Models: listName(rise.Model)}
	return j.signals.Append([]signallog.Record{{Type: signaltype.TrafficRegressed, Source: "traffic", Via: core.System, Data: data, Subject: subject}})
}
