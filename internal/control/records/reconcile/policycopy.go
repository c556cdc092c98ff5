package reconcile

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/durable"
	"andon/internal/lib/timex"
	"andon/order"
)

// A gateway's copy of the policy is lost together with the ledger if both are in one data folder. So the control plane
// keeps a signed copy beside that folder, and recovers from it as it does from a gateway. Each installation has a file
// of its own, so that a start on an empty data folder overwrites nothing.

// copyRest is how many times as long as a copy took the next one waits, so that a large policy costs little.
const copyRest = 20

const unwrittenCopy = "cannot copy the policy to the folder beside control.erasures, so restoring a backup could lose recent corrections and revocations"

func (c *Service) findCopyPath() string {
	return filepath.Join(c.Cfg.Policies, c.trust.Anchor().ID()+".json")
}

// RecoverPolicy puts back what the copy of the policy has and the ledger lacks. It runs before the control plane starts.
func (c *Service) RecoverPolicy(ctx context.Context) {
	if c.Cfg.Policies == "" {
		return
	}
	path := c.findCopyPath()
	signed, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = c.recoverCopy(context.WithValue(ctx, skipHearingKey{}, true), signed)
	}
	if err != nil {
		c.Alarm("cannot use the copy of the policy, so corrections and API key revocations since a restored backup may be missing", "error", err)
	}
}

func (c *Service) recoverCopy(ctx context.Context, signed []byte) error {
	held, err := (&order.Held{State: signed}).Open(c.orderKeys())
	if err != nil {
		return err
	}
	answer, err := c.recoverState(ctx, "", held)
	if err != nil || answer.Taken {
		return err
	}
	var lost []string
	c.View(func(s *state.State) { lost = leaveOutLists(s, &held, answer.Lists) })
	c.Alarm("caller lists have changed since the restored backup, and only a gateway can supply them; if none does, load them again, and repeat any correction that uses a new list", "lists", lost)
	_, err = c.recoverState(ctx, "", held)
	return err
}

// leaveOutLists gives a state the ledger's version of each list whose content is lost, and returns their names. A
// correction that uses a list which the ledger never had is left out, because it would otherwise apply to everybody.
// The state gets another position and an earlier time, so that a gateway can still supply the whole of it.
func leaveOutLists(s *state.State, held *order.State, lost []order.Hash) (names []string) {
	var lists []order.ListRef
	for _, ref := range held.Lists {
		if !slices.Contains(lost, ref.Digest) {
			lists = append(lists, ref)
			continue
		}
		names = append(names, ref.Name)
		if older := s.Lists[ref.Name]; older != nil {
			lists = append(lists, older.ListRef)
			continue
		}
		held.Corrections = slices.DeleteFunc(held.Corrections, func(c *correction.Correction) bool { return slices.Contains(effect.ListNames(c), ref.Name) })
	}
	held.Lists = lists
	held.Head = sha256.Sum256(held.Head[:])
	held.IssuedAt = held.IssuedAt.Add(-time.Microsecond)
	return names
}

// notePolicyChange asks for a new copy.
func (c *Service) notePolicyChange() {
	select {
	case c.policyChanged <- struct{}{}:
	default:
	}
}

// copyPolicy keeps the copy current until ctx ends. No command waits for it.
func (c *Service) copyPolicy(ctx context.Context) {
	if c.Cfg.Policies == "" {
		return
	}
	var copied uint64
	for {
		began := time.Now()
		revision := core.Read(c.Core, func(s *state.State) uint64 { return s.Revision })
		if revision != copied {
			err := c.writeCopy()
			c.NoteFault(unwrittenCopy, err)
			if err == nil {
				copied = revision
			}
		}
		if ctx.Err() != nil {
			return
		}
		_ = timex.Sleep(ctx, min(copyRest*time.Since(began), time.Minute))
		if copied != revision {
			_ = timex.Sleep(ctx, retryRevocations)
			continue
		}
		select {
		case <-ctx.Done():
		case <-c.policyChanged:
		}
	}
}

func (c *Service) writeCopy() error {
	signed, _, err := c.fleet.SignedState()
	if err != nil {
		return err
	}
	path := c.findCopyPath()
	done := make(chan error, 1)
	write := func() {
		if os.Mkdir(c.Cfg.Policies, 0o700) == nil { // Otherwise it exists, or the write below says why not.
			_ = os.WriteFile(filepath.Join(c.Cfg.Policies, ".gitignore"), []byte("*\n"), 0o600)
		}
		done <- durable.WriteFile(path, signed, 0o600)
	}
	c.writeOutside(write)
	select {
	case err := <-done:
		return err
	case <-c.Lifetime.Done():
		return nil
	}
}
