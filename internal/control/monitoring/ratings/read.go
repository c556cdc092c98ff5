package ratings

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"slices"
	"strings"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/quality"
	"andon/internal/domain/monitoring/rating"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/store"
	"andon/signaltype"
)

// This file reads totals, ratings and reports from where they arrive.

// recentReports is how many public reports, and how many signals at a time, are looked at.
const recentReports = 200

// readSignals counts the records that have arrived in the signal log.
func (j *job) readSignals(ctx context.Context) error {
	last := j.signals.Last()
	position := min(j.stored.Position, last)
	log := j.signals.FollowAfter(position)
	for position < last && ctx.Err() == nil {
		j.Priority.Yield(ctx) // A burst of ratings must not delay a stop.
		records, err := log.Next()
		if err != nil && !store.IsUnavailable(err) {
			continue // The file is lost, and the follower goes on behind it.
		}
		if len(records) == 0 {
			return err
		}
		if err := j.matchRatings(ctx, listRatings(records), false); err != nil {
			return err
		}
		position = records[len(records)-1].N
		now := j.Cfg.Now()
		j.change(func(s *stored) {
			for i := range records {
				if responses, ok := readResponses(&records[i]); ok {
					s.Table.Add(&responses, now)
				}
			}
			s.Position = position
		})
	}
	return ctx.Err()
}

// readResponses reads a gateway's total, and reports false unless a model has answered its requests.
func readResponses(r *signallog.Record) (responses quality.Responses, ok bool) {
	if !r.IsTraffic() || len(r.Subject.Models) == 0 {
		return responses, false
	}
	row, data := r.ReadRow()
	responses = quality.Responses{Caller: quality.Caller(row.Caller), User: strings.Join(r.Subject.Users, ""), At: r.ObservedAt, Count: r.Count}
	responses.Source = quality.Source{Model: row.Entry, Version: cmp.Or(data["served_version"], data["version"])}
	if data["outcome"] == "fallback" {
		responses.Source.Model = cmp.Or(row.Move.From, data["asked_derivative"], data["asked_model"], row.Entry)
		responses.Source.ServedBy = cmp.Or(data["derivative"], r.Subject.Models[0])
	}
	for i, d := range mark.Checked {
		responses.Marks[i] = regression.Rate{Events: r.Amounts[string(d.Mark)] / signaltype.Unit, Trials: r.Amounts[d.Checked] / signaltype.Unit}
	}
	return responses, row.Result == outcomes.Served || responses.Marks[0].Trials > 0
}

// listRatings returns the ratings among some records.
func listRatings(records []signallog.Record) (all []sent) {
	for i := range records {
		r := &records[i]
		var data map[string]string
		if !r.IsRating() || json.Unmarshal(r.Data, &data) != nil {
			continue
		}
		one, ok := rating.ReadData(data)
		if !ok {
			continue
		}
		isOperator := r.Gateway() == ""
		x := sent{Request: one.Request, From: quality.Sender{Name: one.Name, IsOperator: isOperator}, IsBad: one.Rating == rating.Bad, At: r.ObservedAt}
		if !isOperator {
			x.Caller = caller{Org: strings.Join(r.Subject.Orgs, ""), Key: strings.Join(r.Subject.Keys, ""), User: strings.Join(r.Subject.Users, ""), IsSet: true}
		}
		all = append(all, x)
	}
	return all
}

// isComplaint reports whether a signal is a victim's report that needs no operator's assessment.
func isComplaint(e advice.Evidence) bool {
	return e.IsReport() && e.Type != signaltype.ReportPublic && !e.AccusesCallers()
}

// readReports counts the new reports of victims as bad ratings.
func (j *job) readReports(ctx context.Context) error {
	var all []sent
	var texts []string
	position := j.stored.Signals
	assessed := map[string]bool{}
	j.View(func(s *state.State) {
		b := s.Book()
		position = min(position, b.CountSignals())
		if position == 0 {
			position = b.SearchSignals(func(x *incident.Signal) bool { return j.Cfg.Now().Sub(x.At) < regression.LongSpan })
		}
		for end := min(position+recentReports, b.CountSignals()); position < end; position++ {
			if x := b.SignalAt(position); x.Request != "" && !x.Exercise && isComplaint(x.Evidence()) {
				all = append(all, newComplaint(x.Request, x.At))
			}
		}
		reports := s.Reports.All()
		for _, r := range reports[max(0, len(reports)-recentReports):] {
			if r.Topic == advice.TopicMisuse || !isAssessed(b, b.Signal(r.Signal)) {
				continue
			}
			assessed[r.ID] = true
			if !j.stored.Reports[r.ID] {
				texts = append(texts, r.Words)
			}
		}
	})
	requests, err := subjects.ReadRequestsInReports(ctx, j.Core, texts)
	for _, id := range requests {
		all = append(all, newComplaint(id, j.Cfg.Now()))
	}
	if err == nil {
		err = j.matchRatings(ctx, all, false)
	}
	if err == nil {
		j.change(func(s *stored) { s.Signals, s.Reports = position, assessed })
	}
	return err
}

// isAssessed reports whether an operator has taken a signal for real. A stranger's later report does not count. x may be nil.
func isAssessed(b *incident.Book, x *incident.Signal) bool {
	if x == nil {
		return false
	}
	k := b.Case(x.Case)
	return k != nil && !x.At.After(k.LookedAt) && !slices.Contains([]string{"false_positive", "benign", "test"}, string(k.Closing))
}
