// Package reviewed lists the agent sessions whose steps a gateway has kept for a session filter. A gateway that starts
// later thus knows that a prompt continues such a session, and that its review lacks steps.
//
// A session is named by a keyed hash. Each gateway keeps its list on its disk, and the control plane keeps one for all.
package reviewed

import (
	"encoding/binary"
	"slices"

	"andon/order"
)

// Subject is where gateways send a [Request].
const Subject = order.SubjectQuotaTo + ".reviewed-sessions"

// FileName is the name of a stored list.
const FileName = "reviewed-sessions"

// MaxSessions is the length of a full list.
const MaxSessions = 1 << 16

// Request adds sessions to the control plane's list. Without any, it asks for that list.
type Request struct {
	Gateway  string `json:"gateway"`
	Sessions []byte `json:"sessions,omitempty"` // an encoded List
}

// List has the hashes of sessions, oldest first.
type List []uint64

// Plus returns a new list that ends with more sessions. It drops the oldest ones beyond MaxSessions.
func (l List) Plus(more List) List {
	sorted := slices.Sorted(slices.Values(more))
	sum := slices.DeleteFunc(slices.Clone(l), func(session uint64) bool {
		_, isRepeated := slices.BinarySearch(sorted, session)
		return isRepeated
	})
	sum = append(sum, more...)
	return sum[max(len(sum)-MaxSessions, 0):]
}

// Encode returns 8 bytes for each session.
func (l List) Encode() []byte {
	data := make([]byte, 0, 8*len(l))
	for _, session := range l {
		data = binary.BigEndian.AppendUint64(data, session)
	}
	return data
}

// Decode reads up to MaxSessions sessions, and ignores an incomplete one at the end.
func Decode(data []byte) (l List) {
	for len(data) >= 8 && len(l) < MaxSessions {
		l = append(l, binary.BigEndian.Uint64(data))
		data = data[8:]
	}
	return l
}
