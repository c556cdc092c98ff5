package entry

import (
	"strings"

	"andon/internal/lib/witness"
	"andon/ledger"
	"andon/order"
)

// Says describes the fork.
func (b *ForkedBody) Says() string {
	peer := b.Peer
	if b.Unnamed {
		peer = "an unverified gateway named " + peer
	}
	return "the audit log may have been tampered with, because gateway " + b.Gateway + " and " + peer + " were shown different versions of it"
}

// Two gateways that were shown different histories of the ledger detect it themselves, and
// report the evidence with their heartbeats. A single gateway cannot invent any: both notes
// are signed by keys of this ledger, and if their sizes differ, this ledger must contain
// one of the two histories but not the other. Valid evidence becomes an entry, once for
// each fork (see Covers), and is shown first for as long as a gateway reports it.
//
// It raises an alarm but stops no order, since that would protect nothing. Orders are
// chained and signed by their own key, so the ledger's key alone cannot lift anything. To
// refuse orders that loosen, a gateway would have to stay on a revision and miss every
// later stop. With a stolen order key, corrections could be lifted before the fork is
// noticed; with a stolen ledger key, a fork could be made to keep every stop in force for
// good.

// TypeWitnessForked is the type of the entry for a fork.
const TypeWitnessForked = "witness.forked"

type ForkedBody struct {
	Gateway string `json:"gateway"`           // that detected it
	Peer    string `json:"peer"`              // the other gateway
	Unnamed bool   `json:"unnamed,omitempty"` // the ledger does not know the peer's key: the fork is certain, but not which gateway saw it
	Key     string `json:"key"`               // the gateway's cosigning key
	order.Fork
}

// Pair identifies the two gateways, regardless of which detected the fork.
func (b *ForkedBody) Pair() string {
	return min(b.Gateway, b.Peer) + "\x00" + max(b.Gateway, b.Peer)
}

// Covers reports whether o adds nothing to b: it is about the same gateways, and has the same
// two checkpoints, or one of them and is no proof by itself.
func (b *ForkedBody) Covers(o *ForkedBody) bool {
	text := func(note string) string {
		text, _, _ := strings.Cut(note, "\n\n")
		return text
	}
	has := func(note string) bool { return text(note) == text(b.Own) || text(note) == text(b.Theirs) }
	own, theirs := has(o.Own), has(o.Theirs)
	return (own || theirs) && b.Pair() == o.Pair() && (own && theirs || !o.Evidence().Proven())
}

func (b *ForkedBody) Evidence() *witness.Fork {
	return &witness.Fork{Peer: b.Fork.Peer, PeerKey: b.PeerKey, Own: b.Own, Theirs: b.Theirs, LogKey: b.LogKey, PeerLogKey: b.PeerLogKey, Led: b.Led}
}

// Types of entries for a witness's cosigning key, and for an alarm that it raised.
const (
	TypeWitnessKnown   = ledger.TypeWitnessKnown
	TypeWitnessAlarmed = "witness.alarmed"
)

type KnownBody struct {
	Gateway string `json:"gateway,omitempty"`
	Outside string `json:"outside,omitempty"` // or the name of an external witness
	Key     string `json:"key"`               // C2SP vkey
}

type AlarmedBody struct {
	Gateway string `json:"gateway"`
	Detail  string `json:"detail"`
	Shown   string `json:"shown,omitempty"` // checkpoint that caused it
}
