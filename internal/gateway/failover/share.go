package failover

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/counts"
	"andon/order"
)

// digest names a target to the control plane, without its URL, which can contain a credential.
func (t Target) digest() string {
	sum := sha256.Sum256([]byte(t.Model + "\x00" + t.BaseURL + "\x00" + t.UpstreamModel))
	return hex.EncodeToString(sum[:16])
}

// Share returns what gateways that start later should know about the models. Unless always is set, it returns
// nothing if nothing has changed since the last call.
func (s *Set) Share(now time.Time, always bool) (models []counts.Model) {
	if !s.unshared.Swap(false) && !always {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for target, t := range s.trackers {
		if !slices.Contains(t.causes, order.CauseWithdrawn) || !t.HasAnswered(now) || len(models) == counts.MaxModels {
			continue
		}
		m := counts.Model{Target: target.digest(), Name: target.Model, Answered: t.answered.Load()}
		switch st := t.state.Load(); {
		case st == nil || st.Cause != order.CauseWithdrawn || st.Disputed:
		case st.Healthy.IsZero():
			m.Withdrawn, m.Since, m.Retry = now.Unix(), st.Since.Unix(), s.retries[target.Model]
		default:
			m.Answered = now.Unix() // Its trials succeed.
		}
		models = append(models, m)
	}
	return models
}

// NeedsAnswers reports whether a withdrawal of some model would go unnoticed here, because the model is not known to
// have answered any gateway.
func (s *Set) NeedsAnswers(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.trackers {
		if slices.Contains(t.causes, order.CauseWithdrawn) && !t.HasAnswered(now) {
			return true
		}
	}
	return false
}

// Adopt takes what other gateways know about the models. A model that has answered one of them can count as withdrawn
// here. If starting is set, the gateway also begins the failovers of the models that they take for withdrawn.
// It cannot know whose requests have failed there, so the first response here confirms such a failover or ends it.
func (s *Set) Adopt(models []counts.Model, now time.Time, starting bool) {
	known := map[string]counts.Model{}
	for _, m := range models {
		known[m.Target] = m
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for target, t := range s.trackers {
		m, found := known[target.digest()]
		if !found || !slices.Contains(t.causes, order.CauseWithdrawn) {
			continue
		}
		answered := t.answered.Load()
		withdrawn := starting && m.IsWithdrawn() && m.Withdrawn >= answered
		if withdrawn && t.replace(nil, &state{Cause: order.CauseWithdrawn, Since: time.Unix(m.Since, 0), NextTrial: now.Add(firstPause), Scope: nobody}) {
			retries := map[string]uint64{}
			maps.Copy(retries, s.retries)
			retries[target.Model] = m.Retry // so that the first lease does not look like a new retry
			s.retries = retries
		}
		if shared := min(m.Answered, now.Unix()); shared > answered {
			t.answered.CompareAndSwap(answered, shared)
		}
	}
}
