package record

import (
	"strings"
	"time"

	"andon/internal/domain/spend"
	"andon/order"
)

// RowSearch builds the answer to a question from the rows and groups that a database has selected, with the code that
// answers from a Recorder. It applies no filter of its own. It is not safe for concurrent use.
type RowSearch struct {
	w        *search
	reader   RowReader
	tariffs  map[string]spend.Tariff // by Pricing.Tariff
	sessions *sessionSums            // nil unless they are asked for
	changes  *changeCounter
}

// NewRowSearch starts an answer. Without pseudonyms, no user is found by name. Without tariff, no cost is known.
func NewRowSearch(q *order.RequestsAsk, names *Pseudonyms, tariff func(model, derivative, version string) spend.Tariff) *RowSearch {
	r := &Recorder{cfg: Config{Tariff: tariff}, names: names}
	s := &RowSearch{w: r.newSearch(q), tariffs: map[string]spend.Tariff{}}
	s.w.isStreamed = true
	switch {
	case q.Change != nil && q.Change.Count:
		s.changes = s.w.newChangeCounter()
	case q.Compare != nil, q.Usage != nil:
	case q.Sessions != nil:
		s.sessions = s.w.newSessionSums()
	default:
		s.w.isListing = true
	}
	return s
}

// Filter has the values of a question in the form of Row and Facts.
type Filter struct {
	Since, Until int64 // Unix ns
	SlotStart    int64 // Unix ns, from which the slots of usage count
	Org          string
	User         uint64 // the pseudonym that Who stands for
	Trace        string
	Kinds        []int
	WithoutModel bool // Requests without a model match too.
	Limit        int  // of the page
}

// Filter returns what the database has to select.
func (s *RowSearch) Filter() Filter {
	w := s.w
	f := Filter{Since: w.since, Until: w.until, SlotStart: w.slotStart, Org: w.findOrg(), User: w.user, Limit: w.limit}
	f.WithoutModel = w.matchesModel(&profile{})
	if w.trace != [16]byte{} {
		f.Trace = string(w.trace[:])
	}
	for kind, isWanted := range w.ends {
		if isWanted {
			f.Kinds = append(f.Kinds, kind)
		}
	}
	return f
}

// SplitID returns the Row.Boot and Row.Number of a request's ID. The number is 0 if the text is no such ID.
func SplitID(id string) (boot string, n uint64) {
	boot = id[:strings.LastIndexByte(id, '-')+1]
	return boot, number(id, boot)
}

// AddRow offers a row for the page. If the question is for agent sessions, pass all their rows, newest first.
func (s *RowSearch) AddRow(from *Row) error {
	p, f, err := s.reader.unpack(from)
	if err != nil {
		return err
	}
	if s.sessions == nil {
		s.w.remember(f)
		return nil
	}
	s.sessions.addCall(p, f)
	if len(s.w.tariffs) >= maxReadProfiles {
		clear(s.w.tariffs)
	}
	return nil
}

// AddChanged counts requests that got a change. They have the same Facts.Org, Facts.AnsweringModel and first user.
func (s *RowSearch) AddChanged(org, model string, user uint64, requests int64, seen order.SeenPeriod) {
	s.changes.add(org, model, user, requests, seen)
}

// Describe returns a row as it is listed.
func (s *RowSearch) Describe(from *Row) (order.RecordedRequest, error) {
	_, f, err := s.reader.unpack(from)
	if err != nil {
		return order.RecordedRequest{}, err
	}
	return s.w.recorder.describePriced(f), nil
}

// Finish returns the answer, with what the search has been given.
func (s *RowSearch) Finish() *order.Requests {
	out := newAnswer(s.w.q)
	if s.sessions != nil {
		out.Sessions = s.sessions.finish()
	}
	s.w.report(out)
	return out
}

// DescribeCaller returns a caller as answers name it, without totals. user is a pseudonym, or 0.
func DescribeCaller(org, key string, user uint64) order.RequestCaller {
	return caller{org, key, user}.describe()
}

// ConvertTime returns a time in Unix ns. Unlike UnixNano, it does not overflow.
func ConvertTime(t time.Time) int64 { return int64(t.Sub(time.Unix(0, 0))) }
