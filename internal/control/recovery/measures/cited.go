package measures

import (
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
)

// MeasureReal returns the figures without exercises, and by the name of each distribution the ledger entries that it
// is computed from.
func (c *Service) MeasureReal(op *state.Operator, since time.Time) (api.MetricSet, map[string][]uint64) {
	reader := core.Read(c.Core, func(s *state.State) incident.Reader {
		return s.ReaderOf(op)
	})
	now, cited := c.EarliestNow(), citations{}
	facts := c.readFacts(reader, since, now, cited)
	return c.compute(facts, since, now).Real, cited
}

type citations map[string][]uint64

func (c citations) add(name string, entries ...uint64) { c[name] = append(c[name], entries...) }

func (c citations) addRestriction(r citedRestriction) {
	c.add("effect", r.applied)
	c.add("verify", r.applied)
	if r.Verified != nil {
		c.add("verify", r.Verified.Entry)
	}
	if r.Effect != nil {
		c.add("effect", r.Effect.Entry)
	}
}

func (c citations) addIncident(in citedIncident) {
	c.add("detect", in.detected...)
	for i, r := range in.restrictions {
		c.add("restore", r.applied, r.lastChanged)
		if i == 0 {
			c.add("decide", in.detected...)
			c.add("decide", r.applied)
			c.add("exposure", r.applied)
		}
	}
	if in.Exposure != nil {
		c.add("exposure", in.Exposure.Entry)
	}
}

// citedCase has the facts of a case, with the entries behind them. Case is nil if the case does not count.
type citedCase struct {
	*measure.Case
	entries []uint64
}

// citedIncident is citedCase for an incident.
type citedIncident struct {
	*measure.Incident
	detected     []uint64
	restrictions []citedRestriction
}

// citedRestriction is citedCase for a correction.
type citedRestriction struct {
	*measure.Restriction
	applied, lastChanged uint64
}

func citeRestriction(s *state.State, r *measure.Restriction) citedRestriction {
	history := s.Correction(r.ID).History
	return citedRestriction{r, history[0].Entry, history[len(history)-1].Entry}
}

func citeIncident(s *state.State, in *measure.Incident) citedIncident {
	cited := citedIncident{Incident: in}
	for _, member := range s.Book().Family(in.ID) {
		for _, held := range member.Times {
			switch held.Name {
			case "aware_at": // Its first value is set by the entry that opens the incident.
				cited.detected = append(cited.detected, held.History[0].Entry)
			case "started_at", "first_signal_at", "detected_at":
				cited.detected = append(cited.detected, held.Last().Entry)
			}
		}
		for _, id := range member.Cases {
			cited.detected = append(cited.detected, s.Book().Case(id).Entries...)
		}
	}
	for _, r := range in.Restrictions {
		cited.restrictions = append(cited.restrictions, citeRestriction(s, r))
	}
	return cited
}
