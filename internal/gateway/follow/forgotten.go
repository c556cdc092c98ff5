package follow

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"andon/order"
)

// A control plane that was restored from a backup does not know its latest orders. They stay
// in force here (see order.Follower.FinishDownload). The gateway sends them to the control plane,
// with their signatures, until they are in its ledger again.

const (
	handInPatience = 30 * time.Second // for one answer: the control plane has to write to its ledger
	listPartBytes  = 4 << 20          // of a list in one message
)

// handOver sends the control plane what it may have lost: orders when requested, and erasures and
// revocations regularly. Revocations go first, so that a removed operator cannot lift a recovered correction.
func (a *Agent) handOver(ctx context.Context, b Bus) {
	var sync erasureSync
	refused := false
	tick := time.NewTicker(erasuresEvery)
	defer tick.Stop()
	for {
		requested := false
		select {
		case <-ctx.Done():
			return
		case <-a.handing:
			requested = true
		case <-tick.C:
		}
		if a.hasFetched.Load() && (requested || time.Now().After(sync.restUntil)) {
			err := a.compareErasures(ctx, b, &sync)
			if err != nil && ctx.Err() == nil && !sync.failing {
				a.log.Warn("cannot sync the records of erased personal data with the control plane; retrying", "error", err)
			}
			sync.failing = err != nil
		}
		if requested {
			refused = a.handIn(ctx, b, refused)
		}
	}
}

// handIn sends the control plane the orders that it has lost. If that fails, the next
// heartbeat tries again. A refusal is logged only if the previous attempt was not refused.
func (a *Agent) handIn(ctx context.Context, b Bus, wasRefused bool) (refused bool) {
	var proofs []order.Held
	err := a.Do(ctx, func() {
		for _, k := range a.follower.Kept() {
			proofs = append(proofs, k.Held)
		}
		if a.ahead {
			h, err := a.follower.Held()
			if err != nil {
				a.log.Error("cannot prove to the control plane which policy updates it has lost; this gateway keeps enforcing them", "error", err)
				return
			}
			proofs = append(proofs, h)
		}
	})
	if err != nil {
		return wasRefused
	}
	for i := range proofs {
		if proofs[i].Empty() {
			continue
		}
		if err := a.handInOne(ctx, b, &proofs[i]); err != nil {
			if refused = true; !wasRefused {
				a.log.Warn("the control plane did not accept the policy updates that it has lost; this gateway keeps enforcing them and will retry", "error", err)
			}
			continue
		}
		a.ask(a.resync)
	}
	return refused
}

func (a *Agent) handInOne(ctx context.Context, b Bus, h *order.Held) error {
	answer, err := a.tellForgotten(ctx, b, order.ForgottenRequest{Held: h})
	if err != nil {
		return err
	}
	for _, digest := range answer.Lists {
		if err := a.sendList(ctx, b, digest); err != nil {
			return fmt.Errorf("cannot send caller list %.12s to the control plane: %w", digest, err)
		}
	}
	if len(answer.Lists) > 0 {
		if answer, err = a.tellForgotten(ctx, b, order.ForgottenRequest{Held: h}); err != nil {
			return err
		}
	}
	if !answer.Taken {
		return errors.New("the control plane asked for caller lists that were already sent")
	}
	return nil
}

func (a *Agent) tellForgotten(ctx context.Context, b Bus, q order.ForgottenRequest) (order.ForgottenAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, handInPatience)
	defer cancel()
	q.Gateway = a.cfg.Name
	var answer order.ForgottenAnswer
	data, err := json.Marshal(q)
	if err != nil {
		return answer, err
	}
	if data, err = b.Request(ctx, order.SubjectForgotten, data); err != nil {
		return answer, err
	}
	if err := json.Unmarshal(data, &answer); err != nil {
		return answer, err
	}
	if answer.Error != "" {
		return answer, errors.New(answer.Error)
	}
	return answer, nil
}

// sendList sends the content of a list from disk, in parts. If it cannot be read, an empty
// last part reports that.
func (a *Agent) sendList(ctx context.Context, b Bus, digest order.Hash) error {
	part := order.HeldList{Digest: digest}
	f, err := os.Open(a.lists.path(digest))
	if err != nil {
		part.Last = true
		_, err = a.tellForgotten(ctx, b, order.ForgottenRequest{List: &part})
		return err
	}
	defer f.Close()
	buf := make([]byte, listPartBytes)
	for !part.Last {
		n, err := io.ReadFull(f, buf)
		if part.Last = errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF); err != nil && !part.Last {
			return err
		}
		part.Data = buf[:n]
		if _, err := a.tellForgotten(ctx, b, order.ForgottenRequest{List: &part}); err != nil {
			return err
		}
		part.Offset += int64(n)
	}
	return nil
}
