package core

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/recovery"
	"andon/internal/ops"
	"andon/ledger"
)

// A command commits without waiting for the database's replicas. Its response waits instead, once the handler has
// returned and holds no lock. Restrictions and background jobs never wait.
//
// A timeout is a warning and not an error, because the command is in effect, and its response may hold a secret
// that is shown only once. Operators must also be able to log in while a replica is down.

const (
	unreplicatedWarning = "The command was saved and is in effect, but no replica of the database has confirmed it. " +
		"It can be lost if the database fails over now. Do not repeat the command; check the replicas."
	unreplicatedProblem = "No replica of the database has confirmed the latest commands. They are in effect, " +
		"but can be lost if the database fails over now. Check PostgreSQL's synchronous replicas."
)

type heldResponseKey struct{}

// heldResponse keeps back the response to a request that has written entries.
type heldResponse struct {
	http.ResponseWriter
	wrote, restricted atomic.Bool
	status            int // It is 0 unless a response is held.
	passing           bool
	body              bytes.Buffer
}

// noteWritten tells the request of ctx, if there is one, which entries it has written.
func noteWritten(ctx context.Context, entries []ledger.Entry) {
	h, ok := ctx.Value(heldResponseKey{}).(*heldResponse)
	if !ok {
		return
	}
	// The stops that a restoration keeps are no reason to answer early, because the command as a whole loosens.
	restores := slices.ContainsFunc(entries, func(e ledger.Entry) bool { return slices.Contains(recovery.Types, e.Type) })
	for _, e := range entries {
		h.wrote.Store(true)
		if e.Type == entry.TypeCreated && !restores || e.Type == entry.TypeAdopted {
			h.restricted.Store(true)
		}
	}
}

func (h *heldResponse) WriteHeader(status int) {
	switch {
	case h.passing || h.status != 0:
	case h.wrote.Load() && !h.restricted.Load():
		h.status = status
	default:
		h.passing = true
		h.ResponseWriter.WriteHeader(status)
	}
}

func (h *heldResponse) Write(p []byte) (int, error) {
	h.WriteHeader(http.StatusOK)
	if !h.passing && h.body.Len()+len(p) > ops.DefaultMaxBody { // This is a download, which is too large to hold.
		h.release()
	}
	if h.passing {
		return h.ResponseWriter.Write(p)
	}
	return h.body.Write(p)
}

func (h *heldResponse) FlushError() error {
	if h.WriteHeader(http.StatusOK); !h.passing {
		return nil
	}
	return http.NewResponseController(h.ResponseWriter).Flush()
}

func (h *heldResponse) Unwrap() http.ResponseWriter { return h.ResponseWriter }

func (h *heldResponse) release() {
	h.ResponseWriter.WriteHeader(h.status)
	h.body.WriteTo(h.ResponseWriter)
	h.status, h.passing = 0, true
}

// ServeReplicated calls serve, and holds its response until the database's replicas have what it wrote.
func (c *Core) ServeReplicated(cl *Call, serve func() error) error {
	if c.Cfg.WaitReplicated == nil || cl.R.Method == http.MethodGet {
		return serve()
	}
	h := &heldResponse{ResponseWriter: cl.W}
	cl.W, cl.R = h, cl.R.WithContext(context.WithValue(cl.R.Context(), heldResponseKey{}, h))
	if err := serve(); err != nil || h.status == 0 {
		return err
	}
	confirmed, err := c.awaitReplicas()
	if err != nil {
		return err
	}
	if !confirmed {
		h.Header().Set(api.WarningHeader, unreplicatedWarning)
	}
	h.release()
	return nil
}

// StopHoldingResponse waits for the database's replicas now, so that the handler of a command can then stream its
// response. Call it after the command's last write to the ledger.
func (c *Core) StopHoldingResponse(cl *Call) error {
	held, isHeld := cl.W.(*heldResponse)
	if !isHeld {
		return nil
	}
	confirmed, err := c.awaitReplicas()
	if err != nil {
		return err
	}
	cl.W = held.ResponseWriter
	if !confirmed {
		cl.W.Header().Set(api.WarningHeader, unreplicatedWarning)
	}
	return nil
}

// awaitReplicas reports whether the replicas have confirmed all writes, and fails if the database has lost some.
// After a timeout, only the background waits until they are back, so that the outage does not slow every command.
func (c *Core) awaitReplicas() (confirmed bool, err error) {
	if c.unreplicated.Load() {
		return false, nil
	}
	if err = c.Cfg.WaitReplicated(c.Lifetime); err == nil || errors.Is(err, ledger.ErrUnsure) {
		return err == nil, err
	}
	if c.Lifetime.Err() == nil && c.unreplicated.CompareAndSwap(false, true) {
		c.Log.Warn("commands can be lost if the database fails over now; check its synchronous replicas", "error", err)
		c.Background("waiting for the database's replicas", func() {
			defer c.unreplicated.Store(false)
			for c.Cfg.WaitReplicated(c.Lifetime) != nil {
				select {
				case <-c.Lifetime.Done():
					return
				case <-time.After(250 * time.Millisecond):
				}
			}
			c.Log.Info("the database's replicas have confirmed all commands")
		})
	}
	return false, nil
}
