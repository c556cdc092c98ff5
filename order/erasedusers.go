package order

import (
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/timex"
)

// ErasedUser says that gateways have to delete what they knew about a user at some time.
type ErasedUser struct {
	User string    `json:"user"`          // a pseudonym
	Org  string    `json:"org,omitempty"` // "": in every organization; anything else needs ErasureOrgProtocol
	At   time.Time `json:"at"`
}

// ErasureOrgProtocol is the protocol that an erasure for one organization needs. An older gateway would ignore the
// organization, and erase every namesake.
const ErasureOrgProtocol = 8

// Covers reports whether the erasure applies to data of an organization.
func (e ErasedUser) Covers(org string) bool { return e.Org == "" || e.Org == org }

// Whom returns the user that was erased.
func (e ErasedUser) Whom() OrgUser { return OrgUser{Org: e.Org, User: ParsePseudonym(e.User)} }

// OrgUser is an end user of one organization, or of all if Org is empty.
type OrgUser struct {
	Org  string
	User uint64 // a pseudonym
}

// ParsePseudonym returns the number of a pseudonym such as ~3f9a0c1d5e7b2468, whose "~" may be missing. For any other
// text it returns 0, which no user has.
func ParsePseudonym(pseudonym string) uint64 {
	number, err := strconv.ParseUint(strings.TrimPrefix(pseudonym, "~"), 16, 64)
	if err != nil {
		return 0
	}
	return number
}

// ErasedUsers says when end users were last erased. Every store asks it whose data has to go, so that all of them
// tell namesakes apart in the same way.
type ErasedUsers map[OrgUser]time.Time

// IndexErasedUsers returns the index of some erasures.
func IndexErasedUsers(erasures []ErasedUser) ErasedUsers {
	index := make(ErasedUsers, len(erasures))
	for _, e := range erasures {
		if whom := e.Whom(); whom.User != 0 {
			index[whom] = timex.Later(index[whom], e.At)
		}
	}
	return index
}

// Has reports whether an organization's user was erased.
func (index ErasedUsers) Has(org string, user uint64) bool {
	_, isErasedEverywhere := index[OrgUser{User: user}]
	_, isErasedThere := index[OrgUser{Org: org, User: user}]
	return isErasedEverywhere || isErasedThere
}

// FindLast returns when an organization's user was last erased, or the zero time.
func (index ErasedUsers) FindLast(org string, user uint64) time.Time {
	return timex.Later(index[OrgUser{User: user}], index[OrgUser{Org: org, User: user}])
}

// Covers reports whether an erasure applies to what an organization's user did at some time.
func (index ErasedUsers) Covers(org, pseudonym string, at time.Time) bool {
	last := index.FindLast(org, ParsePseudonym(pseudonym))
	return !last.IsZero() && !at.After(last)
}

// CoversInAny is Covers for data that belongs to one of several organizations. If none is known, the data may belong
// to any erased user of that name.
func (index ErasedUsers) CoversInAny(orgs []string, pseudonym string, at time.Time) bool {
	user := ParsePseudonym(pseudonym)
	if len(orgs) == 0 {
		for whom, last := range index {
			if whom.User == user && !at.After(last) {
				return true
			}
		}
	}
	for _, org := range orgs {
		if index.Covers(org, pseudonym, at) {
			return true
		}
	}
	return false
}
