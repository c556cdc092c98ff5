package regression

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"
)

const (
	// minResponses is how many responses it takes to say that most are declined.
	minResponses = 20

	// ignoredUsers is how many users cannot cause a rise by themselves, however often they retry.
	ignoredUsers = 2

	// An earlier rate below minHidingShare hides no rise to a majority, so it is kept after a fall.
	minHidingShare = 0.25

	// A slot ends once it has lasted for slotTime and has slotResponses. The slots of a quiet key thus span more time,
	// and a slot of a busy key has whole reports of the gateways.
	slotTime      = 10 * time.Second
	slotResponses = 10
	maxSlots      = 16

	// The earlier responses lose half of their weight each day, as long as minHalved are left.
	halfLife  = 24 * time.Hour
	minHalved = 1000
)

// keyHistory has the responses of an API key since its rate last changed clearly. A rise can begin with any slot, and
// is compared with everything before that slot.
type keyHistory struct {
	Earlier  Rate   // of the responses before the first slot
	Slots    []slot // The oldest comes first.
	HalvedAt time.Time
	SeenAt   time.Time
}

// slot has some consecutive responses.
type slot struct {
	Rate   Rate
	Since  time.Time
	Users  leaders[uint8] // The name is one byte of a checksum, which tells a few users apart and identifies none.
	Models leaders[string]
}

// addResponses adds responses to the newest slot, or to a new one.
func (h *keyHistory) addResponses(r *Responses) {
	h.SeenAt = r.At
	if len(h.Slots) == 0 || h.Slots[len(h.Slots)-1].isComplete(r.At) {
		h.beginSlot(r.At)
	}
	newest := &h.Slots[len(h.Slots)-1]
	newest.Rate = newest.Rate.plus(r.Rate)
	if r.Events == 0 {
		return
	}
	newest.Models.add(r.Model, r.Events)
	if r.User != "" {
		newest.Users.add(uint8(crc32.ChecksumIEEE([]byte(r.User))), r.Events)
	}
}

// isComplete reports whether further responses belong into a new slot, also after the clock was set back.
func (s *slot) isComplete(now time.Time) bool {
	return s.Rate.Trials >= slotResponses && now.Sub(s.Since).Abs() >= slotTime
}

// beginSlot adds an empty slot, and moves the oldest into the earlier responses if there are too many.
func (h *keyHistory) beginSlot(now time.Time) {
	if len(h.Slots) == maxSlots {
		h.Earlier = h.Earlier.plus(h.Slots[0].Rate)
		h.Slots = slices.Delete(h.Slots, 0, 1)
	}
	h.Slots = append(h.Slots, slot{Since: now})
	if now.Sub(h.HalvedAt).Abs() >= halfLife && h.Earlier.Trials >= 2*minHalved {
		h.Earlier = Rate{Events: h.Earlier.Events / 2, Trials: h.Earlier.Trials / 2}
		h.HalvedAt = now
	}
}

// findClearestSplit returns the slot with which the rate has changed most clearly, and the rates before and since.
// measure returns the evidence of one split. The slot is -1 if no split has enough.
func (h *keyHistory) findClearestSplit(measure func(Rise) evidence) (first int, clearest Rise) {
	split := Rise{Measure: Declined, Before: h.Earlier}
	for i := range h.Slots {
		split.After = split.After.plus(h.Slots[i].Rate)
	}
	first = -1
	needed := overwhelmingEvidence
	for i := 0; split.After.Trials >= minResponses; i++ {
		if found := measure(split); found.shows(needed) {
			needed = found.deviations
			first = i
			clearest = split
		}
		split.Before = split.Before.plus(h.Slots[i].Rate)
		split.After = split.After.minus(h.Slots[i].Rate)
	}
	return first, clearest
}

// findRise reports whether most of the latest responses are declined, for several users, and clearly fewer were before.
func (h *keyHistory) findRise() (KeyRise, bool) {
	first, rise := h.findClearestSplit(func(split Rise) evidence {
		if 2*split.After.Events <= split.After.Trials {
			return evidence{}
		}
		return weigh([]Rise{split})
	})
	if first < 0 {
		return KeyRise{}, false
	}
	var users leaders[uint8]
	var models leaders[string]
	for i := first; i < len(h.Slots); i++ {
		users.merge(h.Slots[i].Users)
		models.merge(h.Slots[i].Models)
	}
	ofOthers := rise
	for _, user := range users[:min(len(users), ignoredUsers)] {
		ofOthers.After = ofOthers.After.minus(Rate{Events: user.Declined, Trials: user.Declined})
	}
	if ofOthers.After.Events < minEvents || !weigh([]Rise{ofOthers}).shows(strongEvidence) {
		return KeyRise{}, false
	}
	// A slot is dated by its first report, and the slot before it may already have the first declined responses.
	since := h.Slots[max(first-1, 0)].Since.Add(-slotTime)
	return KeyRise{Rise: rise, Model: models[0].Name, Since: since, FoundAt: h.SeenAt}, true
}

// followFall forgets the responses from before a clear fall, because their high rate would hide the next rise.
func (h *keyHistory) followFall() {
	first, _ := h.findClearestSplit(func(split Rise) evidence {
		if split.Before.share() < minHidingShare {
			return evidence{}
		}
		return weigh([]Rise{{Before: split.After, After: split.Before}})
	})
	if first >= 0 {
		h.Earlier = Rate{}
		h.Slots = slices.Delete(h.Slots, 0, first)
	}
}

// maxLeaders limits the users, and the models, that a slot counts separately.
const maxLeaders = 8

// leaders has the users or the models with the most declined responses, in that order.
type leaders[Name comparable] []leader[Name]

// leader is a user or a model with its declined responses.
type leader[Name comparable] struct {
	Name     Name
	Declined int64
}

// add counts declined responses. If there is no room for a new name, it replaces the one with the fewest.
func (l *leaders[Name]) add(name Name, declined int64) {
	position := slices.IndexFunc(*l, func(other leader[Name]) bool { return other.Name == name })
	if position < 0 {
		position = min(len(*l), maxLeaders-1)
		*l = append((*l)[:position], leader[Name]{Name: name})
	}
	(*l)[position].Declined += declined
	slices.SortStableFunc(*l, func(a, b leader[Name]) int { return cmp.Compare(b.Declined, a.Declined) })
}

// merge adds the counts of other leaders.
func (l *leaders[Name]) merge(others leaders[Name]) {
	for _, other := range others {
		l.add(other.Name, other.Declined)
	}
}
