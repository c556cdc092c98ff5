package follow

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"andon/internal/lib/durable"
)

// No stop reaches a gateway whose credential was revoked, so it must not serve. It remembers that across restarts,
// until a control plane gives it a lease again. A gateway that a control plane merely does not know follows on_stale.

// ErrRevoked means that an operator has revoked the gateway's credential.
var ErrRevoked = errors.New("the gateway's credential was revoked")

// revokedFile exists while the gateway knows that.
const revokedFile = "revoked"

// IsRevoked reports whether the gateway must refuse all requests. It is safe for concurrent use, and false for a nil agent.
func (a *Agent) IsRevoked() bool { return a != nil && a.isRevoked.Load() }

func (a *Agent) openRevocation() {
	_, err := os.Stat(filepath.Join(a.cfg.Data, revokedFile))
	a.isRevoked.Store(!errors.Is(err, fs.ErrNotExist))
}

// noteRevoked ends all requests. It is called after each refused check-in, so it also retries the file.
func (a *Agent) noteRevoked() {
	if !a.isRevoked.Swap(true) {
		a.log.Error("ALARM: this gateway's credential was revoked, so it refuses all requests; shut it down, or join it again with a new join token")
		a.hand(a.gateway.Recheck)
	}
	path := filepath.Join(a.cfg.Data, revokedFile)
	_ = durable.Bound(path, func() error { // Without the file, a restarted gateway serves until its first check-in.
		if _, err := os.Stat(path); err == nil {
			return nil
		}
		return durable.WriteFile(path, nil, 0o600)
	})
}

// noteAdmitted lets a gateway serve again that has got a new credential.
func (a *Agent) noteAdmitted() {
	if !a.isRevoked.Swap(false) {
		return
	}
	path := filepath.Join(a.cfg.Data, revokedFile)
	if err := durable.Bound(path, func() error { return os.RemoveAll(path) }); err != nil {
		a.log.Warn("cannot record that the gateway has a valid credential again, so it will need a control plane to restart", "error", err)
	}
}
