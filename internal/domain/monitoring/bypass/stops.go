package bypass

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// Stop is a correction that refuses all requests to some models.
type Stop struct {
	ID     string
	Models []string  // the configured models that it stops, at any upstream
	Since  time.Time // It has done so at least since this time.

	IsBypassed bool      // The case about an earlier bypass at this source is open.
	ClosedAt   time.Time // when that case was closed; earlier tokens belong to it
}

// watch is what a source has shown about a stop.
type watch struct {
	Stop
	isActive bool
	lastSeen time.Time // when the stop was last known to be active

	confirmed map[string]span // by the label of a group: the latest run of periods without output
	why       string          // why the latest period has not confirmed the stop

	// While one of these is set, the source confirms nothing.
	blindness   string   // why the source cannot count one of the models
	unexplained []caveat // usage within the Lookback that may or may not be a bypass

	caveats caveats
}

// countFrom returns the time from which output counts against the stop.
func (w *watch) countFrom() time.Time { return timex.Later(w.Since, w.ClosedAt) }

// ObserveStops takes all active stops of whole models.
func (m *Monitor) ObserveStops(stops []Stop, now time.Time) {
	for _, w := range m.watches {
		w.isActive = false
	}
	for _, stop := range stops {
		w := m.watches[stop.ID]
		// A stop that was interrupted, or whose case was closed, has to be confirmed again.
		if w == nil || !w.lastSeen.Equal(m.stopsSeen) || !stop.ClosedAt.Equal(w.ClosedAt) {
			w = &watch{Stop: stop, confirmed: map[string]span{}, caveats: caveats{}}
			m.watches[stop.ID] = w
		}
		stop.Since = w.Since // An extension or a confirmation changes the correction, but not what it stops.
		w.Stop = stop
		w.isActive = true
		w.lastSeen = now
	}
	m.stopsSeen = now
}

// WantsPoll reports whether a model server should be polled before its interval is over. Counting starts with the first
// poll after a stop's last request, and whatever happens until that poll goes unnoticed.
func (m *Monitor) WantsPoll(now time.Time) bool {
	if m.settings.IsProvider() || m.failure != "" {
		return false
	}
	for _, w := range m.watches {
		if !w.isActive || len(m.mapping.listGroups(w.Models)) == 0 {
			continue
		}
		quiet, ok := m.gateways.findQuiet(append(slices.Clone(w.Models), unconfigured))
		start := timex.Later(w.countFrom(), quiet.Add(m.findGrace()))
		if ok && m.polledAt.Before(start) && !start.After(now) {
			return true
		}
	}
	return false
}

// judgeStops applies the rule after_stop. Stops of the same models share a bypass.
func (m *Monitor) judgeStops(now time.Time) (found []finding.Bypass) {
	for _, id := range slices.Sorted(maps.Keys(m.watches)) {
		w := m.watches[id]
		if w.IsBypassed {
			continue
		}
		for _, b := range m.judgeStop(w, now) {
			i := slices.IndexFunc(found, func(other finding.Bypass) bool { return other.Subject() == b.Subject() })
			if i < 0 {
				found = append(found, b)
			} else {
				found[i].Corrections = append(found[i].Corrections, id)
			}
		}
	}
	// The last periods of a stop settle after its end.
	patience := m.settings.Delay + 2*m.settings.Interval + time.Minute
	maps.DeleteFunc(m.watches, func(_ string, w *watch) bool { return !w.isActive && now.Sub(w.lastSeen) > patience })
	return found
}

func (m *Monitor) judgeStop(w *watch, now time.Time) (found []finding.Bypass) {
	w.why = ""
	w.blindness = ""
	w.unexplained = nil
	for _, g := range m.mapping.listGroups(w.Models) {
		stopped, running := m.findStopped(g)
		if len(running) > 0 {
			w.why = "the source counts " + g.label() + " together, and " + words.Few(running, 3) + " is not stopped"
			if len(running) > 1 {
				w.why = "the source counts " + g.label() + " together, and not all of them are stopped"
			}
			continue
		}
		stopped.from = timex.Later(stopped.from, w.countFrom())
		stopped.to = timex.Earlier(stopped.to, w.lastSeen)
		j := newStopJudge(m, g, w)
		j.judge(stopped, now)
		if why := m.findBlindness(g); why != "" {
			w.blindness = why
			j.confirmed = span{}
		}
		w.confirmed[g.label()] = j.confirmed
		w.why = cmp.Or(w.why, j.why)
		w.unexplained = append(w.unexplained, j.caveats.listUnexplained()...)
		w.caveats.update(j.caveats)
		if j.hasBypass() {
			j.bypass.Models = g.models
			j.bypass.Corrections = []string{w.ID}
			found = append(found, j.bypass)
		}
	}
	return found
}

// findStopped returns the time in which all models of a group have been stopped, and those that no stop covers.
func (m *Monitor) findStopped(g *group) (stopped span, running []string) {
	for _, model := range g.models {
		var best *watch
		for _, w := range m.watches {
			if !slices.Contains(w.Models, model) {
				continue
			}
			if best == nil || cmp.Or(w.lastSeen.Compare(best.lastSeen), best.Since.Compare(w.Since)) > 0 {
				best = w
			}
		}
		if best == nil {
			running = append(running, model)
			continue
		}
		stopped.from = timex.Later(stopped.from, best.Since)
		stopped.to = timex.EarlierNonZero(stopped.to, best.lastSeen)
	}
	return stopped, running
}

// Confirmation is what a source says about a stop that it has not shown to be bypassed.
type Confirmation struct {
	From, Until time.Time // the latest time without output; zero: the source has not confirmed the stop
	Why         string    // why it has not, or what it has not confirmed before and after that time
}

// Confirm returns what the source says about a stop. ok is false if its upstream serves none of the stop's models.
func (m *Monitor) Confirm(stop Stop) (c Confirmation, ok bool) {
	if len(m.gateways.names) == 0 {
		return Confirmation{Why: cmp.Or(m.gateways.lastGap().why, "no gateway has reported yet")}, true
	}
	if !slicesx.Overlap(m.Models(), stop.Models) {
		return Confirmation{}, false
	}
	w := m.watches[stop.ID]
	if w == nil || !w.isActive || !w.ClosedAt.Equal(stop.ClosedAt) {
		w = new(watch)
	}
	c.Why = words.Join("; ", cmp.Or(m.findTrouble(), w.blindness, w.why), w.caveats.describe())
	if len(w.unexplained) > 0 {
		return Confirmation{Why: words.Join("; ", m.findTrouble(), describeCaveats(w.unexplained))}, true
	}
	for _, g := range m.mapping.listGroups(stop.Models) {
		run := w.confirmed[g.label()]
		if run.to.IsZero() {
			c.Until = time.Time{}
			break
		}
		c.From = timex.Later(c.From, run.from)
		c.Until = timex.EarlierNonZero(c.Until, run.to)
	}
	if !c.Until.After(c.From) {
		return Confirmation{Why: cmp.Or(c.Why, "the source has not reported on the time after the stop yet")}, true
	}
	return c, true
}

// FindUnexplained describes the usage of one origin that no gateway has explained during an active stop, and returns when
// it last occurred. The text is empty if the Lookback has none. It does not change while the stop is bypassed.
func (m *Monitor) FindUnexplained(stopID string, origin finding.Origin) (text string, lastAt time.Time) {
	w := m.watches[stopID]
	if w == nil || !w.isActive {
		return "", time.Time{}
	}
	found := slicesx.Filter(w.unexplained, func(c caveat) bool { return c.origin == origin })
	for _, c := range found {
		lastAt = timex.Later(lastAt, c.to)
	}
	return describeCaveats(found), lastAt.UTC().Round(0)
}

// findTrouble returns why the present cannot be compared, or "" if it can.
func (m *Monitor) findTrouble() string {
	if m.failure == "" && m.gateways.hasGapAt(m.gateways.observed) {
		return m.gateways.lastGap().why
	}
	return m.failure
}
