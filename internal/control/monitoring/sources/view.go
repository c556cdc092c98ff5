package sources

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/bypass"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/lib/words"
)

var _ fleet.UsageSources = (*Service)(nil)

func (c *Service) listUsageSources(cl *core.Call) (api.UsageSourceList, error) {
	since, err := cl.Query().Time("since")
	if err != nil {
		return api.UsageSourceList{}, err
	}
	if since.IsZero() {
		since = c.Cfg.Now().Add(-time.Hour)
	}
	sources := c.describeSources(since) // This needs no lock of the core, for which a stop would wait.
	c.View(func(st *state.State) {
		for i := range sources {
			v := &sources[i]
			c.sources[i].addRecorded(st, v, since)
			if v.Case != "" && !st.Book().SeesCase(st.ReaderOf(cl.Op), st.Book().Case(v.Case)) {
				v.Case = ""
			}
		}
	})
	return api.UsageSourceList{Sources: sources}, nil
}

// List implements fleet.UsageSources.
func (c *Service) List(s *state.State, since time.Time) []api.UsageSource {
	sources := c.describeSources(since)
	for i := range sources {
		c.sources[i].addRecorded(s, &sources[i], since)
	}
	return sources
}

func (c *Service) describeSources(since time.Time) []api.UsageSource {
	sources := []api.UsageSource{}
	for _, s := range c.sources {
		s.use(func(m *bypass.Monitor) { sources = append(sources, m.Describe(since)) })
	}
	return sources
}

// addRecorded adds what the ledger knows about a source: its failure, unexplained usage, and its most relevant bypass.
// A bypass whose case is closed is only mentioned, so that the state shows whether the counts match now.
func (s *source) addRecorded(st *state.State, v *api.UsageSource, since time.Time) {
	if failure, isFailing := st.Bypasses.Failing[v.Name]; isFailing {
		v.FailingSince = failure.Since
		v.Error = cmp.Or(v.Error, failure.Error)
	}
	for _, subject := range slices.Sorted(maps.Keys(st.Bypasses.Unexplained)) {
		usage := st.Bypasses.Unexplained[subject]
		if usage.Source == v.Name && v.State == api.SourceMatching {
			v.State = api.SourceUnknown
			v.Why = "during the stop " + usage.Correction + ", " + usage.Detail
		}
	}
	open, closed := findNewestBypasses(st, v.Name, since)
	switch {
	case open.Source != "":
		v.State = api.SourceBypassed
		v.Case = open.Case
		v.Why = "as of " + formatTime(open.Until) + ", " + open.Describe()
		var last time.Time
		s.use(func(m *bypass.Monitor) { last = m.FindLastOutput(open.Models, since) })
		if open.Rule == finding.AfterStop && !last.IsZero() {
			v.Why += ". The latest output of " + words.Few(open.Models, 3) + " was counted at " + formatTime(last)
		}
	case closed.Source != "" && v.State != api.SourceBypassed:
		if v.Why == v.Error { // Clients show the error separately whenever Why is something else.
			v.Why = ""
		}
		v.Why = words.Join("; ", v.Why, "the last bypass was reported at "+formatTime(closed.At)+", and its case is closed")
	}
}

// findNewestBypasses returns a source's newest bypass whose case is open, and the newest whose case is closed. It
// ignores those before a time, unless they still make a stop's verdict failed.
func findNewestBypasses(st *state.State, source string, since time.Time) (open, closed finding.Record) {
	for _, found := range st.Bypasses.Latest {
		isOpen := st.FindClosing(found.Bypass).IsZero()
		isRelevant := found.Until.After(since) || found.Rule == finding.AfterStop && isOpen
		if found.Source != source || !isRelevant {
			continue
		}
		newest := &closed
		if isOpen {
			newest = &open
		}
		if cmp.Or(found.At.Compare(newest.At), cmp.Compare(found.Subject(), newest.Subject())) > 0 {
			*newest = found
		}
	}
	return open, closed
}

// FindSources implements fleet.UsageSources.
func (c *Service) FindSources() map[string][]string {
	byModel := map[string][]string{}
	for _, s := range c.sources {
		s.use(func(m *bypass.Monitor) {
			for _, model := range m.Models() {
				byModel[model] = append(byModel[model], s.Name)
			}
		})
	}
	return byModel
}

// ListConfirmations implements fleet.UsageSources.
func (c *Service) ListConfirmations(st *state.State, r *state.Record) (rows []api.VerifiedPoint) {
	if len(c.sources) == 0 {
		return nil
	}
	models := c.fleet.ListStoppedModels(st, r)
	if len(models) == 0 {
		return nil
	}
	for _, s := range c.sources {
		stop := describeStop(st, r, models, s.Name)
		if stop.IsBypassed {
			continue
		}
		var confirmation bypass.Confirmation
		var isRelevant bool
		s.use(func(m *bypass.Monitor) { confirmation, isRelevant = m.Confirm(stop) })
		if !isRelevant {
			continue
		}
		unexplained := c.listUnexplained(st, s, r.ID)
		if len(unexplained) > 0 && !confirmation.Until.IsZero() { // An earlier control plane has found it.
			confirmation = bypass.Confirmation{Why: unexplained[0].Detail}
		}
		row := describeConfirmation(s.Name, confirmation)
		if earlier, ok := findBypass(st, r.ID, s.Name); ok {
			row.Why = words.Join("; ", row.Why, "it counted a bypass until "+formatTime(earlier.Until)+", whose case is closed")
		}
		rows = append(rows, row)
	}
	return rows
}

func describeConfirmation(source string, c bypass.Confirmation) api.VerifiedPoint {
	row := fleet.NewSourceRow(source, verdict.Unknown)
	row.Why = c.Why
	if !c.Until.IsZero() {
		row.State = verdict.Effective
		row.Until = c.Until.UTC().Round(0)
		row.Affected = "no output from " + c.From.UTC().Format(time.DateTime) + " until " + formatTime(c.Until)
	}
	return row
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
