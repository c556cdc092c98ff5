package changes

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/order"
)

const (
	followEvery = 3 * time.Second
	followFor   = 24 * time.Hour // and for as long as the change is rolled back
)

// HasGoneBack reports whether the gateways, when last asked, saw only the earlier prompt or version again. It takes no lock.
func (c *Service) HasGoneBack(id string) bool {
	_, found := c.goneBack.Load(id)
	return found
}

func (c *Service) setGoneBack(id string, hasGoneBack bool) {
	if hasGoneBack {
		c.goneBack.Store(id, true)
	} else {
		c.goneBack.Delete(id)
	}
}

// followChanges keeps the API keys of recent prompt changes up to date, and notices when a change has gone back.
func (c *Service) followChanges(ctx context.Context) {
	const versionRounds = 10 // Checking a version makes the gateways read their records, so it is done less often.
	round := 0
	core.Every(ctx, followEvery, func(ctx context.Context) {
		round++
		traces := core.Read(c.Core, func(s *state.State) []change.Trace { return c.listFollowed(s, c.mapRollbacks(s, nil)) })
		traces = slices.DeleteFunc(traces, func(t change.Trace) bool { return t.Version.To != "" && round%versionRounds != 0 })
		err := c.refresh(ctx, traces)
		if err != nil && ctx.Err() == nil && c.Complaints.First("changed prompts") {
			c.Log.Warn("cannot look for further API keys with a changed prompt, and will try again", "error", err)
		}
	})
}

// listFollowed returns the changes that are rolled back, and then the newest others.
func (c *Service) listFollowed(s *state.State, rollbacks map[string][]*state.Record) []change.Trace {
	var rolledBack, recent []change.Trace
	now := c.Cfg.Now()
	for _, t := range slices.Backward(s.Changes.Traces) {
		if len(rollbacks[t.ID]) > 0 {
			rolledBack = append(rolledBack, t)
		} else if len(recent) < order.MaxPromptEdits && t.Until.IsZero() && now.Sub(t.At) < followFor {
			recent = append(recent, t)
		}
	}
	all := append(rolledBack, recent...)
	return all[:min(len(all), order.MaxPromptEdits)]
}

// refresh asks the gateways about some changes, and records the API keys and models that these lack.
func (c *Service) refresh(ctx context.Context, traces []change.Trace) error {
	var ask order.PromptsAsk
	var ids []string
	var uses []change.Uses
	for _, t := range traces {
		if t.Version.To != "" {
			c.setGoneBack(t.ID, c.traffic.ServesEarlierVersion(ctx, t))
		} else if !t.Edit.IsEmpty() {
			ask.Edits = append(ask.Edits, t.Edit)
			ids = append(ids, t.ID)
			uses = append(uses, change.Uses{})
		}
	}
	if len(ids) == 0 {
		return nil
	}
	isComplete := true
	missing, err := c.fleet.AskAboutPrompts(ctx, &ask, func(_ string, answer *order.Prompts) {
		isComplete = isComplete && len(answer.Uses) < order.MaxPromptUses
		for _, use := range answer.Uses {
			if use.Edit >= 0 && use.Edit < len(uses) {
				uses[use.Edit].Add(use)
			}
		}
	})
	if err != nil {
		return err
	}
	var additions []change.Record
	c.View(func(s *state.State) {
		for i, id := range ids {
			t := s.Changes.Find(id)
			if t == nil {
				continue
			}
			var found []change.Record
			if t.Until.IsZero() {
				found = uses[i].ListAdditions(t)
			}
			c.setGoneBack(id, isComplete && len(missing)+len(found) == 0 && uses[i].HasGoneBack(t, s.Changes.IsUndone(id), c.Cfg.Now()))
			additions = append(additions, found...)
		}
	})
	if len(additions) == 0 {
		return nil
	}
	_, err = c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		return draftNew(s, additions, now), nil
	})
	return err
}
