package gateway

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/cespare/xxhash/v2"

	"andon/internal/lib/durable"
)

const sessionsFile = "sessions.bin"

// sessionStore keeps the counts of session clamps on disk, so that a restart gives no session a new allowance. They are
// written once a second while they change, and when the gateway stops. No request waits for that.
type sessionStore struct {
	next   time.Time // of the next regular write
	failed bool      // the last write failed
}

// restore reads the counts that the gateway stored before it restarted. It has to run before the first request.
// The seed of the hashed IDs comes from the pseudonym key, so that all gateways identify a session alike.
func (st *sessionStore) restore(g *Gateway) {
	g.sessions.nameSeed = xxhash.Sum64String(g.pseudo.User("\x00sessions"))
	data, err := os.ReadFile(filepath.Join(g.cfg.Data, sessionsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		now, mono := g.clock.Span()
		var seed uint64
		if seed, err = g.autonomy.Restore(data, mono, now.Late); err == nil {
			if seed != g.sessions.nameSeed && g.autonomy.Len() > 0 {
				g.sessions.nameSeed = seed
				g.log.Warn("the usage of agent sessions was stored under another pseudonym key, so it is kept but may not be shared with other gateways; to share it, stop the gateway and delete the file", "file", sessionsFile)
			}
			return
		}
	}
	g.log.Error("cannot read the stored usage of agent sessions, so per-session limits count from zero", "file", sessionsFile, "error", err)
}

// write stores the counts if they have changed. After a failure, the next call tries again.
func (st *sessionStore) write(g *Gateway) {
	if !g.autonomy.TakeChanged() {
		return
	}
	start := time.Now()
	now, mono := g.clock.Span()
	err := durable.WriteFile(filepath.Join(g.cfg.Data, sessionsFile), g.autonomy.Encode(g.sessions.nameSeed, mono, now.Early), 0o600)
	if err != nil {
		g.autonomy.MarkChanged()
		if !st.failed {
			g.log.Error("cannot store the usage of agent sessions, so a restart would lose the latest counts", "error", err)
		}
	}
	st.failed = err != nil
	st.next = start.Add(max(keepEvery, 20*time.Since(start))) // uses at most a twentieth of a core and of the disk
}
