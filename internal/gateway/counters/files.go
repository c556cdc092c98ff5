package counters

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"andon/internal/domain/counts"
	"andon/internal/domain/limit"
	"andon/internal/lib/durable"
)

// The files in a gateway's data folder.
const (
	limitsName         = "usage.bin"
	previousLimitsName = "usage.prev.bin"
	peersName          = "usage.peers"       // a gateway's name on each line
	othersName         = "usage.others.json" // the control plane's last reply, for a restart while it is down
	heardName          = "usage.heard.bin"   // the counts that other gateways have announced
	sessionsName       = "sessions.bin"
)

// pauseFactor makes regular work use at most a twentieth of a core and of the disk.
const pauseFactor = 20

func (c *Config) path(name string) string { return filepath.Join(c.Data, name) }

// limitFiles stores the counts of rate limits. It keeps the previous file, in case the newest one is damaged.
type limitFiles struct {
	cfg       *Config
	pause     time.Duration // that the last write requires before the next
	hasFailed bool          // in the last write
}

// restore reads the newest intact file. It returns the wall time at which that was stored, or 0, and whether the
// gateway has all that its previous process has stored.
func (f *limitFiles) restore() (storedAt int64, isComplete bool) {
	cfg := f.cfg
	isComplete = cfg.HasKeptDisk // Without a file, such a gateway has counted nothing.
	for _, name := range []string{limitsName, previousLimitsName} {
		path := cfg.path(name)
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			storedAt, err = cfg.Limits.Restore(data, cfg.Clock.Mono())
		}
		if err == nil {
			return storedAt, true
		}
		isComplete = false
		cfg.Log.Error("cannot read the stored rate limit counters; other gateways still have their copies", "file", name, "error", err)
		if errors.Is(err, limit.ErrBroken) {
			os.Rename(path, path+".broken")
		}
	}
	cfg.Limits.Passed(cfg.Clock.Mono(), 2*counts.MaxWindow) // Counts from before the start need a past to lie in.
	return storedAt, isComplete
}

// write stores the counts if they have changed. After a failure, the next call tries again.
func (f *limitFiles) write() {
	cfg := f.cfg
	if !cfg.Limits.Changed() && !f.hasFailed {
		return
	}
	began := time.Now()
	now, mono := cfg.Clock.Span()
	err := f.replace(cfg.Limits.Keep(nil, cfg.Limits.Now(mono), now.Late))
	if err != nil && !f.hasFailed {
		cfg.Log.Error("cannot store the rate limit counters on disk", "error", err)
	}
	f.hasFailed = err != nil
	f.pause = pauseFactor * time.Since(began)
}

// replace writes a new file, and makes the current one the previous one.
func (f *limitFiles) replace(data []byte) error {
	path := f.cfg.path(limitsName)
	file, err := durable.Create(path, 0o600)
	if err != nil {
		return err
	}
	defer file.Discard()
	if _, err := file.Write(data); err != nil {
		return err
	}
	err = os.Rename(path, f.cfg.path(previousLimitsName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return file.Commit()
}

// removeLimitFiles deletes the gateway's own counts from its disk, and reports whether they are gone.
func removeLimitFiles(cfg *Config) bool {
	for _, name := range []string{previousLimitsName, limitsName} {
		if err := os.Remove(cfg.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false
		}
	}
	return true
}

// heardFile stores what other gateways have counted under rate limits, for a restart while they cannot be reached.
type heardFile struct {
	cfg       *Config
	pause     time.Duration // that the last write requires before the next
	hasFailed bool          // in the last write
}

// restore reads the file, and returns the wall time at which it was stored, or 0.
func (f *heardFile) restore() (storedAt int64) {
	cfg := f.cfg
	data, err := os.ReadFile(cfg.path(heardName))
	if errors.Is(err, fs.ErrNotExist) {
		return 0
	}
	if err == nil {
		storedAt, err = cfg.Limits.Recall(data, cfg.Limits.Now(cfg.Clock.Mono()))
	}
	if err != nil {
		cfg.Log.Error("cannot read what other gateways have counted, so limits may admit too much until those gateways or the control plane respond",
			"file", heardName, "error", err)
	}
	return storedAt
}

// write stores the counts if they have changed. After a failure, the next call tries again.
func (f *heardFile) write() {
	cfg := f.cfg
	if !cfg.Limits.HeardChanged() && !f.hasFailed {
		return
	}
	began := time.Now()
	now, mono := cfg.Clock.Span()
	err := f.replace(cfg.Limits.KeepHeard(cfg.Limits.Now(mono), now.Late))
	if err != nil && !f.hasFailed {
		cfg.Log.Error("cannot store what other gateways have counted, so limits may admit too much after a restart without the control plane", "error", err)
	}
	f.hasFailed = err != nil
	f.pause = pauseFactor * time.Since(began)
}

// replace writes the file, or deletes it if there is no data.
func (f *heardFile) replace(data []byte) error {
	path := f.cfg.path(heardName)
	if data != nil {
		return durable.WriteFile(path, data, 0o600)
	}
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// sessionFile stores the counts of session clamps, so that a restart gives no session a new allowance.
type sessionFile struct {
	cfg       *Config
	seed      uint64 // of the hashed IDs
	nextWrite time.Time
	hasFailed bool // in the last write
}

func (f *sessionFile) restore() {
	cfg := f.cfg
	data, err := os.ReadFile(cfg.path(sessionsName))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var seed uint64
	if err == nil {
		now, mono := cfg.Clock.Span()
		seed, err = cfg.Sessions.Restore(data, mono, now.Late)
	}
	if err != nil {
		cfg.Log.Error("cannot read the stored usage of agent sessions, so per-session limits count from zero", "file", sessionsName, "error", err)
		return
	}
	if seed != f.seed && cfg.Sessions.Len() > 0 {
		f.seed = seed
		cfg.Log.Warn("the usage of agent sessions was stored under another pseudonym key, so it is kept but may not be shared with other gateways; "+
			"to share it, stop the gateway and delete the file", "file", sessionsName)
	}
}

// write stores the counts if they have changed. After a failure, the next call tries again.
func (f *sessionFile) write() {
	cfg := f.cfg
	if !cfg.Sessions.TakeChanged() {
		return
	}
	began := time.Now()
	now, mono := cfg.Clock.Span()
	err := durable.WriteFile(cfg.path(sessionsName), cfg.Sessions.Encode(f.seed, mono, now.Early), 0o600)
	if err != nil {
		cfg.Sessions.MarkChanged()
		if !f.hasFailed {
			cfg.Log.Error("cannot store the usage of agent sessions, so a restart would lose the latest counts", "error", err)
		}
	}
	f.hasFailed = err != nil
	f.nextWrite = began.Add(max(storeInterval, pauseFactor*time.Since(began)))
}

// peerFile stores the names of the other gateways. Only set may be called concurrently with the other methods.
type peerFile struct {
	cfg    *Config
	wanted atomic.Pointer[string] // the content that the file should have; nil: not known yet
	stored string                 // the content that it has
}

// read returns the gateways that took part before the restart.
func (f *peerFile) read() []string {
	data, err := os.ReadFile(f.cfg.path(peersName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.cfg.Log.Error("cannot read which gateways share rate limits, so this gateway uses only its own counters until they report", "error", err)
	}
	f.stored = string(data)
	if f.stored == "" {
		return nil
	}
	return strings.Split(f.stored, "\n")
}

func (f *peerFile) set(names []string) { f.wanted.Store(new(strings.Join(names, "\n"))) }

// write stores the names if they have changed. After a failure, the next call tries again.
func (f *peerFile) write() {
	wanted := f.wanted.Load()
	if wanted == nil || *wanted == f.stored {
		return
	}
	if err := durable.WriteFile(f.cfg.path(peersName), []byte(*wanted), 0o600); err != nil {
		f.cfg.Log.Debug("cannot store the list of gateways that share rate limits", "error", err)
		return
	}
	f.stored = *wanted
}
