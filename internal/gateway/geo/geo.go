// Package geo looks up the country of an address in a database in MMDB format
// (https://maxmind.github.io/MaxMind-DB/). It holds the whole file in memory, so that
// replacing or truncating the file does not affect it.
//
// It stores a copy of the last valid file. If the file is damaged or missing at a start,
// callers are still served and corrections by country still apply.
package geo

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/oschwald/maxminddb-golang/v2"

	"andon/internal/lib/durable"
)

// DB is a country database. A nil DB knows no country. It is safe for concurrent use, but see Refresh.
type DB struct {
	path, kept string
	db         atomic.Pointer[countries] // nil: no country is known
	seen       fileMark
	trouble    atomic.Pointer[error] // why the file is not the one in use; nil: it is
}

// fileMark identifies a version of a file.
type fileMark struct {
	size int64
	mod  time.Time
}

// Open opens the database at path; kept is the path of the copy. If something is wrong,
// Trouble says what.
func Open(path, kept string) *DB {
	if path == "" {
		return nil
	}
	g := &DB{path: path, kept: kept}
	if err := g.load(); err != nil {
		db, _, keptErr := read(kept)
		if keptErr == nil {
			g.db.Store(db)
			err = fmt.Errorf("%w; the previous database stays in use", err)
		} else {
			err = fmt.Errorf("%w; callers' countries are unknown until the file is fixed", err)
		}
		g.trouble.Store(&err)
	}
	return g
}

func read(path string) (_ *countries, data []byte, err error) {
	if data, err = os.ReadFile(path); err != nil {
		return nil, nil, err
	}
	db, err := maxminddb.OpenBytes(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	if err := db.Verify(); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	at, err := layoutOf(db)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return &countries{db, at}, data, nil
}

func (g *DB) load() error {
	info, err := os.Stat(g.path)
	if err != nil {
		return err
	}
	db, data, err := read(g.path)
	if err != nil {
		return err
	}
	g.seen = fileMark{info.Size(), info.ModTime()}
	g.db.Store(db)
	g.trouble.Store(nil)
	if old, err := os.ReadFile(g.kept); err != nil || !bytes.Equal(old, data) {
		if err := durable.WriteFile(g.kept, data, 0o600); err != nil {
			err = fmt.Errorf("cannot save a copy of %s: %w", g.path, err)
			g.trouble.Store(&err)
		}
	}
	return nil
}

// Loaded reports whether a database is loaded.
func (g *DB) Loaded() bool { return g != nil && g.db.Load() != nil }

// Trouble describes what is wrong with the database; "" if nothing is.
func (g *DB) Trouble() string {
	if g == nil {
		return ""
	}
	if err := g.trouble.Load(); err != nil {
		return "the country database (gateway.geoip) has a problem: " + (*err).Error()
	}
	return ""
}

// Refresh loads the file if it has changed. If it cannot be read, the database in use stays.
// Only one goroutine may call it.
func (g *DB) Refresh() (changed bool, err error) {
	info, err := os.Stat(g.path)
	if err == nil {
		if now := (fileMark{info.Size(), info.ModTime()}); now == g.seen {
			return false, nil
		} else {
			g.seen = now
		}
		changed, err = true, g.load()
	}
	if err != nil {
		why := fmt.Errorf("%w; the previous database stays in use", err)
		g.trouble.Store(&why)
	}
	return changed, err
}

// Country returns the ISO 3166-1 code of an address, "" if it is unknown.
func (g *DB) Country(ip netip.Addr) string {
	if !ip.IsValid() || !g.Loaded() {
		return ""
	}
	db := g.db.Load()
	return db.at.code(db.Lookup(ip))
}

// IsCountry reports whether code is a country. Some proxies and databases use other codes for
// "unknown".
func IsCountry(code string) bool {
	return len(code) == 2 && code != "XX" && code != "T1" && code != "ZZ" &&
		code[0] >= 'A' && code[0] <= 'Z' && code[1] >= 'A' && code[1] <= 'Z'
}
