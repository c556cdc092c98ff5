package record

import (
	"slices"

	"andon/correction"
	"andon/internal/domain/spend"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// PreviewQuestion asks what each of several corrections would have done, without the others.
type PreviewQuestion struct {
	Corrections []correction.Correction
	Beside      Beside
	Lists       correction.Lists
	Now         correction.Span
	Pseudonyms  *Pseudonyms                                          // required
	Tariff      func(model, derivative, version string) spend.Tariff // may be nil
}

// ProfileGroup stands for the records that agree in the first four fields.
type ProfileGroup struct {
	Profile       string
	WasRestricted bool // Their outcome is one of RestrictedOutcomes.
	CalledTools   bool
	HasNumber     bool // The first release recorded none.

	Requests    int64
	First, Last int64    // when they began, in Unix ns
	Users       []uint64 // the pseudonyms that identify their users in any spelling; they may repeat
}

// AddUsers adds the users of a record, given as Row.Names and Row.Users.
func (g *ProfileGroup) AddUsers(names uint8, users []uint64) error {
	x := row{names: names}
	copy(x.users[:], users)
	if !x.sound(1) {
		return errRow
	}
	for i := range x.written() {
		g.Users = append(g.Users, x.user(i))
	}
	return nil
}

// RowPreview computes previews from the groups and rows that a database has selected, with the code that previews from
// a Recorder. Only the replay of a rate limit keeps rows in memory. It is not safe for concurrent use.
type RowPreview struct {
	reader         RowReader
	workers        []*worker // one for each correction
	hasLimit       bool      // One of them is a rate limit.
	othersNeedRows bool      // Corrections in force can treat the calls of a profile differently.

	replayed  segment
	positions map[string]uint32 // of the profiles in replayed
	keptBytes int               // about how much memory those profiles take
}

const (
	maxReplayedProfiles = 64 << 20 // bytes
	profileOverhead     = 768      // bytes of an unpacked profile without its texts, rounded up
)

// NewRowPreview starts the previews. It fails if a correction cannot be compiled.
func NewRowPreview(q *PreviewQuestion) (*RowPreview, error) {
	r := &Recorder{cfg: Config{Tariff: q.Tariff}, names: q.Pseudonyms}
	v := &RowPreview{positions: map[string]uint32{}}
	v.othersNeedRows = !q.Beside.AllOrgs && q.Beside.needsRows() // An audience does not depend on other corrections.
	for _, c := range q.Corrections {
		p, err := r.planPreview(c, q.Beside, q.Lists, q.Now)
		if err != nil {
			return nil, err
		}
		p.replayNote = "the preview replays the recorded requests against the rate limit, starting from zero usage"
		v.hasLimit = v.hasLimit || c.Kind == correction.Rate
		v.workers = append(v.workers, newWorker(p))
	}
	return v, nil
}

// needsRows reports whether a correction in force can treat the calls of a profile differently.
func (b Beside) needsRows() (found bool) {
	if b.Policy == nil || b.Policy.Len() > mostInForce {
		return false
	}
	b.Policy.Each(func(r *correction.Rule) bool {
		c := r.Correction
		found = c.Mode != correction.Shadow && (!ofProfiles(c) || c.Params.Clamp != nil)
		return !found
	})
	return found
}

// hasPlan reports whether the plan of any correction passes a test.
func (v *RowPreview) hasPlan(passes func(*plan) bool) bool {
	return slices.ContainsFunc(v.workers, func(w *worker) bool { return passes(w.p) })
}

// NeedsRows reports whether all records must be added one by one, because a group cannot show what a correction does.
func (v *RowPreview) NeedsRows() bool {
	return v.hasLimit || v.NeedsPseudonyms() || v.hasPlan(func(p *plan) bool {
		return !p.byProfile || p.rules != nil || p.itself && v.othersNeedRows
	})
}

// NeedsRestrictedRows reports whether the records with RestrictedOutcomes must be added one by one, because a group
// cannot show which of them the corrections in force still restrict.
func (v *RowPreview) NeedsRestrictedRows() bool { return v.othersNeedRows }

// NeedsPseudonyms reports whether a correction depends on users or addresses, so that the question must have the
// gateways' pseudonyms.
func (v *RowPreview) NeedsPseudonyms() bool {
	return v.hasPlan(func(p *plan) bool {
		return slices.Contains(p.dims, known{dim: "users"}) || slices.Contains(p.dims, known{dim: "ips"})
	})
}

// NeedsUserNames reports whether a correction has a list of users or a percentage of callers. Only the process that
// served a request knows the name that these need.
func (v *RowPreview) NeedsUserNames() bool {
	return v.hasPlan(func(p *plan) bool { return p.known != nil || p.share != nil })
}

// AddGroup counts a group of records. It must not be used if NeedsRows is true.
func (v *RowPreview) AddGroup(g *ProfileGroup) error {
	p, err := readProfile(g.Profile)
	if err != nil || !p.isPreviewed() {
		return err
	}
	sample := row{at: g.First, calls: uint16(flag(g.CalledTools)), call: uint64(flag(g.HasNumber))}
	if g.WasRestricted {
		sample.outcome = Refused
	}
	for _, w := range v.workers {
		var t tally
		w.countRecorded(&t, p, &sample, g.Requests)
		w.latest = max(w.latest, g.Last)
		e := w.adjustImpact(w.judge(p, &sample), p, &sample, g.Requests)
		if w.countImpact(e, &t, p, &sample, g.Requests) {
			for _, user := range g.Users {
				w.countUser(user, &t, p)
			}
		}
		w.foldTally(p, &t)
	}
	return nil
}

// AddRow counts one record.
func (v *RowPreview) AddRow(from *Row) error {
	p, f, err := v.reader.unpack(from)
	if err != nil {
		return err
	}
	if v.hasLimit {
		v.keepForReplay(p, f)
	}
	for _, w := range v.workers {
		if w.p.c.Kind != correction.Rate {
			w.segment(0, f.s)
			w.foldTallies()
		}
	}
	return nil
}

// keepForReplay copies what a rate limit needs of a record.
func (v *RowPreview) keepForReplay(p *profile, f found) {
	s := &v.replayed
	position, isKept := v.positions[p.key]
	if !isKept {
		position = uint32(len(s.profiles))
		v.positions[p.key] = position
		v.keptBytes += len(p.key) + profileOverhead
		s.profiles = append(s.profiles, p)
	}
	x := *f.x
	x.profile = position
	s.setTexts(&x, nil, nil, f.s.billing(f.x))
	s.rows = append(s.rows, x)
}

// IsFull reports whether the replay has no memory for further rows.
func (v *RowPreview) IsFull() bool { return v.keptBytes > maxReplayedProfiles }

// Finish returns the previews in the order of the corrections. They have no running requests or jobs.
func (v *RowPreview) Finish() []*order.Preview {
	return slicesx.Map(v.workers, func(w *worker) *order.Preview {
		if w.p.c.Kind == correction.Rate {
			w = w.p.judgeSegments([]segment{v.replayed})
		}
		return w.report()
	})
}
