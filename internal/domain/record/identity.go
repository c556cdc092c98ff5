package record

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"time"

	"andon/internal/lib/durable"
)

const identityFile = "store"

// ID identifies the records for as long as their folder exists. A gateway cannot know that it has lost its disk, so
// the control plane remembers this ID. It is empty if r is nil or has no folder.
func (r *Recorder) ID() string {
	if r == nil {
		return ""
	}
	return r.id
}

// MaxAge returns how long records are kept, and so how long their loss matters. It is zero if r is nil.
func (r *Recorder) MaxAge() time.Duration {
	if r == nil {
		return 0
	}
	return r.cfg.Keep
}

// readIdentity reads the ID of the records, or creates one. If that cannot be saved, the ID stays empty, because the
// next process would otherwise report the loss of records that it still has.
func (r *Recorder) readIdentity() {
	name := filepath.Join(r.cfg.Dir, identityFile)
	stored, err := os.ReadFile(name)
	if err == nil && len(stored) > 0 {
		r.id = string(stored)
		return
	}
	id := rand.Text()
	err = durable.WriteFile(name, []byte(id), 0o600)
	if err != nil {
		r.cfg.Log.Warn("cannot save the ID of the request history, so a loss of this disk will not be reported", "error", err)
		return
	}
	r.id = id
}
