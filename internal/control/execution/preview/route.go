package preview

import (
	"cmp"
	"fmt"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/audit"
	"andon/internal/control/state"
	"andon/internal/domain/execution/newparams"
)

// Validate makes the slow checks of a correction. It runs before the command, which holds a
// lock.
func (c *Service) Validate(cor *correction.Correction) error {
	if err := checkPatterns(cor, c.Cfg.Now()); err != nil {
		return err
	}
	c.refreshResponses(*cor)
	return c.checkDetector(cor)
}

// Check makes all other checks of a new correction, also for previews, and returns the
// correction with its defaults.
func (c *Service) Check(cor correction.Correction, now time.Time) (correction.Correction, error) {
	if cor.ID != "" || !cor.AppliedAt.IsZero() {
		field := "id"
		if cor.ID == "" {
			field = "applied_at"
		}
		return cor, api.BadField(field, "The control plane sets this field. Remove it from the correction.")
	}
	now = c.StartSpanAt(now)
	cor.StartsAt, cor.ReviewBy, cor.ExpiresAt = core.UTC(cor.StartsAt), core.UTC(cor.ReviewBy), core.UTC(cor.ExpiresAt)
	core.SetReviewDate(&cor, now)
	if err := newparams.Complete(&cor.Params); err != nil {
		return cor, err
	}
	c.sessions.Reach(&cor)
	cor.Covers = nil
	if err := cor.Validate(now); err != nil {
		return cor, err
	}
	if err := audit.CheckSecrets(&cor); err != nil {
		return cor, err
	}
	if _, err := c.registry.NameModels(&cor); err != nil {
		return cor, err
	}
	cor.Params.Observed = cor.Params.Observed || c.PinsKnownSnapshot(&cor)
	if err := cmp.Or(c.completeFailover(&cor), c.avoidCurrentSnapshot(&cor)); err != nil {
		return cor, err
	}
	c.coverNames(&cor, now)
	if err := core.Read(c.Core, func(*state.State) error { return c.registry.CheckReadable(&cor) }); err != nil {
		return cor, err
	}
	if err := cmp.Or(c.CheckLists(&cor), c.checkKeys(&cor)); err != nil {
		return cor, err
	}
	// A correction that does not compile here would not compile at a gateway either, and
	// would block every later order.
	if _, err := correction.Compile([]correction.Correction{cor}); err != nil {
		return cor, err
	}
	return cor, nil
}

// checkKeys returns an error for the id of a key in the wrong case, wherever the correction names it.
func (c *Service) checkKeys(cor *correction.Correction) error {
	check := func(field string, s *correction.Scope) error {
		return cmp.Or(c.fleet.CheckKeys(field+".keys", s.Keys), c.fleet.CheckKeys(field+".when", whenScope(s.When).Keys))
	}
	err := check("scope", &cor.Scope)
	for at, s := range cor.Except.Alternatives() {
		err = cmp.Or(err, check("except"+at, s))
	}
	return err
}

// CheckLists returns an error for names of lists that do not exist, since the correction
// would affect no caller.
func (c *Service) CheckLists(cor *correction.Correction) error {
	return core.Read(c.Core, func(st *state.State) error {
		check := func(field string, names []string) error {
			for i, n := range names {
				if st.Lists[n] != nil {
					continue
				}
				p := api.NewProblem("unknown_list", fmt.Sprintf("There is no list named %q. Load the list before you use it in a correction.", api.Short(n)))
				p.Field = fmt.Sprintf("%s.lists[%d]", field, i)
				for _, l := range st.ListRefs() {
					p.Allowed = append(p.Allowed, l.Name)
				}
				return p.WithNear(n)
			}
			return nil
		}
		if err := check("scope", cor.Scope.Lists); err != nil {
			return err
		}
		for at, s := range cor.Except.Alternatives() {
			if err := check("except"+at, s.Lists); err != nil {
				return err
			}
		}
		return nil
	})
}

// Clients can send time spans, which the control plane converts: clients' clocks may be
// hours off.

// SpanStart returns the time that spans count from.
func (c *Service) SpanStart() time.Time {
	return core.Read(c.Core, func(s *state.State) time.Time {
		return c.StartSpanAt(c.RecordTime(s))
	})
}
