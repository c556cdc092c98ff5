package state

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/paged"
	"andon/ledger"
	"andon/order"
)

// Record is a correction with its history.
type Record struct {
	correction.Correction
	Revision     uint64    // of its last change
	Changed      time.Time // when that was
	CreatedBy    string
	Gone         string // "", "lifted" or "expired"
	History      []api.Change
	Measured     *entry.MeasuredBody // time to effect of Revision
	First        *entry.MeasuredBody // that of the command which applied it
	Ratification *Ratified           // required ratification
	Held         []string            // stops of dependent systems, applied first so that they use their fallback
	With         string              // the stop with which this one was applied; it is in that one's Held
	Learned      *Links              // linked accounts that a block has learned
	Receipts     []order.Receipt
	planVersion  int // see PlanOf

	loweredFrom string      // see AtHighestLevel
	lastRaise   *api.Change // the latest change to a higher level up to L4; nil: none

	LastLift *Lift // its last lift with unmet evals or criteria, or with an announcement; nil: none

	Replaced   bool      // it replaced others, which do not come back when it is lifted
	LiftedWith bool      // lifted by the command that lifted With
	replacedBy string    // see ReplacedBy
	unratified bool      // the entry of its lift says that it was not ratified in time; see Lapsed
	EndTold    time.Time // the end that operators were told about; zero: none
	weight     int
	place      int // see Position

	Verdict measure.Verdict // what the review of a hard stop has found
	counted counted

	listAtEnd *correction.ListSize // see MeasureList

	// KeptBy is the restoration or the eval for which this stop was created, to keep a faulty or untested version stopped. Such a stop
	// continues a part of the stop KeptFrom, so it restricts nobody further. Its copies for dependent systems have both too.
	KeptBy   string
	KeptFrom string

	Runs []string // the playbook runs that applied it

	Criteria []api.RestorationCriterion // replaced, never changed

	// PostponedExpiry is the expiry that binding criteria have taken out of the correction. Gateways expire a
	// correction by their own clocks, so they must not get it while a criterion is unmet.
	PostponedExpiry time.Time
	expiryCanWait   bool // see ExpiryAwaitsCriteria

	Drifts []VersionDrift // of a freeze; replaced, never changed

	// FrozenModels are the models that gateways had when a freeze of all models began. It is empty until a gateway changes.
	FrozenModels []string
}

// Lift is what the ledger notes about the lift of a correction.
type Lift struct {
	At       time.Time
	Entry    uint64
	Unmet    []recovery.Unmet
	Announce []string

	Overrides bool // an operator overrode binding criteria
}

// AsApplied reports whether no command has changed the correction since the one that applied it.
func (r *Record) AsApplied() bool {
	return !r.EndRecorded() && (len(r.History) == 1 || r.First == nil && r.History[len(r.History)-1].Action == "linked")
}

// FindAnswer returns what an operator's earlier command with an idempotency key has done; nil if there was none.
func (s *State) FindAnswer(actor, key string) *Answered { return paged.Get(&s.requests, actor+" "+key) }

// Answered is a command that had an idempotency key.
type Answered struct {
	Request    string // hash of the request
	Correction string // id of the resulting correction
}

func foldCreated(s *State, e ledger.Entry, b entry.CreatedBody, o *order.Order) (func(), error) {
	replace, err := s.foldReplaced(e, o, b.Correction.ID, b.Replaces)
	if err != nil {
		return nil, err
	}
	add, err := s.add(e, o, "created", b.Correction.Reason, b.Idempotency, b.Ratification, b.Correction)
	return func() {
		replace()
		add()
		made := s.Correction(b.Correction.ID)
		made.Held, made.Replaced = b.Held, len(b.Replaces) > 0
		made.KeptBy = b.KeptBy
		made.KeptFrom = b.KeptFrom
		s.summarize(made)
		made.Criteria = b.Criteria
		made.PostponedExpiry = b.PostponedExpiry
		made.expiryCanWait = b.ExpiryCanWait
		s.indexCriteria(made)
		s.indexRollback(made)
		for _, id := range b.Held {
			if one := s.Correction(id); one != nil {
				one.With = b.Correction.ID
				s.summarize(one)
			}
		}
		if b.With == "" && b.KeptBy == "" { // A command has one review, and a kept stop restricts nobody further.
			s.openStopReview(&b.Correction, e)
		}
	}, err
}

func foldAdopted(s *State, e ledger.Entry, b entry.AdoptedBody, o *order.Order) (func(), error) {
	if b.ID == "" || s.Adopted[b.ID] {
		return nil, fmt.Errorf("emergency order %q was already imported: %w", b.ID, api.ErrInconsistent)
	}
	o.Adopted = []string{b.ID}
	if b.ContentID != "" && b.ContentID != b.ID {
		o.Adopted = append(o.Adopted, b.ContentID)
	}
	add, err := s.add(e, o, "adopted", "emergency order by "+b.By, nil, b.Ratification, b.Corrections...)
	return func() {
		for _, id := range o.Adopted {
			s.Adopted[id] = true
		}
		add()
		for i := range b.Corrections {
			s.openStopReview(&b.Corrections[i], e)
		}
	}, err
}

// add puts corrections in force that were accepted together.
func (s *State) add(e ledger.Entry, o *order.Order, action, reason string, idem *entry.Idempotency, ru *entry.Ratification, cs ...correction.Correction) (func(), error) {
	records := make([]*Record, 0, len(cs))
	for _, c := range cs {
		if c.ID == "" || s.Correction(c.ID) != nil {
			return nil, fmt.Errorf("correction %q already exists: %w", c.ID, api.ErrInconsistent)
		}
		r := &Record{Correction: c, CreatedBy: e.Actor, planVersion: s.Plan.Version()}
		r.History = []api.Change{{At: e.At.UTC(), By: e.Actor, Action: action, Reason: reason, Entry: e.Seq}}
		r.weight = EncodedSize(&c)
		if ru != nil {
			r.Ratification = &Ratified{Ratification: *ru}
		}
		records = append(records, r)
		o.Put = append(o.Put, c.Ordered())
	}
	return func() {
		for _, r := range records {
			r.Revision, r.Changed = s.Revision, e.At.UTC()
			s.Weight += r.weight
			s.NCorrections = max(s.NCorrections, Number(r.ID, "c-"))
			s.Insert(r)
		}
		if idem != nil {
			paged.Set(&s.requests, e.Actor+" "+idem.Key, &Answered{idem.Request, records[0].ID})
		}
	}, nil
}

func foldChanged(s *State, e ledger.Entry, b entry.ChangedBody, o *order.Order) (func(), error) {
	r := s.Correction(b.ID)
	if r == nil || r.EndRecorded() {
		return nil, fmt.Errorf("correction %q is not active: %w", b.ID, api.ErrInconsistent)
	}
	_, action, _ := strings.Cut(e.Type, ".")
	next, gone := r.Correction, ""
	postponed := r.PostponedExpiry
	if e.Type == entry.TypeLifted || e.Type == entry.TypeExpired {
		gone = action
		o.Drop = []string{b.ID}
	} else {
		next.ExpiresAt, postponed = r.moveExpiry(&b)
		if !b.ReviewBy.IsZero() {
			next.ReviewBy = b.ReviewBy
		}
		if b.Reminder != "" {
			next.ReviewBy = b.ReviewBy
			next.HasDefaultReview = b.Reminder == entry.ReminderDefault
			next.NoReminder = b.Reminder == entry.ReminderNever
		}
		if e.Type == custody.TypeRaised {
			next.Params.Level, next.ReviewBy = b.Level, time.Time{} // the custody case replaces the review
		}
		next.Share = cmp.Or(b.Share, next.Share)
		if b.Except != nil {
			next.Except, next.Needs = b.Except, b.Needs
		}
		o.Put = []correction.Correction{next.Ordered()}
	}
	return func() {
		r.Correction, r.Gone, r.Measured, r.LiftedWith = next, gone, nil, gone == "lifted" && b.With != ""
		r.PostponedExpiry = postponed
		if gone != "" {
			defer s.ended(r)
		}
		if len(b.Unmet)+len(b.Announce) > 0 {
			r.LastLift = &Lift{At: e.At.UTC(), Entry: e.Seq, Unmet: b.Unmet, Announce: b.Announce, Overrides: b.Overrides}
		}
		if b.Ratification != nil {
			r.Ratification = &Ratified{Ratification: *b.Ratification, asker: e.Actor, asked: e.At.UTC()}
		}
		r.Revision, r.Changed = s.Revision, e.At.UTC()
		r.History = append(r.History, api.Change{At: e.At.UTC(), By: e.Actor, Action: action, Reason: b.Reason, Entry: e.Seq})
		if r.unratified = b.Unratified; b.Shortened {
			r.History[len(r.History)-1].Did = entry.DidShorten
		}
		if op := s.Operators[e.Actor]; e.Type == entry.TypeRatified && r.Ratification.Pending() && r.Consent().WhyNot(op.Person()) == "" {
			r.Ratification.By = append(r.Ratification.By, op.ID)
			if note := s.RelationshipsWith(op, r.CreatedBy, e.At); note != "" {
				r.Ratification.Notes = append(r.Ratification.Notes, op.Name+": "+note)
			}
		}
		s.Weight -= r.weight
		r.weight = 0
		if gone == "" {
			r.weight = EncodedSize(&next)
			s.Weight += r.weight
		}
		s.index(r)
	}, nil
}

func foldMeasured(s *State, e ledger.Entry, b entry.MeasuredBody, _ *order.Order) (func(), error) {
	return func() {
		for _, id := range b.Corrections {
			if r := s.Correction(id); r != nil && r.Revision == b.Revision {
				if r.Measured = &b; r.AsApplied() {
					r.First = &b
				}
				s.keepEffect(r, &b, e.Seq)
				s.summarize(r)
			}
		}
		s.learn(&b, e.At.UTC())
	}, nil
}

// ReplacedBy returns the ID of the pin that has ended this one by taking its place; "" if there is none.
func (r *Record) ReplacedBy() string { return r.replacedBy }
