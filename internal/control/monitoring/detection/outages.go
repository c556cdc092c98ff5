package detection

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/timex"
	"andon/order"
	"andon/signaltype"
)

const (
	maxReportDelay = 20 * time.Second // A gateway that is further behind does not delay the verdict.
	idleAfter      = time.Hour
)

// outageJob needs no file. The ledger has the outages, and a new process reads the last minutes of signals again.
type outageJob struct {
	*Service
	position uint64
	models   map[string]*watchedModel // nil until position is set
}

type watchedModel struct {
	outage.History
	lastFailure signallog.Record
	isUntested  bool // it has not failed since it was last stopped
}

// requestData is the data of the signals upstream.failing and traffic.calls.
type requestData struct {
	Cause   string `json:"cause"`
	Fault   string `json:"fault"`
	Entry   string `json:"entry"`
	Outcome string `json:"outcome"`

	FallbackFor string `json:"fallback_for"`
}

// classify reports whether a failure says anything about the provider, and whether it says that the model is gone.
func (d *requestData) classify() (counts, isWithdrawn bool) {
	switch {
	case d.Fault != "":
		return d.Fault != signaltype.FaultRequest, d.Fault == signaltype.FaultWithdrawn
	case d.Cause == "404", d.Cause == "unreadable":
		return false, false // An older gateway does not say whether the model or the caller's path was not found.
	}
	return true, d.Cause == "410" || d.Cause == "400" || d.Cause == "422"
}

// nameError returns the value of outage.Failure.Error.
func (d *requestData) nameError() string {
	if d.Fault == signaltype.FaultNoCredit {
		return outage.ErrorNoCredit
	}
	return d.Cause
}

// checkOutages counts new requests, and records the outages that have begun or ended.
func (j *outageJob) checkOutages(ctx context.Context) error {
	now := j.Cfg.Now()
	if j.models == nil {
		old, err := j.signals.List(ctx, signallog.Filter{Until: now.Add(-outage.Window)}, 1)
		if err != nil {
			return err
		}
		if len(old) > 0 {
			j.position = old[0].N
		}
		j.models = map[string]*watchedModel{}
	}
	complete := timex.Later(j.signals.Complete(), now.Add(-maxReportDelay))
	err := j.readSignals(ctx, &j.position, j.countRequests)
	if err != nil {
		return err
	}
	now = j.Cfg.Now()
	records := core.Read(j.Core, func(s *state.State) map[string]outage.Record { return s.Outages })
	for name := range records {
		j.watch(name)
	}
	figures := map[string]outage.Figures{}
	untested := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(j.models)) {
		m, record := j.models[name], records[name]
		m.Forget(now)
		if !record.IsOpen() {
			err = errors.Join(err, j.checkWorkingModel(ctx, name, record, complete))
			continue
		}
		figures[name] = m.Measure(record.Figures.From, complete)
		if core.Read(j.Core, func(s *state.State) bool { return j.fleet.FindStop(s, nil, name) != nil }) {
			m.isUntested = true
		}
		untested[name] = m.isUntested
		err = errors.Join(err, j.endIfOver(ctx, record, now), j.closeRecoveredCase(ctx, name))
	}
	j.fleet.OutageFigures.Store(&figures)
	j.fleet.Untested.Store(&untested)
	return err
}

func (j *outageJob) watch(model string) *watchedModel {
	if j.models[model] == nil {
		j.models[model] = new(watchedModel)
	}
	return j.models[model]
}

func (j *outageJob) countRequests(records []signallog.Record) error {
	configured := j.fleet.Models()
	for i := range records {
		r := &records[i]
		if r.Type != signaltype.UpstreamFailing && r.Type != signaltype.TrafficCalls || r.Gateway() == "" {
			continue
		}
		if slices.Contains(r.Subject.Orgs, order.EvalOrg) { // Andon's own requests are not those of callers.
			continue
		}
		var data requestData
		_ = json.Unmarshal(r.Data, &data) // The signal log has written it.
		name := cmp.Or(data.Entry, strings.Join(r.Subject.Models, ""))
		if _, isConfigured := configured[name]; isConfigured { // Callers can invent other names without limit.
			j.watch(name).add(r, &data)
		}
	}
	return nil
}

func (m *watchedModel) add(r *signallog.Record, data *requestData) {
	caller := strings.Join(slices.Concat(r.Subject.Orgs, r.Subject.Keys), " ")
	switch {
	case r.Type == signaltype.UpstreamFailing:
		if counts, isWithdrawn := data.classify(); counts {
			m.AddFailure(outage.Failure{At: r.ObservedAt, Count: r.Count, Caller: caller, Error: data.nameError(), Withdrawn: isWithdrawn,
				FallbackFor: data.FallbackFor})
			m.lastFailure = *r
			m.isUntested = false
		}
	case data.Outcome == "served", data.Outcome == "fallback":
		m.AddServed(r.ObservedAt, caller, r.Count)
	}
}

// findWorkingModel returns the history of a model, or nil if it has none or has an outage.
func (j *outageJob) findWorkingModel(name string) *outage.History {
	m := j.models[name]
	if m == nil || core.Read(j.Core, func(s *state.State) bool { return s.Outages[name].IsOpen() }) {
		return nil
	}
	return &m.History
}

// checkWorkingModel looks at a model that has no outage. previous is its last one, if any.
func (j *outageJob) checkWorkingModel(ctx context.Context, name string, previous outage.Record, complete time.Time) error {
	if err := j.beginIfFailing(ctx, name, previous, complete); err != nil {
		return err
	}
	return j.closeRecoveredCase(ctx, name)
}

// beginIfFailing records an outage together with its case, so that a crash leaves neither without the other.
func (j *outageJob) beginIfFailing(ctx context.Context, name string, previous outage.Record, complete time.Time) error {
	m := j.models[name]
	if m.lastFailure.N == 0 {
		return nil
	}
	hasFailedOver := core.Read(j.Core, func(s *state.State) bool { return s.Failovers.Open[name].Model != "" })
	from := timex.Later(complete.Add(-outage.Window), previous.EndedAt)
	history := m.OmitOneCallersFailovers(from, complete, j.findWorkingModel)
	start, isFailing := history.FindStart(from, complete, hasFailedOver)
	if !isFailing {
		return nil
	}
	began := outage.Began{Model: name, Provider: strings.TrimPrefix(m.lastFailure.Source, "provider:"), Figures: m.Measure(start, complete)}
	var signals []casework.Incoming
	if !j.Cfg.NoDefaultCases && !j.triggers.NewMatcher()(&m.lastFailure) {
		began.Signal = m.lastFailure.ID()
		began.Group = defaultcase.NameOutageGroup(name, start)
		if j.isRelapse(previous, start) {
			began.Group = previous.Group
			if err := j.reopenCase(ctx, previous.Case); err != nil {
				return err
			}
		}
		signals = append(signals, casework.Incoming{SignalSpec: defaultcase.ExplainOutage(began)})
	}
	_, err := j.inbox.Receive(ctx, core.System, signals, func(s *state.State, _ time.Time, got []casework.Received) ([]core.Draft, error) {
		if s.Outages[name].IsOpen() {
			return nil, api.NewProblem("conflict", "The outage of "+name+" is already recorded.")
		}
		if len(got) > 0 {
			began.Case = got[0].Case
			began.Resumes = began.Case != "" && began.Case == previous.Case
		}
		return []core.Draft{{Kind: outage.TypeBegan, Body: began}}, nil
	})
	return err
}

// endIfOver ends an outage if the model serves again or is no longer used. Neither shows while requests avoid it.
func (j *outageJob) endIfOver(ctx context.Context, record outage.Record, now time.Time) error {
	m := j.models[record.Model]
	ended := outage.Ended{Model: record.Model, Provider: record.Provider, Case: record.Case, Recovered: m.HasRecovered(record.Figures.From, now)}
	ended.Recovered = ended.Recovered || j.isLiftedAfterChecks(record)
	isIdle := now.Sub(timex.Later(m.LastRequest(), j.started)) >= idleAfter
	if !ended.Recovered && !isIdle {
		return nil
	}
	isAvoided := core.Read(j.Core, func(s *state.State) bool {
		stop := j.fleet.FindStop(s, nil, record.Model)
		return s.Failovers.Open[record.Model].Model != "" || stop != nil && !ended.Recovered
	})
	if isAvoided {
		return nil
	}
	var signals []casework.Incoming
	if record.Case != "" {
		end := casework.Incoming{Ends: true}
		end.Dedup = record.Signal
		signals = append(signals, end)
	}
	_, err := j.inbox.Receive(ctx, core.System, signals, func(*state.State, time.Time, []casework.Received) ([]core.Draft, error) {
		return []core.Draft{{Kind: outage.TypeEnded, Body: ended}}, nil
	})
	return err
}

// isLiftedAfterChecks reports whether a failover has ended after its checks succeeded, and no caller's request has
// failed since they did.
func (j *outageJob) isLiftedAfterChecks(record outage.Record) bool {
	lastFailure := timex.Later(record.Figures.From, j.models[record.Model].lastFailure.ObservedAt)
	return core.Read(j.Core, func(s *state.State) bool {
		found := s.Recoveries[record.Model]
		return found.IsBack && found.At.After(lastFailure) && j.fleet.FindStop(s, nil, record.Model) == nil
	})
}
