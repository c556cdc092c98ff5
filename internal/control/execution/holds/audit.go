package holds

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/order"
)

// The steps of a paused session are a copy of its transcript, so the ledger says who has read them.

// auditInterval is how long one entry covers an operator's reads of the same steps. The console reloads them every few
// seconds.
const auditInterval = time.Hour

// stepsRead is an operator's read of a paused session.
type stepsRead struct {
	operator string
	hold     string
	hasMatch bool // the steps that matched can replace those of a later request
}

// auditedReads remembers the reads that are in the ledger. Losing it only causes further entries. It is safe for
// concurrent use.
type auditedReads struct {
	mu sync.Mutex
	at map[stepsRead]time.Time
}

func (a *auditedReads) covers(read stepsRead, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	at, isAudited := a.at[read]
	return isAudited && now.Sub(at).Abs() < auditInterval
}

// add also forgets the reads that cover nothing any more.
func (a *auditedReads) add(reads []stepsRead, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.at == nil {
		a.at = map[stepsRead]time.Time{}
	}
	maps.DeleteFunc(a.at, func(_ stepsRead, at time.Time) bool { return now.Sub(at).Abs() >= auditInterval })
	for _, read := range reads {
		a.at[read] = now
	}
}

// parseWantedSteps reads the parameter steps of ops.ListHolds. No hold or filter has the ID ops.NoSteps.
func parseWantedSteps(value string) func(*order.Hold) bool {
	ids := strings.Split(value, ",")
	return func(h *order.Hold) bool {
		return value == "" || slices.Contains(ids, h.ID) || slices.Contains(ids, h.Correction)
	}
}

// auditReads writes to the ledger that the caller reads the steps in these holds. Return none of them unless it
// returns nil.
func (c *Service) auditReads(cl *core.Call, holds []order.Hold) error {
	now := c.Cfg.Now()
	var reads []stepsRead
	var unaudited []order.Hold
	for _, h := range holds {
		read := stepsRead{operator: cl.Op.ID, hold: h.ID, hasMatch: h.Score != nil}
		hasText := len(h.Steps) > 0 || h.Reason != ""
		if hasText && !c.audited.covers(read, now) {
			reads = append(reads, read)
			unaudited = append(unaudited, h)
		}
	}
	if len(reads) == 0 {
		return nil
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) (drafts []core.Draft, _ error) {
		for _, h := range unaudited {
			use := disclosure.TranscriptsUsed{
				Kind:     disclosure.UseRead,
				Of:       "the steps of paused session " + h.Session,
				Incident: s.Book().IncidentOf(h.Correction),
				Reason:   "to decide on hold " + h.ID,
			}
			drafts = append(drafts, core.Draft{Kind: disclosure.TypeTranscriptsUsed, Body: use})
		}
		return drafts, nil
	})
	if err != nil {
		return err
	}
	c.audited.add(reads, now)
	return nil
}
