package follow

import (
	"context"
	"path/filepath"
	"time"

	"andon/order"
)

// The gateway stores which data the control plane has erased: only commitments and digests, no
// content. From this, a control plane that was restored from an older backup learns what it
// has to erase again.

const (
	erasuresFile  = "erasures"
	erasuresEvery = time.Minute // how often both sides compare their sets
)

// compareErasures compares the erased data with the control plane. Each side sends the other
// what it does not know.
func (a *Agent) compareErasures(ctx context.Context, b Bus, set **order.Erasures) error {
	var keys []order.PublicKey
	if err := a.Do(ctx, func() { keys = a.follower.Keys() }); err != nil {
		return err
	}
	if *set == nil {
		read, others, err := order.OpenErasures(filepath.Join(a.cfg.Data, erasuresFile), keys)
		if err != nil {
			return err
		}
		if others > 0 {
			a.log.Error("cannot read some of the stored erasures; requesting them from the control plane", "file", erasuresFile, "lines", others)
		}
		*set = read
	}
	here := *set
	answer, err := a.tellForgotten(ctx, b, order.ForgottenRequest{Erased: &order.ErasedSet{Digest: here.Digest()}})
	if err != nil || answer.Erased == nil || answer.Erased.Digest == here.Digest() {
		return err
	}
	if _, err := here.Add(keys, answer.Erased.Signed...); err != nil {
		return err
	}
	missing := here.Signed(answer.Erased.Signed)
	if len(missing) == 0 {
		return nil
	}
	_, err = a.tellForgotten(ctx, b, order.ForgottenRequest{Erased: &order.ErasedSet{Digest: here.Digest(), Signed: missing}})
	return err
}
