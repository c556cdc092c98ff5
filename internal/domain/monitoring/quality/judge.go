package quality

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

const (
	maxProblems = 2000

	// reportPeriod is how long a gateway sums up requests under the time of the first.
	reportPeriod = 10 * time.Second
)

// Problem is a rise of a mark for one key and one model.
type Problem struct {
	Caller  Caller
	Model   string
	Measure Measure
	Since   time.Time // when it began
	FoundAt time.Time

	Before, During regression.Slot
	Dispersion     float64

	Cause

	// The control plane sets these.
	Signal      string
	Correction  string
	CorrectedAt time.Time
	HasEnded    bool // The correction is no longer enforced.
	HasAlerted  bool // that the correction has not helped, or that the problem has returned
	HasReturned bool // An earlier problem of its kind had a correction.

	AfterCorrection regression.Rate
	Repair          regression.Repair
}

// Cause is what a rise is blamed on. Its zero value means that none was found.
type Cause struct {
	Change      string
	BadVersion  string
	GoodVersion string          // another version that the key gets
	Deployment  string          // another deployment of the model
	Better      regression.Rate // of GoodVersion or Deployment

	IsShared       bool // It justifies an action for everybody.
	IsCorroborated bool // Another organization's responses show the rise too.
}

// Rise returns the rates before the problem and during it.
func (p *Problem) Rise() regression.Rise {
	return regression.Rise{Measure: regression.Measure(p.Measure.Mark), Before: p.Before.Rate, After: p.During.Rate}
}

// NoteCorrection takes the newest enforced correction for the problem's key and model, whose ID may be empty. It
// reports whether that is news.
func (p *Problem) NoteCorrection(id string, appliedAt time.Time) bool {
	switch {
	case id == p.Correction, p.HasEnded && (id == "" || p.Repair == regression.Helped):
		return false
	case id == "":
		p.HasEnded = true
	case p.Repair == regression.Helped:
		return false
	default:
		p.Correction = id
		p.CorrectedAt = appliedAt
		p.HasEnded = false
		p.HasAlerted = false
		p.Repair = ""
		p.AfterCorrection = regression.Rate{}
	}
	return true
}

// Facts is what the table does not know itself.
type Facts struct {
	Until   time.Time      // All gateways have reported the responses before this time.
	Changes []change.Trace // the recent ones, oldest first
	// ListDeployments returns the other deployments of a model.
	ListDeployments func(model string) []string
}

// FindProblems judges the keys that have had events lately, and returns the new problems.
func (t *Table) FindProblems(facts *Facts, now time.Time) (found []*Problem) {
	for _, caller := range slices.SortedFunc(maps.Keys(t.Keys), compareCallers) {
		h := t.Keys[caller]
		if h.JudgeTill.Before(now) {
			continue
		}
		for _, m := range h.listMeasures() {
			all := t.readSeries(h, m, facts.Until)
			for _, model := range all.listDistinct(func(s Source) string { return s.Model }) {
				p := &Problem{Caller: caller, Model: model, Measure: m, FoundAt: now}
				if t.judge(p, all, facts) {
					t.checkShared(p, facts)
					found = append(found, p)
				}
			}
		}
	}
	t.Problems = append(t.Problems, found...)
	t.Problems = t.Problems[max(0, len(t.Problems)-maxProblems):]
	return found
}

func compareCallers(a, b Caller) int {
	return cmp.Or(cmp.Compare(a.Org, b.Org), cmp.Compare(a.Key, b.Key))
}

// judge completes a problem, and reports whether it exists.
func (t *Table) judge(p *Problem, all series, facts *Facts) bool {
	s := all.ofModel(p.Model)
	for _, earlier := range t.Problems { // The rate after a known problem is the key's usual one.
		if earlier.Caller == p.Caller && earlier.Model == p.Model && earlier.Measure == p.Measure {
			s = s.since(timex.Later(earlier.FoundAt, earlier.CorrectedAt.Add(reportPeriod)))
			p.HasReturned = p.HasReturned || earlier.Correction != ""
		}
	}
	changes := listArrivals(facts.Changes, p.Caller, p.Model)
	for i := range slices.Backward(changes) {
		before, after := s.splitAt(changes, i)
		if s.Shows(before.listComplete(), after.listSlots(), regression.EvidenceAfterChange) && !beginsLater(before, after) {
			p.Change = changes[i].ID
			p.setRates(before, after)
			return true
		}
	}
	if !p.findRise(s) {
		return false
	}
	t.findCause(p, all, facts)
	return true
}

// findCause looks for the cause of a rise among the changes, the versions and the deployments.
func (t *Table) findCause(p *Problem, all series, facts *Facts) {
	p.Change = findClosest(listArrivals(facts.Changes, p.Caller, p.Model), p)
	if p.Change == "" && !p.blameVersion(all.ofModel(p.Model)) {
		t.blameDeployment(p, all, facts)
	}
}

func (p *Problem) setRates(before, after series) {
	p.Before, p.Dispersion = regression.Summarize(before.listComplete())
	p.During, _ = regression.Summarize(after.listSlots())
	p.Since = after.points[0].Start
}

// arrival is a change that has reached a key.
type arrival struct {
	*change.Trace
	at time.Time
}

func listArrivals(changes []change.Trace, caller Caller, model string) (arrivals []arrival) {
	for i := range changes {
		at, hasArrived := regression.FindArrival(&changes[i], order.NameSender(caller.Org, caller.Key), model)
		if hasArrived && slices.Contains(changes[i].Models, model) {
			arrivals = append(arrivals, arrival{&changes[i], at})
		}
	}
	slices.SortStableFunc(arrivals, func(a, b arrival) int { return a.at.Compare(b.at) })
	return arrivals
}

// splitAt returns the responses without a change and those with it, between the changes around it. Both are empty if
// the change undoes another.
func (s series) splitAt(changes []arrival, i int) (before, after series) {
	c := changes[i]
	if c.Undoes != "" {
		return before, after
	}
	from, until := c.at.Add(-regression.LongSpan), c.at.Add(regression.LongSpan)
	for _, other := range changes {
		if distance := other.at.Sub(c.at); distance < -regression.ReleaseTime {
			from = timex.Later(from, other.at)
		} else if (distance > regression.ReleaseTime || c.IsUndoneBy(other.Trace)) && other.at.Before(until) {
			until = other.at
		}
	}
	s = s.filter(func(p *point) bool { return !p.Start.Before(from) && p.Start.Before(until) })
	hasVersion := func(p *point) bool { return p.source.Version == c.Version.To }
	if after = s.filter(hasVersion); c.Version.To != "" && after.points != nil {
		return s.filter(func(p *point) bool { return !hasVersion(p) }), after
	}
	return s.filter(func(p *point) bool { return p.Start.Add(2 * reportPeriod).Before(c.at) }), s.since(c.at)
}

// beginsLater reports whether the responses after a change were fine for so long that something else is to blame.
func beginsLater(before, after series) bool {
	first, hasRisen := after.FindStart(after.listSlots(), regression.EvidenceOfCause)
	fine := regression.SumSlots(after.listSlots()[:first])
	usual := regression.SumSlots(before.listComplete())
	isLate := after.points[first].Start.Sub(after.points[0].Start) > regression.ReleaseTime
	return hasRisen && isLate && fine.Events*usual.Trials <= 2*usual.Events*fine.Trials
}

// findRise looks for a rise at any time, in all of a model's responses and in those of each version.
func (p *Problem) findRise(s series) bool {
	candidates := []series{s}
	if versions := s.listDistinct(func(s Source) string { return s.Version }); len(versions) > 1 {
		for _, version := range versions {
			candidates = append(candidates, s.filter(func(p *point) bool { return p.source.Version == version }))
		}
	}
	for _, c := range candidates {
		c = c.filter(func(p *point) bool { return !p.isLost })
		if first, hasRisen := c.FindStart(c.listSlots(), regression.EvidenceAtAnyTime); hasRisen {
			p.setRates(series{points: c.points[:first]}, series{points: c.points[first:]})
			return true
		}
	}
	return false
}

// findClosest returns the change with which a problem began, or "".
func findClosest(changes []arrival, p *Problem) (id string) {
	closest := regression.ReleaseTime + p.FoundAt.Sub(p.Since)/4 // The start of a slow rise is less certain.
	for _, c := range changes {
		if distance := c.at.Sub(p.Since).Abs(); distance <= closest && c.Undoes == "" {
			id = c.ID
			closest = distance
		}
	}
	return id
}

// blameVersion looks among the versions that a key gets for one that is clearly worse than another.
func (p *Problem) blameVersion(s series) bool {
	s = s.since(p.Since)
	versions := slicesx.Filter(s.listDistinct(func(s Source) string { return s.Version }), func(v string) bool { return v != "" })
	read := func(version string) series {
		return s.filter(func(p *point) bool { return p.source.Version == version })
	}
	for _, bad := range versions {
		for _, good := range versions {
			if p.isBetter(read(good), read(bad)) {
				p.BadVersion = bad
				p.GoodVersion = good
				return true
			}
		}
	}
	return false
}

// isBetter reports whether some responses are clearly better than others, and if so notes their rate.
func (p *Problem) isBetter(good, bad series) bool {
	if !(regression.Doubling{}).Shows(good.listComplete(), bad.listSlots(), regression.EvidenceOfCause) {
		return false
	}
	p.Better = regression.SumSlots(good.listComplete())
	return true
}

// blameDeployment looks for another deployment of the model that is clearly better. It prefers the key's own responses.
func (t *Table) blameDeployment(p *Problem, all series, facts *Facts) {
	bad := all.ofModel(p.Model).since(p.Since)
	for _, other := range facts.ListDeployments(p.Model) {
		good := all.ofModel(other).since(p.Since)
		if good.points == nil {
			for _, s := range t.listOthers(p, facts) {
				good.points = append(good.points, s.ofModel(other).since(p.Since).points...)
			}
			slices.SortStableFunc(good.points, func(a, b point) int { return a.Start.Compare(b.Start) })
		}
		if p.isBetter(good, bad) {
			p.Deployment = other
			return
		}
	}
}

// listOthers returns a problem's measure for the other keys that have it.
func (t *Table) listOthers(p *Problem, facts *Facts) map[Caller]series {
	others := map[Caller]series{}
	for caller, h := range t.Keys {
		if _, sends := h.Senders[p.Measure.findSender()]; caller != p.Caller && (sends || p.Measure.Mark.Position() >= 0) {
			others[caller] = t.readSeries(h, p.Measure, facts.Until)
		}
	}
	return others
}

// checkShared finds out whether a problem justifies an action for everybody.
func (t *Table) checkShared(p *Problem, facts *Facts) {
	p.IsShared = p.IsShared || p.Measure.IsOperator || p.Caller.Org == "" || !t.hasOtherOrgs(p)
	if !p.IsShared {
		p.IsCorroborated = t.isCorroborated(p, facts)
		p.IsShared = p.IsCorroborated
	}
}

func (t *Table) isCorroborated(p *Problem, facts *Facts) bool {
	for caller, s := range t.listOthers(p, facts) {
		s = s.ofModel(p.Model)
		before := s.filter(func(q *point) bool { return q.Start.Before(p.Since) })
		if caller.Org != p.Caller.Org && s.Shows(before.listComplete(), s.since(p.Since).listSlots(), regression.EvidenceOfCause) {
			return true
		}
	}
	return false
}

func (t *Table) hasOtherOrgs(p *Problem) bool {
	for caller, h := range t.Keys {
		if caller.Org != p.Caller.Org && slices.ContainsFunc(h.Sources, func(s Source) bool { return s.Model == p.Model }) {
			return true
		}
	}
	return false
}

// Follow updates a problem that has no result yet. Without a correction, it looks for a cause and for further
// organizations. With one, it compares the responses since then that are old enough to have their ratings.
func (t *Table) Follow(p *Problem, facts *Facts) {
	h := t.Keys[p.Caller]
	if h == nil || p.Repair == regression.Helped || p.HasEnded {
		return
	}
	all := t.readSeries(h, p.Measure, facts.Until)
	if p.Correction == "" {
		if p.Change+p.GoodVersion+p.Deployment == "" {
			t.findCause(p, all, facts)
		}
		t.checkShared(p, facts)
		return
	}
	matured := facts.Until.Add(-h.measureDelay(p.Measure.findSender()))
	since := all.filter(func(q *point) bool {
		return q.source.Model == p.Model && q.Start.After(p.CorrectedAt) && !q.findEnd(facts.Until).After(matured)
	}).listComplete()
	during := all.ofModel(p.Model).since(p.Since).filter(func(q *point) bool { return q.Start.Add(2 * reportPeriod).Before(p.CorrectedAt) })
	sum, _ := regression.Summarize(during.listComplete())
	isComparable := p.BadVersion == "" && sum.Trials >= p.During.Trials && 2*sum.Events*p.During.Trials >= p.During.Events*sum.Trials
	if isComparable { // It has the ratings that have come since the problem was found.
		p.During = sum
	}
	p.AfterCorrection = regression.SumSlots(since)
	p.Repair = all.JudgeRepair(p.Before, p.During, since, p.Dispersion)
}
