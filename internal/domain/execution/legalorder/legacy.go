package legalorder

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
)

// Releases up to f3384aa4 have the history of a correction only as text, in Measure.Changes. This file reads that
// text from their proofs. It also writes it, because the recipient of a new proof may verify it with one of those
// releases. The format must not change.

func formatLegacyChange(h api.Change) string {
	text := fmt.Sprintf("%s at %s, entry %d", h.Action, h.At.UTC().Format(time.RFC3339), h.Entry)
	if h.Did != "" {
		text += " (" + h.Did + ")"
	}
	return text
}

func parseLegacyChange(text string) (c Change, err error) {
	text, _, _ = strings.Cut(text, " (")
	kind, rest, _ := strings.Cut(text, " at ")
	when, entry, _ := strings.Cut(rest, ", entry ")
	if c.At, err = time.Parse(time.RFC3339, when); err != nil {
		return c, err
	}
	c.Kind = kind
	c.Entry, err = strconv.ParseUint(entry, 10, 64)
	return c, err
}

// upgradeLegacyMeasures adds the status, the history and the periods to measures that an earlier release wrote.
func (s *Statement) upgradeLegacyMeasures() {
	for i := range s.Measures {
		m := &s.Measures[i]
		if m.Status.Phase != "" {
			continue
		}
		m.Status = api.NewCorrectionStatus(&correction.Correction{ExpiresAt: m.Until}, m.State, m.Until)
		for _, text := range m.Changes {
			if c, err := parseLegacyChange(text); err == nil {
				m.History = append(m.History, c)
			}
		}
		m.Periods = m.legacyPeriods()
	}
}

// legacyPeriods returns when a correction was in force: more than once if an earlier state was restored
// after it had ended.
func (m *Measure) legacyPeriods() (out []effect.Period) {
	from, ended := m.From, time.Time{}
	for _, c := range m.History {
		switch {
		case c.Kind == "lifted", c.Kind == "expired":
			ended = c.At
		case c.Kind == "restored" && !ended.IsZero() && c.At.After(from):
			out, from = append(out, effect.Period{From: from, Until: ended}), c.At
		}
	}
	return append(out, effect.Period{From: from, Until: m.Until})
}
