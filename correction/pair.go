package correction

import "strings"

// An entry of a list of users can name the user's organization too, as in "u-17 (org acme)". Such a pair matches only
// that organization's user.

// PairProtocol is the protocol that a gateway needs for a list with pairs.
const PairProtocol = 8

const pairInfix = " (org "

// JoinPair returns the entry for a user of an organization, or for the user of every organization if org is empty.
func JoinPair(org, user string) string {
	if org == "" {
		return user
	}
	return user + pairInfix + org + ")"
}

// SplitPair is the inverse of JoinPair.
func SplitPair(entry string) (org, user string) {
	inner, isClosed := strings.CutSuffix(entry, ")")
	if !isClosed {
		return "", entry
	}
	user, org, isPair := strings.CutLast(inner, pairInfix)
	if !isPair || user == "" || org == "" {
		return "", entry
	}
	return org, user
}

// FoldEntry is FoldUser for an entry that may be a pair. The organization keeps its spelling.
func FoldEntry(entry string) string {
	org, user := SplitPair(entry)
	folded := FoldUser(user)
	if folded == "" {
		return ""
	}
	return JoinPair(org, folded)
}

// hasUser reports whether a list of users has an organization's user.
func (l *namedList) hasUser(org, user string) bool {
	if !l.HasPairs() {
		return l.Has(user)
	}
	posingAs, _ := SplitPair(user) // A name in the form of a pair must not match another organization's entry.
	return posingAs == "" && l.Has(user) || org != "" && l.Has(JoinPair(org, user))
}
