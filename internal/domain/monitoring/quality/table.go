// Package quality keeps the marks and the ratings of each API key's responses, finds rises and their causes, and judges
// whether a correction has helped. It does no I/O.
//
// Guarantees:
//   - A key's responses are compared only with its own, so one customer's ratings say nothing about another's traffic.
//   - A rating counts for the time of its response.
//   - Memory is bounded. The key with the most ratings loses its oldest first, so a flood blinds nobody else.
package quality

import (
	"cmp"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/regression"
)

const (
	maxCells = 2_000_000 // of all keys

	// manyUsers is the number of users from which a rise must not come from one or two.
	manyUsers = 5

	// settleTime is how long a key is judged after its last event, because totals and ratings arrive apart.
	settleTime = time.Minute
)

// Caller is an API key with its organization.
type Caller = regression.Caller

// Source is what has produced a response.
type Source struct {
	Model    string // the configured model that was asked for, which is one deployment
	ServedBy string // the fallback that answered instead, if any
	Version  string
}

// Responses are some responses to one user, as a gateway has summed them up.
type Responses struct {
	Caller Caller
	Source Source
	User   string // a pseudonym, or empty
	At     time.Time
	Count  int64
	Marks  [len(mark.Checked)]regression.Rate
}

// Table has the recent responses of all keys. Its zero value is ready for use by one goroutine. Its fields are exported
// so that it can be stored.
type Table struct {
	Keys     map[Caller]*History
	Problems []*Problem // The oldest comes first.
	Gaps     []Period   // in which totals were lost
}

// Period is a span of time.
type Period struct{ From, To time.Time }

func (p Period) overlaps(from, to time.Time) bool { return !p.To.Before(from) && p.From.Before(to) }

// History has the responses of one key.
type History struct {
	Sources []Source
	Cells   []Cell // by their start
	Ratings map[RatingID]Rating
	Senders map[Sender]time.Time // since when the ratings of each are complete

	Users     []uint8  // the checksums of up to manyUsers users
	Unmatched []Period // whose late ratings were lost with their records
	JudgeTill time.Time
}

// Cell has the responses from one source in a short period.
type Cell struct {
	Start     int64 // in Unix seconds
	Source    int32 // an index in Sources
	Responses int64
	Marks     [len(mark.Checked)]regression.Rate
	Users     map[UserMark]int64 // the events of named users
}

// UserMark is a mark's position, and one byte of a checksum that tells a few users apart and identifies none.
type UserMark struct{ Mark, User uint8 }

func checksum(user string) uint8 { return uint8(crc32.ChecksumIEEE([]byte(user))) }

// findWidth returns how many seconds a cell of some age spans.
func findWidth(age time.Duration) int64 {
	switch {
	case age < 10*time.Minute:
		return 10
	case age < 2*time.Hour:
		return 60
	case age < 6*time.Hour:
		return 600
	}
	return 3600
}

// findStart returns the start of the cell that a time belongs to now. A cell widens only once all of the wider one is old.
func findStart(at int64, now time.Time) int64 {
	for _, width := range [...]int64{3600, 600, 60} {
		start := at - at%width
		if findWidth(now.Sub(time.Unix(start+width, 0))) >= width {
			return start
		}
	}
	return at - at%10
}

func (t *Table) openHistory(caller Caller) *History {
	if t.Keys == nil {
		t.Keys = map[Caller]*History{}
	}
	if t.Keys[caller] == nil {
		t.Keys[caller] = &History{}
	}
	return t.Keys[caller]
}

func (h *History) internSource(source Source) int32 {
	const maxSources = 256 // A provider can name any number of versions.
	at := slices.Index(h.Sources, source)
	if at < 0 && len(h.Sources) >= maxSources && source != (Source{Model: source.Model}) {
		return h.internSource(Source{Model: source.Model})
	}
	if at < 0 {
		at = len(h.Sources)
		h.Sources = append(h.Sources, source)
	}
	return int32(at)
}

// Add counts responses.
func (t *Table) Add(r *Responses, now time.Time) {
	h := t.openHistory(r.Caller)
	added := Cell{Start: findStart(r.At.Unix(), now), Source: h.internSource(r.Source), Responses: r.Count, Marks: r.Marks}
	user := checksum(r.User)
	if r.User != "" && len(h.Users) < manyUsers && !slices.Contains(h.Users, user) {
		h.Users = append(h.Users, user)
	}
	for i, rate := range r.Marks {
		if rate.Events == 0 || mark.Checked[i].Mark == mark.Declined { // Declined responses have their own test.
			continue
		}
		h.JudgeTill = now.Add(settleTime)
		if r.User != "" {
			added.addUser(UserMark{uint8(i), user}, rate.Events)
		}
	}
	h.addCell(&added)
}

func (c *Cell) addUser(user UserMark, events int64) {
	if c.Users == nil {
		c.Users = map[UserMark]int64{}
	}
	c.Users[user] += events
}

func (h *History) addCell(added *Cell) {
	at, exists := slices.BinarySearchFunc(h.Cells, added, func(c Cell, target *Cell) int {
		return cmp.Or(cmp.Compare(c.Start, target.Start), cmp.Compare(c.Source, target.Source))
	})
	if !exists {
		h.Cells = slices.Insert(h.Cells, at, *added)
		return
	}
	c := &h.Cells[at]
	c.Responses += added.Responses
	for i, rate := range added.Marks {
		c.Marks[i].Events += rate.Events
		c.Marks[i].Trials += rate.Trials
	}
	for user, events := range added.Users {
		c.addUser(user, events)
	}
}

// Tidy merges older cells, and forgets what is from before oldest or beyond the limits. It returns the table's size.
func (t *Table) Tidy(oldest, now time.Time) (size int) {
	isOver := func(p Period) bool { return p.To.Before(oldest) }
	t.Gaps = slices.DeleteFunc(t.Gaps, isOver)
	t.Problems = slices.DeleteFunc(t.Problems, func(p *Problem) bool { return p.FoundAt.Before(oldest) })
	for caller, h := range t.Keys {
		cells := h.Cells
		h.Cells = nil
		for _, c := range cells {
			if c.Start >= oldest.Unix() {
				c.Start = findStart(c.Start, now)
				h.addCell(&c)
			}
		}
		h.Unmatched = slices.DeleteFunc(h.Unmatched, isOver)
		h.forgetRatings(oldest)
		size += len(h.Cells)
		if len(h.Cells)+len(h.Ratings) == 0 {
			delete(t.Keys, caller)
		}
	}
	return t.dropIdleKeys(size) + t.trimRatings()
}

// dropIdleKeys forgets the keys that have been idle the longest while there are too many cells, and returns how many remain.
func (t *Table) dropIdleKeys(cells int) int {
	if cells <= maxCells {
		return cells
	}
	findLast := func(caller Caller) int64 {
		if all := t.Keys[caller].Cells; len(all) > 0 {
			return all[len(all)-1].Start
		}
		return 0
	}
	for _, caller := range slices.SortedFunc(maps.Keys(t.Keys), func(a, b Caller) int { return cmp.Compare(findLast(a), findLast(b)) }) {
		if cells > maxCells {
			cells -= len(t.Keys[caller].Cells)
			delete(t.Keys, caller)
		}
	}
	return cells
}
