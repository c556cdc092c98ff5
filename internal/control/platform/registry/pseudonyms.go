package registry

import (
	"cmp"
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

// PseudonymKey returns the id of the gateway's key; "" if it does not report one. Such a gateway
// gets substitutes.
func (p *Point) PseudonymKey() string {
	if p.Knows == nil {
		return ""
	}
	return p.Knows.Pseudonyms
}

// PseudonymKey returns the id of the key with which live gateways make pseudonyms; "" if none has
// reported one. If they differ, it is the control plane's own, or else the most common one. The
// caller must not hold mu.
func (c *Service) PseudonymKey() string {
	return core.Read(c.Core, func(*state.State) string {
		return c.PseudonymKeyLocked()
	})
}

// noteKey records a gateway's pseudonym key. While all are the same, PseudonymKeyLocked need not count them for
// every acknowledgement. The caller holds mu.
func (c *Service) noteKey(id string) {
	c.firstKey = cmp.Or(c.firstKey, id)
	c.mixedKeys = c.mixedKeys || id != "" && id != c.firstKey
}

// PseudonymKeyLocked is PseudonymKey for callers that hold mu.
func (c *Service) PseudonymKeyLocked() (common string) {
	now, count := c.Cfg.Now(), map[string]int{}
	for _, p := range c.ordered {
		id := p.PseudonymKey()
		if id == "" || !now.Before(p.Lease) {
			continue
		}
		if own := c.Cfg.Pseudonyms; !c.mixedKeys || own != nil && own.ID() == id {
			return id
		}
		if count[id]++; count[id] > count[common] {
			common = id
		}
	}
	return common
}

// Pseudonyms returns what turns a name into the pseudonym that gateways use for it; nil if the
// control plane does not have their key. The caller holds mu.
func (c *Service) Pseudonyms() core.Pseudonyms {
	if own := c.Cfg.Pseudonyms; own != nil && cmp.Or(c.PseudonymKeyLocked(), own.ID()) == own.ID() {
		return own
	}
	return nil
}

// ListWithOtherKey names the connected gateways whose pseudonyms differ from the control plane's. The caller holds mu.
func (c *Service) ListWithOtherKey() (names []string) {
	own := c.Cfg.Pseudonyms
	if own == nil || !c.mixedKeys && cmp.Or(c.firstKey, own.ID()) == own.ID() {
		return nil
	}
	for _, p := range c.Live() {
		if key := p.PseudonymKey(); key != "" && key != own.ID() {
			names = append(names, p.Gateway)
		}
	}
	return names
}

// Pseudonymizer returns what keeps user IDs out of the ledger, or nil if that is turned off.
func (c *Service) Pseudonymizer() *core.Pseudonymizer {
	if !c.Cfg.PseudonymizeUsers {
		return nil
	}
	isShared := func() bool {
		return core.Read(c.Core, func(*state.State) bool { return len(c.ListWithOtherKey()) == 0 })
	}
	return &core.Pseudonymizer{Own: c.Cfg.Pseudonyms, IsShared: isShared, ListScoped: c.listScopedUsers}
}

// listScopedUsers returns the users of the corrections with these IDs. The ID of an approval request, a review or a
// restoration stands for its corrections.
func (c *Service) listScopedUsers(ids []string) (users []string) {
	collect := func(user string, _ bool) string {
		users = append(users, user)
		return user
	}
	c.View(func(s *state.State) {
		for _, id := range addSubjects(s, ids) {
			record := s.Correction(id)
			if record == nil {
				continue
			}
			users = append(users, effect.ListNamedUsers(&record.Correction)...)
			_, _ = record.Scope.ReplaceUsers(false, false, collect) // This finds the users in expressions.
		}
	})
	return users
}

// addSubjects returns the IDs, and those of the records that they are about.
func addSubjects(s *state.State, ids []string) []string {
	all := slices.Clone(ids)
	for _, id := range ids {
		if request := s.Approval(id); request != nil {
			all = append(all, request.SubjectIDs()...)
		}
		if review := s.Authority.Reviews[id]; review != nil {
			all = append(all, review.Subject)
		}
		if restoration := s.Restorations.Get(id); restoration != nil {
			all = append(all, restoration.Corrections...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}
