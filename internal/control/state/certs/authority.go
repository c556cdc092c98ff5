// Package certs is the state of gateways' certificates, computed from the ledger: the
// certificate authorities, join tokens, and the credentials that gateways got for them. A join
// token gives one credential, and a gateway has at most one that is valid.
//
// A method that takes an entry checks it and returns the function that applies it, which cannot
// fail. The package does no I/O and has no secrets.
package certs

import (
	"fmt"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/ledger"
)

// Authorities are the CAs that sign the certificates of gateways.
type Authorities struct {
	Current string // fingerprint; "": the only one there is
	Next    *Announced
	Past    []Withdrawn // withdrawn, oldest first
	Told    map[string]bool
}

// Announced is an announced CA.
type Announced struct {
	entry.CAAnnounced
	By      string
	At      time.Time
	Overdue bool
}

// Withdrawn is a withdrawn CA.
type Withdrawn struct {
	entry.CAWithdrawn
	By string
	At time.Time
}

// Announce starts a change of the CA.
func (a *Authorities) Announce(e ledger.Entry, b entry.CAAnnounced) (func(), error) {
	if a.Next != nil || len(b.Authority) != 64 || len(b.Former) != 64 || b.Authority == b.Former || b.IssuesFrom.IsZero() {
		return nil, fmt.Errorf("certificate authority %q cannot replace %q: %w", b.Authority, b.Former, api.ErrInconsistent)
	}
	return func() { a.Next = &Announced{CAAnnounced: b, By: e.Actor, At: e.At.UTC()} }, nil
}

// Withdraw ends a change: one of the two CAs is no longer trusted.
func (a *Authorities) Withdraw(e ledger.Entry, b entry.CAWithdrawn) (func(), error) {
	n := a.Next
	if n == nil || b.Remains == "" || n.Remains(b.Authority) != b.Remains {
		return nil, fmt.Errorf("certificate authority %q is not part of a rotation: %w", b.Authority, api.ErrInconsistent)
	}
	return func() {
		a.Current, a.Next = b.Remains, nil
		a.Past = append(a.Past, Withdrawn{b, e.Actor, e.At.UTC()})
	}, nil
}

// MarkOverdue records that the former CA was not withdrawn in time.
func (a *Authorities) MarkOverdue(e ledger.Entry, b entry.CAOverdue) (func(), error) {
	if a.Next == nil || a.Next.Former != b.Authority {
		return nil, fmt.Errorf("certificate authority %q is not being replaced: %w", b.Authority, api.ErrInconsistent)
	}
	return func() { a.Next.Overdue = true }, nil
}

// WarnOfEnd records that operators were told that a CA expires.
func (a *Authorities) WarnOfEnd(e ledger.Entry, b entry.CAEnding) (func(), error) {
	return func() {
		if a.Told == nil {
			a.Told = map[string]bool{}
		}
		a.Told[b.Key()] = true
	}, nil
}

// Remains returns the CA that is left when withdrawn is withdrawn; "" if withdrawn is
// neither of the two.
func (n *Announced) Remains(withdrawn string) string {
	switch withdrawn {
	case n.Former:
		return n.Authority
	case n.Authority:
		return n.Former
	}
	return ""
}
