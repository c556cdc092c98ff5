package audit

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"andon/internal/lib/timex"
	"andon/internal/lib/witness"
	"andon/order"
)

// Timing of submissions to an external witness.
const (
	submitPace    = 10 * time.Second // between two, while the ledger grows
	submitTimeout = 30 * time.Second
	submitRetry   = 2 * time.Second // after the first failure; doubles with each one
	submitRest    = 5 * time.Minute // upper limit of that delay
)

// OpenWitnesses prepares the configured external witnesses.
func (c *Service) OpenWitnesses() error {
	for _, w := range c.Cfg.Witnesses {
		cl, err := witness.NewClient(c.Cfg.Network, w.URL, w.Key)
		if err != nil {
			return err
		}
		if c.Seen.outside == nil {
			c.Seen.outside = map[string]*witnessReport{}
		}
		if c.Seen.outside[cl.Name()] != nil {
			return errors.New("the witness server " + cl.Name() + " is configured twice; remove one of the entries")
		}
		c.Seen.outside[cl.Name()] = &witnessReport{said: order.Witness{Key: w.Key}}
		c.Outside = append(c.Outside, cl)
	}
	return nil
}

// Submit sends checkpoints to an external witness until the control plane stops. No command
// waits for it.
func (c *Service) Submit(ctx context.Context, cl *witness.Client) {
	defer cl.Close()
	var last string // submitted
	wait, retry := time.Duration(0), submitRetry
	for timex.Sleep(ctx, wait) == nil {
		wait = c.pace
		signed := c.checkpoint()
		if string(signed) == last || len(signed) == 0 {
			continue
		}
		if err := c.SubmitOne(ctx, cl, signed); err != nil {
			wait = retry/2 + rand.N(retry)
			retry = min(2*retry, submitRest)
			continue
		}
		last, retry = string(signed), submitRetry
	}
}

// SubmitOne sends one checkpoint and records the result.
func (c *Service) SubmitOne(ctx context.Context, cl *witness.Client, signed []byte) error {
	ctx, cancel := context.WithTimeout(ctx, submitTimeout)
	defer cancel()
	line, err := cl.Submit(ctx, signed, c.prove)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return err // the control plane is stopping
	}
	now := c.Cfg.Now()
	text, _, splitErr := witness.Split(signed)
	cp, parseErr := witness.Parse(text)
	err = errors.Join(err, splitErr, parseErr)
	var r *witness.Refusal
	split := errors.As(err, &r) && r.Split
	c.Seen.Mu.Lock()
	s := c.Seen.outside[cl.Name()]
	before := s.split
	if err == nil {
		s.size, s.at, s.heard, s.split = cp.Size, now.UTC(), now, ""
	} else {
		s.split = err.Error()
	}
	c.Seen.Mu.Unlock()
	if err == nil { // last, since its key is recorded before its cosignatures
		c.collect(cp, string(signed)+line)
	}
	switch {
	case err == nil && before != "":
		c.Log.Info("an external witness server is cosigning the audit log again", "witness", cl.Name(), "size", cp.Size)
	case err == nil || err.Error() == before:
	case split:
		c.Alarm("an external witness server that cosigns the audit log has seen a conflicting version, so the log may have been rolled back or altered", "witness", cl.Name(), "detail", err)
	default:
		c.Log.Warn("an external witness server did not cosign the audit log; retrying", "witness", cl.Name(), "error", err)
	}
	return err
}
