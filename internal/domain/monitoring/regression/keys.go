package regression

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// MaxKeys is how many API keys a KeyRates follows. Beyond that, it forgets those that have been idle the longest.
	MaxKeys = 20_000

	forgetKeyAfter = 30 * 24 * time.Hour
)

// Caller is an API key with its organization. Either may be empty.
type Caller struct{ Org, Key string }

// Responses are some checked responses of one model to one user.
type Responses struct {
	Rate
	Caller Caller
	User   string // It is a pseudonym, or empty if the requests name no user.
	Model  string
	At     time.Time // when they were reported
}

// KeyRise says that most of an API key's responses are declined, and that clearly fewer were before.
type KeyRise struct {
	Rise
	Caller  Caller
	Model   string    // It has declined the most.
	Since   time.Time // The rise began after this time.
	FoundAt time.Time
}

// Cause says what a change has to do with a KeyRise.
type Cause int

// The causes.
const (
	UnknownCause  Cause = iota
	CurrentChange       // A change is the likely cause, and an operator knows of it or has been told.
	EndedChange         // The likely cause was undone before anyone was told, so the rise matters only if it goes on.
)

// KeyRates finds rises in the declined responses of each API key, whatever has caused them. Its zero value is ready for
// use by one goroutine. Its fields are exported only so that it can be stored, and have no user's name or pseudonym.
type KeyRates struct {
	Keys map[Caller]*keyHistory

	changed map[Caller]bool // These have new responses since the last call of FindRises.
}

// Add counts responses.
func (k *KeyRates) Add(r Responses) {
	if r.Trials <= 0 {
		return
	}
	r.Events = min(max(r.Events, 0), r.Trials)
	k.openHistory(r.Caller, r.At).addResponses(&r)
	if k.changed == nil {
		k.changed = map[Caller]bool{}
	}
	k.changed[r.Caller] = true
}

// openHistory returns the history of a key, which it adds if necessary.
func (k *KeyRates) openHistory(caller Caller, now time.Time) *keyHistory {
	if k.Keys == nil {
		k.Keys = map[Caller]*keyHistory{}
	}
	if k.Keys[caller] == nil {
		k.makeRoom()
		k.Keys[caller] = &keyHistory{HalvedAt: now, SeenAt: now}
	}
	return k.Keys[caller]
}

// makeRoom forgets the idlest tenth of the keys if there is no room for another.
func (k *KeyRates) makeRoom() {
	if len(k.Keys) < MaxKeys {
		return
	}
	idlestFirst := slices.SortedFunc(maps.Keys(k.Keys), func(a, b Caller) int { return k.Keys[a].SeenAt.Compare(k.Keys[b].SeenAt) })
	for _, caller := range idlestFirst[:MaxKeys/10] {
		delete(k.Keys, caller)
		delete(k.changed, caller)
	}
}

// FindRises judges the keys that have new responses. It returns each rise once, because the key's later responses are
// then compared only with each other. Call it after each whole report of a gateway.
func (k *KeyRates) FindRises() (found []KeyRise) {
	for caller := range k.changed {
		history := k.Keys[caller]
		rise, hasRisen := history.findRise()
		if !hasRisen {
			history.followFall()
			continue
		}
		rise.Caller = caller
		found = append(found, rise)
		delete(k.Keys, caller)
	}
	clear(k.changed)
	slices.SortFunc(found, func(a, b KeyRise) int {
		return cmp.Or(cmp.Compare(b.After.Events, a.After.Events), cmp.Compare(a.Caller.Key, b.Caller.Key))
	})
	return found
}

// Reconsider goes back to the rate from before a rise, so that the rise is found again if it goes on.
func (k *KeyRates) Reconsider(rise KeyRise) {
	history := k.openHistory(rise.Caller, rise.FoundAt)
	history.Earlier = rise.Before
	history.Slots = nil
}

// ForgetIdle forgets the keys that have had no checked response for 30 days.
func (k *KeyRates) ForgetIdle(now time.Time) {
	maps.DeleteFunc(k.Keys, func(caller Caller, history *keyHistory) bool {
		return now.Sub(history.SeenAt) > forgetKeyAfter && !k.changed[caller]
	})
}
