package reconcile

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/order"
)

// The file of revocations is often on the control plane's disk, and is then lost together with the ledger. So each
// revocation is also put into the set of erasures. Gateways store that set without interpreting it, and return what
// a restored control plane lacks.

// isShared reports whether gateways get the revocation. Notes describe one file, and a repetition adds nothing.
func (r *revocation) isShared() bool { return state.IsRevocation(r.Type) && !r.Again }

// replacesToken reports whether the revocation gives an operator a new token.
func (r *revocation) replacesToken() bool {
	return r.Type == entry.TypeToken || r.Type == entry.TypeEnrolled || r.Type == entry.TypeReadmitted
}

// shareRevocations adds revocations to the set that gateways store.
func (c *Service) shareRevocations(list ...revocation) {
	var records []order.Erasure
	for _, r := range list {
		if r.isShared() {
			records = append(records, order.Erasure{Type: r.Type, Body: core.Body(r)})
		}
	}
	if err := c.keepErasures(records...); err != nil {
		c.Log.Warn("cannot add revoked access to the file that is shared with gateways for backup restores; will retry at the next start", "file", c.Cfg.Erasures, "error", err)
	}
}

// takeRevocations stores those revocations among the records that are not known yet, and repeats them if the ledger
// lacks them. The records come from a gateway or from the file of erasures, and their signatures were verified.
func (c *Service) takeRevocations(ctx context.Context, records []order.Erasure) {
	// A repetition is younger than a revocation that another gateway reports late, and must not supersede it.
	known := slices.DeleteFunc(c.storedRevocations(), func(r revocation) bool { return !r.isShared() })
	isKnown := map[[2]int64]bool{}
	for _, r := range known {
		isKnown[r.entry()] = true
	}
	var fresh []revocation
	for _, e := range records {
		if r, err := api.Read[revocation](e.Body); err == nil && r.isShared() && !isKnown[r.entry()] {
			fresh = append(fresh, r)
		}
	}
	if len(fresh) == 0 {
		return
	}
	c.keepRevocations(fresh...)
	all := slices.Concat(known, fresh)
	slices.SortFunc(all, compareRevocations)
	c.repeatRevocations(ctx, slices.DeleteFunc(c.lackedRevocations(ctx, all), func(r revocation) bool {
		hasNewerToken := func(k revocation) bool {
			return k.replacesToken() && k.ID == r.ID && k.Created.Equal(r.Created) && k.At.After(r.At)
		}
		return isKnown[r.entry()] || r.replacesToken() && slices.ContainsFunc(known, hasNewerToken)
	}))
}

// repeatRevocations writes revocations to the ledger again, as far as they take access away.
func (c *Service) repeatRevocations(ctx context.Context, list []revocation) {
	ctx = context.WithValue(ctx, skipHearingKey{}, true) // they go before commands that wait for gateways
	for _, r := range list {
		if r.Type == entry.TypePasskey && !c.Cfg.RequirePasskey {
			continue // The password has worked all along.
		}
		entries, err := c.Execute(ctx, core.System, r.repeat)
		if err != nil {
			restoredAt := core.Read(c.Core, func(s *state.State) time.Time {
				return s.Restored.Reserved
			})
			c.keepRevocations(revocation{Type: noteFailed, At: restoredAt, Seq: 1, ID: r.ID})
			c.Alarm("access that was revoked after the backup works again since the restore; revoke it manually", "id", r.ID, "entry", r.Type, "error", err)
			continue
		}
		if len(entries) == 0 {
			continue
		}
		c.noteLoss(ctx, "a revocation of access is missing from this audit log", r.At)
		if r.Type == entry.TypeCredRevoked {
			c.Update(func(*state.State) {
				c.registry.NoLeaseAfter(r.Gateway, r.At)
			})
			if j := c.Cfg.Joining; j != nil && j.Disconnect != nil && c.Listening.Load() != 0 {
				j.Disconnect(r.Gateway)
			}
		}
		c.Log.Warn("revoked access again that a restored backup had brought back", "id", r.ID, "entry", entries[0].Type)
	}
}
