package campaigns

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"andon/order"
)

const (
	shardCount      = 16
	maxShardCallers = 25_000 // A shard of this size drops the tenth that has been inactive longest.
	callerBytes     = 32     // A stored caller has its ID, its user and two times, each with 8 bytes.
)

// register says when any gateway first and last saw each caller.
type register [shardCount]shard

// shard is the part of the register that one file holds.
type shard struct {
	callers   map[uint64]activity
	isChanged bool // The file is out of date.
	isUrgent  bool // The file still has an erased user.
	savedAt   int64
}

// activity is what the register knows about a caller. last may be up to an hour early, which saves writes.
type activity struct {
	user        uint64
	first, last int64
	org         uint32 // See hashOrg. It is 0 in the files of earlier releases.
}

// hashOrg returns a number that tells a user from the namesakes in other organizations. It is never 0.
func hashOrg(org string) uint32 { return max(uint32(xxhash.Sum64String(org)), 1) }

// noteCaller records a request, given when its gateway first saw the caller. It returns when any gateway first did.
func (r *register) noteCaller(from sender, org string, first int64) int64 {
	sh := &r[from.caller%shardCount]
	known, ok := sh.callers[from.caller]
	if ok && known.first-first < minute && from.at-known.last < hour {
		return known.first
	}
	if ok {
		first = min(first, known.first)
	} else if len(sh.callers) >= maxShardCallers {
		sh.dropLeastActive()
	}
	sh.callers[from.caller] = activity{user: from.user, org: hashOrg(org), first: first, last: max(known.last, from.at)}
	sh.isChanged = true
	return first
}

// dropLeastActive makes room in a full shard. It copies the other callers to a new map, because a nearly full map
// doubles in size if entries are deleted and added all the time.
func (sh *shard) dropLeastActive() {
	ids := slices.SortedFunc(maps.Keys(sh.callers), func(a, b uint64) int {
		return cmp.Compare(sh.callers[a].last, sh.callers[b].last)
	})
	kept := make(map[uint64]activity, maxShardCallers)
	for _, id := range ids[len(ids)/10:] {
		kept[id] = sh.callers[id]
	}
	sh.callers = kept
}

// deleteInactive deletes the callers who were last seen before a time.
func (r *register) deleteInactive(before int64) {
	for i := range r {
		r[i].deleteCallers(func(a activity) bool { return a.last < before })
	}
}

// eraseUsers deletes the callers who were first seen before their user's erasure.
func (r *register) eraseUsers(erased order.ErasedUsers) {
	orgsByUser := map[uint64][]string{}
	for whom := range erased {
		orgsByUser[whom.User] = append(orgsByUser[whom.User], whom.Org)
	}
	isErased := func(a activity) bool {
		return slices.ContainsFunc(orgsByUser[a.user], func(org string) bool {
			mayBeOfOrg := org == "" || a.org == 0 || a.org == hashOrg(org)
			return mayBeOfOrg && a.first <= erased.FindLast(org, a.user).UnixMilli()
		})
	}
	for i := range r {
		if r[i].deleteCallers(isErased) {
			r[i].isUrgent = true
		}
	}
}

// deleteCallers deletes some callers, and reports whether there were any.
func (sh *shard) deleteCallers(isGone func(activity) bool) bool {
	before := len(sh.callers)
	maps.DeleteFunc(sh.callers, func(_ uint64, a activity) bool { return isGone(a) })
	hasDeleted := len(sh.callers) < before
	sh.isChanged = sh.isChanged || hasDeleted
	return hasDeleted
}

// timeBits is how many bits of a stored field hold its time. The other 16 hold one half of activity.org.
const timeBits = 48

// encodeCallers returns the content of a shard's file.
func encodeCallers(callers map[uint64]activity) []byte {
	data := make([]byte, 0, len(callers)*callerBytes)
	for id, a := range callers {
		first := uint64(a.first) | uint64(a.org>>16)<<timeBits
		last := uint64(a.last) | uint64(a.org)<<timeBits
		for _, field := range [...]uint64{id, a.user, first, last} {
			data = binary.LittleEndian.AppendUint64(data, field)
		}
	}
	return data
}

// decodeCallers reads a shard's file, and ignores an incomplete last caller.
func decodeCallers(data []byte) map[uint64]activity {
	read := binary.LittleEndian.Uint64
	callers := map[uint64]activity{}
	for ; len(data) >= callerBytes && len(callers) < maxShardCallers; data = data[callerBytes:] {
		first := read(data[16:])
		last := read(data[24:])
		callers[read(data)] = activity{
			user:  read(data[8:]),
			first: int64(first % (1 << timeBits)),
			last:  int64(last % (1 << timeBits)),
			org:   uint32(first>>timeBits<<16 | last>>timeBits),
		}
	}
	return callers
}
