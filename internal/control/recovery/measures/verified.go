package measures

import (
	"context"
	"sort"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/timex"
)

// A correction is assessed again after a twentieth of its age, within these bounds. Unless very many are waiting, the
// time to verify is therefore too long by at most 5% and one tick, and a correction that stays doubtful costs little.
const (
	verifyTick     = 100 * time.Millisecond
	verifySlowest  = time.Minute
	verifyFraction = 20

	maxAssessedPerTick = 100
)

// unverified has the corrections that have not had the verdict verified yet.
type unverified struct {
	next int                  // the position of the first correction that has not been read
	due  map[string]time.Time // by correction: when to assess it again
}

// measureVerifications records when each new correction first has the verdict verified. It leaves out corrections from
// before the control plane started, because nobody watched them in the meantime.
func (c *Service) measureVerifications(ctx context.Context) {
	waiting := &unverified{due: map[string]time.Time{}}
	c.View(func(s *state.State) {
		waiting.next = sort.Search(s.CountCorrections(), func(i int) bool { return !s.CorrectionAt(i).Created().Before(c.Started) })
	})
	core.Every(ctx, verifyTick, func(ctx context.Context) {
		c.addNewCorrections(waiting)
		err := c.recordVerified(ctx, c.findVerified(waiting))
		if err != nil && ctx.Err() == nil {
			c.Log.Warn("cannot record in the audit log that a correction was verified; retrying", "error", err)
		}
	})
}

func (c *Service) addNewCorrections(waiting *unverified) {
	end := core.Read(c.Core, (*state.State).CountCorrections)
	c.visit(waiting.next, end, func(s *state.State, i int) { waiting.due[s.CorrectionAt(i).ID] = time.Time{} })
	waiting.next = end
}

// findVerified assesses the corrections that are due. It forgets those that have ended or are recorded as verified.
func (c *Service) findVerified(waiting *unverified) (verified []string) {
	assessed := 0
	now := time.Now()
	for id, due := range waiting.due {
		if due.After(now) {
			continue
		}
		assessed++
		if assessed > maxAssessedPerTick {
			break
		}
		c.View(func(s *state.State) {
			r := s.Correction(id)
			if r.Status(c.EarliestNow()).Ended() || s.Measures.Verification(id) != nil {
				delete(waiting.due, id)
				return
			}
			age := c.Cfg.Now().Sub(timex.Later(r.Created(), r.StartsAt))
			waiting.due[id] = now.Add(min(age.Abs()/verifyFraction, verifySlowest))
			if c.fleet.Assess(s, r).IsVerified() {
				verified = append(verified, id)
			}
		})
	}
	return verified
}

func (c *Service) recordVerified(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) (drafts []core.Draft, _ error) {
		for _, id := range ids {
			if s.Measures.Verification(id) == nil {
				drafts = append(drafts, core.Draft{Kind: measure.TypeVerified, Body: measure.Verification{Correction: id}})
			}
		}
		return drafts, nil
	})
	return err
}
