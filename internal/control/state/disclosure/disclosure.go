// Package disclosure has the ledger entries that say who has learned something about an end user,
// and which users were erased. No entry holds a name or a prompt: users are pseudonyms.
//
// A Log depends only on the entries that it was given. The package has no clock and does no I/O.
package disclosure

import (
	"slices"
	"time"

	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// The types of entries.
const (
	TypeUnmasked = "user.unmasked"
	TypeLookedUp = "user.looked_up"
	TypeErased   = "user.erased"
	TypeSearched = "prompts.searched"
	TypeExported = "requests.exported"
)

// Bounds of what an operator may learn.
const (
	FreeLookUps = 19             // different names in LookUpSpan; a further one has to be unmasked
	LookUpSpan  = time.Hour      // for which look-ups by name are counted
	Shown       = 24 * time.Hour // how long an operator may see a name that was unmasked for them
)

// Unmasked says that an operator may see which name belongs to a pseudonym.
type Unmasked struct {
	User     string `json:"user"`
	For      string `json:"for"` // the operator
	Reason   string `json:"reason"`
	Incident string `json:"incident,omitempty"`
}

// Text describes the entry.
func (b Unmasked) Text() string {
	return "disclosure of the name of user " + b.User + " to " + b.For + ": " + b.Reason
}

// LookedUp says that the entry's actor has listed the requests of a user by name.
type LookedUp struct {
	User string `json:"user"`
}

// Text describes the entry.
func (b LookedUp) Text() string { return "the requests of user " + b.User + " were looked up by name" }

// Erased says that gateways have to delete the name, the traits and the fingerprints of a user.
type Erased struct {
	User   string `json:"user"`
	Org    string `json:"org,omitempty"` // "": in every organization
	Reason string `json:"reason"`

	// FirstAt is the time of the erasure that this entry repeats, because a restored backup lacked it.
	FirstAt time.Time `json:"first_at,omitzero"`
}

// Identify returns the erasure as gateways know it. A repetition equals the original, so gateways that have carried
// that out keep what the user has sent since.
func (b Erased) Identify(e ledger.Entry) order.ErasedUser {
	if b.FirstAt.IsZero() {
		return order.ErasedUser{User: b.User, Org: b.Org, At: e.At.UTC()}
	}
	return order.ErasedUser{User: b.User, Org: b.Org, At: b.FirstAt.UTC()}
}

// Text describes the entry.
func (b Erased) Text() string {
	return "the name and identifying details of user " + b.NameUser() + " were erased: " + b.Reason
}

// NameUser returns the user's pseudonym, with the organization if the erasure has one.
func (b Erased) NameUser() string {
	if b.Org == "" {
		return b.User
	}
	return b.User + " in organization " + b.Org
}

// Searched says that the entry's actor has searched the fingerprints of prompts.
type Searched struct {
	Like     string `json:"like,omitempty"` // whose prompts were looked for; "": a text
	Incident string `json:"incident,omitempty"`
	Found    int64  `json:"found"` // callers

	CommonText bool `json:"common_text,omitzero"` // the search included text that is common for the API key
}

// Text describes the entry.
func (b Searched) Text() string {
	like := "a sample text"
	if b.Like != "" {
		like = "those of " + b.Like
	}
	if b.CommonText {
		like += ", including common text,"
	}
	return "a search for prompts similar to " + like + " found " + words.Plural(b.Found, "caller")
}

// Exported says that the entry's actor has exported the requests that match these filters.
type Exported struct {
	Since      time.Time `json:"since,omitzero"`
	Until      time.Time `json:"until"`
	Model      string    `json:"model,omitempty"`
	Org        string    `json:"org,omitempty"`
	Outcomes   []string  `json:"outcomes,omitempty"`
	Correction string    `json:"correction,omitempty"`
	OneCaller  bool      `json:"one_caller,omitzero"` // The ledger does not say which.
}

// Text describes the entry.
func (b Exported) Text() string {
	from := ""
	if !b.Since.IsZero() {
		from = " from " + b.Since.Format(time.RFC3339)
	}
	return "requests" + from + " until " + b.Until.Format(time.RFC3339) + " were exported"
}

// Log is what follows from the entries. The zero value is empty.
type Log struct {
	unmasked    recent
	lookedUp    recent
	transcripts recent // holds incidents and cases in place of users
	erased      []order.ErasedUser
}

// recent holds, by operator, the users about whom they have learned something lately.
type recent map[string][]learned

type learned struct {
	user string
	at   time.Time
}

// add also forgets what is older than span.
func (r *recent) add(operator, user string, at time.Time, span time.Duration) {
	if *r == nil {
		*r = recent{}
	}
	kept := slices.DeleteFunc((*r)[operator], func(l learned) bool { return at.Sub(l.at) >= span })
	(*r)[operator] = append(kept, learned{user, at})
}

// within returns an operator's users of the last span.
func (r recent) within(operator string, now time.Time, span time.Duration) (users []string) {
	for _, l := range r[operator] {
		if now.Sub(l.at) < span {
			users = append(users, l.user)
		}
	}
	return users
}

// Unmask folds an entry.
func (l *Log) Unmask(e ledger.Entry, b Unmasked) (apply func(), err error) {
	return func() { l.unmasked.add(b.For, b.User, e.At, Shown) }, nil
}

// LookUp folds an entry.
func (l *Log) LookUp(e ledger.Entry, b LookedUp) (apply func(), err error) {
	return func() { l.lookedUp.add(e.Actor, b.User, e.At, LookUpSpan) }, nil
}

// Erase folds an entry. It ends what was unmasked about the user.
func (l *Log) Erase(e ledger.Entry, b Erased) (apply func(), err error) {
	return func() {
		l.erased = append(l.erased, b.Identify(e))
		for operator, list := range l.unmasked {
			l.unmasked[operator] = slices.DeleteFunc(list, func(x learned) bool { return x.user == b.User })
		}
	}, nil
}

// MaySee reports whether a user is unmasked for an operator.
func (l *Log) MaySee(operator, user string, now time.Time) bool {
	return slices.Contains(l.unmasked.within(operator, now, Shown), user)
}

// LookUps returns the users that an operator has looked up by name within LookUpSpan.
func (l *Log) LookUps(operator string, now time.Time) []string {
	return l.lookedUp.within(operator, now, LookUpSpan)
}

// Erasures returns the erased users in the order of their entries. The list must not be changed.
func (l *Log) Erasures() []order.ErasedUser { return slices.Clip(l.erased) }

// MapErasures returns when each erased user was last erased.
func (l *Log) MapErasures() order.ErasedUsers { return order.IndexErasedUsers(l.erased) }
