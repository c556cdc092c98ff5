package detection

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"encoding/json/v2"
	"maps"
	"strconv"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/usage"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
	"andon/signaltype"
)

const (
	baselinesFile = "usage-baselines-1"
	maxWait       = 2 * time.Minute // for gateways that are behind, or that reconnect after a start

	repeatAfter  = 45 * time.Minute // The rules report a caller about once an hour.
	acceptWithin = 24 * time.Hour   // After that, the level is part of the caller's baseline anyway.
)

// baselines is stored once an hour. The signal log has whatever came later.
type baselines struct {
	Detector usage.Detector
	Position uint64
	SavedAt  time.Time
}

type usageJob struct {
	*Service
	state    *baselines              // nil until it is loaded
	reported time.Time               // findings up to this time are old
	accepted map[[2]string]time.Time // when the case was closed whose level has been accepted
	sent     map[[2]string]time.Time // when each organization or key was last reported
	unsent   []usage.Finding         // kept while the signal log cannot be written
}

func (j *usageJob) loadBaselines(ctx context.Context) error {
	var stored baselines
	j.sent = map[[2]string]time.Time{}
	j.accepted = map[[2]string]time.Time{}
	data, err := j.files.Read(baselinesFile)
	if store.IsUnavailable(err) {
		return err
	}
	if err != nil || gob.NewDecoder(bytes.NewReader(data)).Decode(&stored) != nil { // They are rebuilt from the signal log.
		stored = baselines{}
		j.reported = j.started.Add(-time.Hour)
	}
	err = j.signals.Replay(ctx, signallog.Filter{Types: []string{signaltype.TrafficUnusual}}, func(r *signallog.Record) error {
		if r.Via == core.System && !r.IsCaseCopy() {
			j.sent[[2]string{cmp.Or(r.Subject.Orgs...), cmp.Or(r.Subject.Keys...)}] = r.ObservedAt
		}
		return nil
	})
	if store.IsUnavailable(err) {
		return err
	}
	j.state = &stored
	return nil
}

// checkUsage counts new traffic, and reports the intervals that all gateways have delivered.
func (j *usageJob) checkUsage(ctx context.Context) error {
	if j.state == nil {
		if err := j.loadBaselines(ctx); err != nil {
			return err
		}
	}
	now, d := j.Cfg.Now(), &j.state.Detector
	complete := timex.Later(j.signals.Complete(), now.Add(-maxWait))
	if err := j.readSignals(ctx, &j.state.Position, j.countCalls); err != nil || now.Sub(j.started).Abs() < maxWait {
		return err
	}
	j.acceptClosed(now)
	j.unsent = append(j.unsent, d.Check(complete)...)
	j.reported = timex.Earlier(j.reported, now)
	var records []signallog.Record
	for _, f := range j.unsent {
		wasSent := f.At.Sub(j.sent[[2]string{f.Org, f.Key}]) < repeatAfter // by an earlier process
		if f.At.After(j.reported) && !wasSent {
			records = append(records, newRecord(f))
		}
	}
	if err := j.signals.Append(records); err != nil {
		return err
	}
	for i := range records {
		r := &records[i]
		j.sent[[2]string{cmp.Or(r.Subject.Orgs...), cmp.Or(r.Subject.Keys...)}] = r.ObservedAt
	}
	j.unsent = nil
	if now.Sub(j.state.SavedAt).Abs() < time.Hour {
		return nil
	}
	if d.Skipped > 0 {
		j.Log.Warn("some new API keys and organizations are not checked for unusual usage, because there are too many", "limit", usage.MaxCallers)
	}
	j.state.SavedAt, d.Skipped = now, 0
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(j.state); err != nil {
		return err
	}
	return j.files.Write(baselinesFile, data.Bytes())
}

// acceptClosed accepts the level of each caller whose case has been closed. A key that was rotated meanwhile has
// leaked, so its level was not its own.
func (j *usageJob) acceptClosed(now time.Time) {
	maps.DeleteFunc(j.sent, func(_ [2]string, at time.Time) bool { return now.Sub(at).Abs() > acceptWithin })
	maps.DeleteFunc(j.accepted, func(who [2]string, _ time.Time) bool { return j.sent[who].IsZero() })
	if len(j.sent) == 0 {
		return
	}
	j.View(func(s *state.State) {
		for who, at := range j.sent {
			k := s.Book().Collecting(incident.Key{Group: defaultcase.NameUsageGroup(who[0], who[1])})
			if k == nil || k.Status != incident.CaseDone || k.ClosedAt.Before(at) || k.ClosedAt.Equal(j.accepted[who]) {
				continue
			}
			j.accepted[who] = k.ClosedAt
			if key := s.Keys[who[1]]; key == nil || key.Rotation == nil || key.Rotation.At.Before(k.OpenedAt) {
				j.state.Detector.Accept(who[0], who[1])
			}
		}
	})
}

func (j *usageJob) countCalls(records []signallog.Record) error {
	d := &j.state.Detector
	for i := range records {
		r := &records[i]
		if r.Type != signaltype.TrafficCalls || r.Gateway() == "" {
			continue
		}
		org, key, model := cmp.Or(r.Subject.Orgs...), cmp.Or(r.Subject.Keys...), cmp.Or(r.Subject.Models...) // A gateway names one of each.
		bill := usage.Bill{Tokens: r.Amounts[signaltype.Tokens] / signaltype.Unit, Spend: r.Amounts[signaltype.Spend]}
		if model == "" { // The amounts of a batch are the most that it could use.
			bill = usage.Bill{}
		}
		if bill.Spend == 0 && bytes.Contains(r.Data, unpricedField) {
			bill.Unpriced = bill.Tokens
		}
		d.Add(r.ObservedAt, org, key, usage.Amounts{r.Count, bill.Tokens, bill.Spend})
		d.AddBill(r.ObservedAt, org, key, model, bill)
	}
	if at := records[len(records)-1].At; at.Before(j.started) { // Days of stored traffic must not pile up in memory.
		j.unsent = append(j.unsent, d.Check(at.Add(-maxWait))...)
	}
	return nil
}

// unpricedField is in the data of requests without a price. Finding it is much faster than decoding every signal.
var unpricedField = []byte(`"cost":"` + signaltype.CostUnpriced + `"`)

func newRecord(f usage.Finding) signallog.Record {
	r := signallog.Record{Type: signaltype.TrafficUnusual, Source: "traffic", Via: core.System, ObservedAt: f.At}
	r.Data, _ = json.Marshal(map[string]string{"by": f.By, "metric": f.Metric, "rule": f.Rule, // plain data, so this cannot fail
		"at": f.At.Format(time.RFC3339), "used": strconv.FormatFloat(f.Used, 'f', -1, 64), "usual": strconv.FormatFloat(f.Usual, 'f', -1, 64)}, json.Deterministic(true))
	if f.Org != "" {
		r.Subject.Orgs = []string{f.Org}
	}
	if f.Key != "" {
		r.Subject.Keys = []string{f.Key}
	}
	return r
}
