package limit

import (
	"encoding/json/v2"
	"errors"
	"math"
	"slices"
)

// The kinds of a Message.
const (
	kindBeacon  = "beacon"  // aggregator → all: it is running
	kindReport  = "report"  // gateway → aggregator: its claims, and what it needs
	kindGrant   = "grant"   // aggregator → gateway: the answer to a report
	kindCopy    = "copy"    // aggregator → deputy: claims that have changed; aggregator → its successor: all claims
	kindConfirm = "confirm" // deputy → aggregator: how many copies have arrived
	kindNotes   = "notes"   // to all: see Node.Spread
)

// The kinds of a Message with which a gateway catches up on agent sessions. A Node does not take them.
const (
	KindCatchUp  = "catch-up" // a gateway that has started → another one
	KindSnapshot = "snapshot" // a part of the answer
)

// Size limits of messages, and of what they make a gateway store.
const (
	maxMessage   = 1 << 20 // bytes
	maxName      = 128     // bytes
	maxMembers   = 1 << 14
	maxClaims    = 1 << 22 // claims and distinct values at the aggregator
	maxAmount    = 1 << 48 // so that the claims of all gateways can be added
	messageNotes = 500
	maxNotes     = 1 << 15 // that wait to be sent
)

// Process identifies one run of a gateway.
type Process struct {
	Name string `json:"name"`
	Boot string `json:"boot"`
}

// Message is what Nodes exchange besides a [Word].
type Message struct {
	Kind    string  `json:"kind"`
	From    Process `json:"from"`
	To      Process `json:"to,omitzero"`  // zero: all gateways
	Seq     uint64  `json:"seq,omitzero"` // numbers reports and copies
	Entries []entry `json:"entries,omitempty"`
	Notes   []note  `json:"notes,omitempty"`

	Sessions [][]byte `json:"sessions,omitempty"` // the records of a snapshot

	Ready  bool    `json:"ready,omitzero"`  // the aggregator has collected the counts, and grants quota
	Rank   uint64  `json:"rank,omitzero"`   // of two aggregators, the one with the lower rank stays
	Size   int     `json:"size,omitzero"`   // gateways in the fleet
	Deputy Process `json:"deputy,omitzero"` // zero in a beacon: every gateway has to report
}

// entry is what a message says about one bucket.
type entry struct {
	Hash     Hash     `json:"h"`
	N        int64    `json:"n,omitzero"` // a gateway's claim; in a grant, the sum of the other claims
	Reserved int64    `json:"r,omitzero"` // the part of N that might not be used
	Window   int64    `json:"w,omitzero"` // in a copy, the time until the claim expires
	Limit    int64    `json:"l,omitzero"`
	Need     int64    `json:"q,omitzero"`  // quota that a request waits for; in a grant, all that is granted
	Extra    int64    `json:"x,omitzero"`  // quota that later requests will probably need
	Restored bool     `json:"k,omitzero"`  // N includes the counts of the gateway's previous process
	Values   []uint64 `json:"v,omitempty"` // distinct values that were seen; in a grant, those that are admitted
	Asked    []uint64 `json:"a,omitempty"` // distinct values that requests wait for; in a grant, those that are refused
	Of       Process  `json:"of,omitzero"` // in a copy, the owner of the claim
}

// note is data that one gateway sends to all others.
type note struct {
	Boot string `json:"b"` // of the sender
	Data []byte `json:"d"`
}

var errMessage = errors.New("another gateway's message about shared limits is malformed or too large")

// Encode returns the message as it is sent on the bus.
func (m *Message) Encode() ([]byte, error) { return json.Marshal(m) }

// DecodeMessage reads a message, and checks its size limits.
func DecodeMessage(data []byte) (m Message, err error) {
	if len(data) > maxMessage || json.Unmarshal(data, &m) != nil || m.From.Name == "" || max(len(m.From.Name), len(m.From.Boot)) > maxName ||
		m.Size < 0 || m.Size > maxMembers || m.Rank > maxAmount || len(m.Entries) > wordCounts || len(m.Notes) > messageNotes ||
		slices.ContainsFunc(m.Entries, entry.outOfRange) {
		return Message{}, errMessage
	}
	return m, nil
}

func (e entry) outOfRange() bool {
	return min(e.N, e.Reserved, e.Window, e.Limit, e.Need, e.Extra) < 0 || max(e.N, e.Reserved, e.Limit, e.Need, e.Extra) > maxAmount ||
		e.Window > 2*int64(maxWindow) || max(len(e.Of.Name), len(e.Of.Boot)) > maxName
}

// cut removes up to n items from the front of a list, and returns them.
func cut[T any](list *[]T, n int) []T {
	n = min(n, len(*list))
	front := (*list)[:n:n]
	if *list = (*list)[n:]; len(*list) == 0 {
		*list = nil
	}
	return front
}

func (w *Word) sound() bool {
	return w.Gateway != "" && len(w.Gateway) <= 64 && len(w.Boot) <= 64 && w.Parts > 0 && w.Parts <= maxParts && w.Part >= 0 && w.Part < w.Parts &&
		w.Round < math.MaxUint64/2 && len(w.Counts) <= wordCounts
}
