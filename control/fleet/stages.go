package fleet

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/order"
)

const (
	stageSilence = 3 * time.Second // without a report, after which a gateway counts as silent
	keepStage    = time.Hour       // how long counts stay in memory after the last report
	mostBoots    = 8               // processes of one gateway whose counts are told apart
	baselineTime = 2 * time.Second // for the answers about recorded calls
)

// reportedStage is what one gateway has reported about one stage.
type reportedStage struct {
	at     time.Time // of the last report
	closed bool
	boots  []bootCounts      // oldest first
	before order.StageCounts // of the processes before those
}

type bootCounts struct {
	boot string
	order.StageCounts
}

// noteStages applies the stages of a heartbeat. The caller holds mu.
func (p *Point) noteStages(b *order.Beat, now time.Time) {
	if len(b.Stages) > order.MaxStages {
		return
	}
	full := len(p.stages) > 4*order.MaxStages
	maps.DeleteFunc(p.stages, func(name string, s *reportedStage) bool {
		_, named := b.Stages[name]
		return !named && (full || now.Sub(s.at) > keepStage)
	})
	for name, report := range b.Stages {
		if len(name) > correction.MaxValueBytes {
			continue
		}
		if p.stages == nil {
			p.stages = map[string]*reportedStage{}
		}
		if p.stages[name] == nil {
			p.stages[name] = new(reportedStage)
		}
		s := p.stages[name]
		s.at, s.closed = now, report.Closed
		s.of(b.Boot).Update(&report.StageCounts)
	}
}

// of returns the counts of one process.
func (s *reportedStage) of(boot string) *order.StageCounts {
	i := slices.IndexFunc(s.boots, func(b bootCounts) bool { return b.boot == boot })
	if i < 0 {
		if len(s.boots) == mostBoots {
			s.before.Add(&s.boots[0].StageCounts)
			s.boots = slices.Delete(s.boots, 0, 1)
		}
		i, s.boots = len(s.boots), append(s.boots, bootCounts{boot: boot})
	}
	return &s.boots[i].StageCounts
}

// HasClosed reports whether the gateway has closed a stage of a correction by itself. The caller holds mu.
func (p *Point) HasClosed(c *correction.Correction) bool {
	return slices.ContainsFunc(c.Returned, func(cl correction.Clause) bool {
		s := p.stages[cl.Stage]
		return !cl.Proven && s != nil && s.closed
	})
}

// KnowsStages reports whether the gateway obeys correction.Clause. The caller holds mu.
func (p *Point) KnowsStages() bool { return slices.Contains(p.Features, correction.NeedsReturned) }

// StageView is what gateways have reported about one stage of a restoration. Each gateway is in one of the
// lists, which are sorted.
type StageView struct {
	// Counts are those of all gateways, also of their earlier processes and of silent ones. A report that is
	// repeated or late changes nothing. They are kept in memory: after a restart of the control plane, those
	// of processes that have ended are missing.
	Counts order.StageCounts

	Reporting []string
	Silent    []string // have not reported the stage in the last 3 seconds, or two processes use the name
	Closed    []string // have closed it, since they were without the control plane; a newer revision opens it
	TooOld    []string // do not know stages, and restrict all callers in scope
}

// StageOf returns what is known about a stage. The caller holds mu.
func StageOf(c *Service, stage string) (v StageView) {
	now := c.Cfg.Now()
	for _, p := range c.ordered {
		s, list := p.stages[stage], &v.Reporting
		switch twins := !p.Twins.IsZero() && now.Before(p.Twins.Add(DuplicatesRemembered)); {
		case !p.KnowsStages():
			list = &v.TooOld
		case s == nil || now.Sub(s.at).Abs() > stageSilence || twins:
			list = &v.Silent
		case s.closed:
			list = &v.Closed
		}
		if *list = append(*list, p.Gateway); s == nil {
			continue
		}
		v.Counts.Add(&s.before)
		for i := range s.boots {
			v.Counts.Add(&s.boots[i].StageCounts)
		}
	}
	return v
}

// Baseline asks the gateways how the recorded calls of some models went in a period; models is nil for all.
// Served, Errors and Latency are set. ok is false if no gateway that has answered has such a call. The
// caller holds no lock.
func Baseline(ctx context.Context, c *Service, models []string, from, until time.Time) (sum order.StageCounts, ok bool) {
	ask, err := json.Marshal(order.TrafficAsk{Baseline: &order.BaselineAsk{Models: models, From: from, Until: until}})
	if err != nil {
		return sum, false
	}
	answered := map[string]bool{}
	for _, data := range c.GatherWithin(ctx, baselineTime, order.SubjectTraffic, ask, c.LivePoints()) {
		var a order.Traffic
		if json.Unmarshal(data, &a) == nil && a.Baseline != nil && !answered[a.Gateway] {
			answered[a.Gateway] = true
			sum.Add(a.Baseline)
		}
	}
	return sum, sum.Served+sum.Errors > 0
}
