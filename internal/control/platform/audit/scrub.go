package audit

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"andon/internal/lib/timex"
	"andon/ledger"
)

// scrubRate is how many entries the background check reads per second.
const scrubRate = 500

// scrubDaily looks for damage in old entries, which a start from the state cache does not read. If it finds any,
// it starts a full verification, which locates the fault and raises the alarm. Slowing down that verification
// instead would keep a database transaction open for hours.
func (c *Service) scrubDaily(ctx context.Context) {
	for ctx.Err() == nil {
		if err := scrubLedger(ctx, c.Cfg.Log); err != nil && ctx.Err() == nil {
			c.Log.Warn("the background check of the audit log failed, so a full verification starts", "error", err)
			c.verification.start(c.Cfg.Log.Size())
		}
		_ = timex.Sleep(ctx, 24*time.Hour) // the loop checks ctx
	}
}

// scrubLedger slowly reads the entries that the ledger has now, and compares them with its Merkle tree.
func scrubLedger(ctx context.Context, log ledger.Log) error {
	var subtrees []tlog.Hash // the roots of the complete subtrees so far, largest first
	for from, size := uint64(0), log.Size(); from < size && timex.Sleep(ctx, time.Second) == nil; from += scrubRate {
		to := min(size, from+scrubRate)
		err := log.Read(ctx, from, to, func(e ledger.Entry) error {
			leaf, _, err := e.Leaf()
			hash := ledger.LeafHash(leaf)
			for n := e.Seq; n%2 == 1; n /= 2 {
				hash, subtrees = tlog.NodeHash(subtrees[len(subtrees)-1], hash), subtrees[:len(subtrees)-1]
			}
			subtrees = append(subtrees, hash)
			return err
		})
		if err != nil {
			return err
		}
		root := subtrees[len(subtrees)-1]
		for _, left := range slices.Backward(subtrees[:len(subtrees)-1]) {
			root = tlog.NodeHash(left, root)
		}
		if stored, err := log.Root(ctx, to); err != nil {
			return err
		} else if root != stored {
			return fmt.Errorf("audit log entries %d to %d do not match their stored hashes", from, to-1)
		}
	}
	return nil
}
