package record

import (
	"sync"

	"andon/correction"
)

// usersPerGeneration is how many users a generation of recentUsers holds.
const usersPerGeneration = 1 << 16

// alias holds the pseudonym of a user, and that of the normalized form if it differs. Otherwise folded is 0.
type alias struct{ written, folded uint64 }

// recentUsers connects the names of recent users with their pseudonyms, in both directions. It is never written to disk.
// When the current generation is full, it replaces the previous one.
//
// A copy keeps its generations, so a search that has one never forgets a name halfway. The zero value is empty.
type recentUsers struct {
	current, previous *userGeneration
}

type userGeneration struct {
	aliases map[string]alias // Only the holder of the recorder's lock uses it.

	mu    sync.RWMutex // Searches read names without the recorder's lock.
	names map[uint64]string
}

func newUserGeneration(capacity int) *userGeneration {
	return &userGeneration{aliases: make(map[string]alias, capacity), names: make(map[uint64]string, capacity)}
}

// findAlias returns the pseudonyms of a user, and remembers the name. The caller holds the recorder's lock.
func (u *recentUsers) findAlias(name string, pseudonyms *Pseudonyms) alias {
	if a, isKnown := u.current.findAlias(name); isKnown {
		return a
	}
	switch {
	case u.current == nil:
		u.current = newUserGeneration(0) // Most gateways never fill one.
	case len(u.current.aliases) >= usersPerGeneration:
		u.previous = u.current
		u.current = newUserGeneration(usersPerGeneration)
	}
	folded := correction.FoldUser(name)
	a, isKnown := u.previous.findAlias(name)
	if !isKnown {
		a.written = pseudonyms.number(name)
		if folded != name && folded != "" {
			a.folded = pseudonyms.number(folded)
		}
	}
	u.current.add(name, folded, a)
	return a
}

// findName returns the name behind a pseudonym. On a copy, it needs no lock.
func (u *recentUsers) findName(pseudonym uint64) (name string, isKnown bool) {
	if name, isKnown = u.current.findName(pseudonym); isKnown {
		return name, true
	}
	return u.previous.findName(pseudonym)
}

func (g *userGeneration) findAlias(name string) (a alias, isKnown bool) {
	if g != nil {
		a, isKnown = g.aliases[name]
	}
	return a, isKnown
}

func (g *userGeneration) findName(pseudonym uint64) (name string, isKnown bool) {
	if g == nil {
		return "", false
	}
	g.mu.RLock()
	defer g.mu.RUnlock()
	name, isKnown = g.names[pseudonym]
	return name, isKnown
}

func (g *userGeneration) add(name, folded string, a alias) {
	g.aliases[name] = a
	g.mu.Lock()
	defer g.mu.Unlock()
	g.names[a.written] = name
	if a.folded != 0 {
		g.names[a.folded] = folded
	}
}

// copyRecentUsers returns the users whose names are in memory.
func (r *Recorder) copyRecentUsers() *recentUsers {
	if r.queue == nil { // It only judges the rows of a database.
		return new(recentUsers)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drainLocked()
	return new(r.users)
}
