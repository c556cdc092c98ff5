package follow

import (
	"context"
	"errors"
	"time"

	"andon/internal/lib/slicesx"
	"andon/order"
)

// The control plane's signing key may be replaced while this gateway is down. If a message is
// signed by an unknown key, the gateway requests the successions that lead from its trusted
// keys to that one. Each is signed by the key before it: so the server that answers can withhold
// successions, but not forge them.

// earliest returns the earliest time that it can be now.
func (a *Agent) earliest() time.Time {
	now, _ := a.Clock.Span()
	return time.Unix(0, now.Early)
}

// followKeys changes the trusted keys according to a list of successions, and reports whether
// they have changed. It runs on the agent's goroutine.
func (a *Agent) followKeys(data []byte) bool {
	followed, err := a.follower.Follow(data)
	switch {
	case errors.Is(err, order.ErrForked):
		a.log.Error("a signing key of the control plane was rotated to two different keys, so it may have been stolen; only the first replacement stays trusted", "error", err)
	case err != nil:
		a.log.Warn("ignored invalid rotations of the control plane's signing key", "error", err)
	}
	if !followed {
		return false
	}
	a.log.Warn("the control plane's signing key was replaced; the old one is no longer trusted", "trusts", a.trusts())
	a.store()
	a.ask(a.resync) // so that the state on disk is signed by the new key
	a.ask(a.beat)   // so that the control plane sees that the gateway trusts the new key
	return true
}

// trusts returns the ids of the control plane's keys that are trusted now.
func (a *Agent) trusts() []string {
	return slicesx.Map(a.follower.Trust().Control, order.PublicKey.ID)
}

// fetchKeys requests the successions, and reports whether the trusted keys have changed.
func (a *Agent) fetchKeys(ctx context.Context, b Bus, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, max(within, time.Second))
	defer cancel()
	data, err := b.Request(ctx, order.SubjectSuccessions, nil)
	followed := false
	if err == nil {
		err = a.Do(ctx, func() { followed = a.followKeys(data) })
	}
	if followed || ctx.Err() != nil {
		return followed
	}
	a.Do(ctx, func() {
		if a.trouble != untrusted {
			a.trouble = untrusted
			a.log.Error(untrusted, "trusts", a.trusts(), "error", err)
			a.refuse(errors.New(untrusted))
		}
	})
	return false
}

// untrusted is the trouble of a gateway that finds no succession to an unknown key. A lease
// signed by a trusted key ends it: then the messages were forged.
const untrusted = "the gateway does not trust the control plane's signing key, and no key rotation links it to a trusted key. " +
	"If the control plane was restored from a backup, repeat any later signing key rotation with the same key (docs/operations/backups.md). " +
	"If the key was replaced manually or an earlier key was revoked, add the current key to gateway.trust"

// behind reports that leases are signed by a key that has expired by this machine's clock.
// Orders signed by it are refused as well. So the lease runs out and models follow their
// on_stale settings, and the corrections in force stay.
func (a *Agent) behind(err error) {
	if a.trouble != ahead {
		a.trouble = ahead
		a.log.Error("ALARM: "+ahead, "error", err)
		a.refuse(errors.New(ahead))
	}
}

// ahead is the trouble of such a gateway. A valid lease ends it.
const ahead = "the gateway refuses policy updates and leases, because their signing key has expired according to its clock. " +
	"Check whether the clock is ahead or old messages are being replayed. Emergency orders are still accepted"
