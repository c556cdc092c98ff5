package follow

import (
	"context"
	"path/filepath"
	"time"

	"andon/order"
)

// The gateway stores which data the control plane has erased, and whose access it has ended: only
// ids, commitments and digests. From this, a control plane that was restored from an older backup
// learns what it has to erase and revoke again.

const (
	erasuresFile = "erasures"

	// erasuresEvery is how often both sides compare the digests of their sets. A revocation that is younger than
	// this is lost if the control plane's disk is.
	erasuresEvery = 2 * time.Second

	// erasuresRest is the pause after an exchange that has not made the sets equal, because an exchange can be large.
	erasuresRest = time.Minute
)

// erasureSync is the state of the comparisons with the control plane.
type erasureSync struct {
	set       *order.Erasures // nil until the file was read
	restUntil time.Time
	failing   bool // the last comparison failed, and that was logged
}

// compareErasures compares the erased data with the control plane. Each side sends the other
// what it does not know.
func (a *Agent) compareErasures(ctx context.Context, b Bus, sync *erasureSync) error {
	var keys []order.PublicKey
	if err := a.Do(ctx, func() { keys = a.follower.Keys() }); err != nil {
		return err
	}
	if sync.set == nil {
		read, others, err := order.OpenErasures(filepath.Join(a.cfg.Data, erasuresFile), keys)
		if err != nil {
			return err
		}
		if others > 0 {
			a.log.Error("cannot read some records of erased personal data; requesting them from the control plane", "file", erasuresFile, "lines", others)
		}
		sync.set = read
	}
	here := sync.set
	answer, err := a.tellForgotten(ctx, b, order.ForgottenRequest{Erased: &order.ErasedSet{Digest: here.Digest()}})
	if err != nil || answer.Erased == nil || answer.Erased.Digest == here.Digest() {
		return err
	}
	sync.restUntil = time.Now().Add(erasuresRest)
	if _, err := here.Add(keys, answer.Erased.Signed...); err != nil {
		return err
	}
	if missing := here.Signed(answer.Erased.Signed); len(missing) > 0 {
		answer, err = a.tellForgotten(ctx, b, order.ForgottenRequest{Erased: &order.ErasedSet{Digest: here.Digest(), Signed: missing}})
	}
	if err == nil && answer.Erased != nil && answer.Erased.Digest == here.Digest() {
		sync.restUntil = time.Time{}
	}
	return err
}
