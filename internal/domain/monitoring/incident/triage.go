package incident

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// Case is a triage case (t-1): signals that an operator assesses together. Custody cases are
// unrelated.
type Case struct {
	ID       string
	Title    string
	Status   string
	Severity Severity // the highest that its signals suggest, or the assessed one
	assessed bool
	Owner    string
	Marking  *Marking
	Exercise bool
	Signals  []string
	Incident string // incident that it became part of
	Closing  string // reason for closing
	ClosedBy string // the actor who closed it
	Of       string // the case that it duplicates
	Key      Key    // zero if an operator opened it
	Follows  string // the earlier case with the same key

	Finding *Finding // the result of a search from the case, or nil

	OpenedAt, ChangedAt, ClosedAt time.Time
	OpenedBy                      string
	LookedAt                      time.Time // when an operator first opened, assessed or closed it, or acted in its incident
	Entries                       []uint64

	Worse []uint64 // entries of signals since its last assessment that were worse than all before and than its severity
	named bool     // by the signal that opened it, not by an operator

	RenewedBy string // the signal with the latest new finding; see Renew

	position int // how many cases were opened before it
}

// Headline returns the title of a case: the newest one of its worst signal, if signals opened it.
func (b *Book) Headline(k *Case) string {
	if signal := b.FindMainSignal(k); signal != nil {
		return signal.Title
	}
	return k.Title
}

// FindMainSignal returns the first of a case's worst signals since its latest new finding. It returns nil if an
// operator has named the case, or has moved all its signals away.
func (b *Book) FindMainSignal(k *Case) *Signal {
	if !k.named || len(k.Signals) == 0 {
		return nil
	}
	signals := k.Signals[max(0, slices.Index(k.Signals, k.RenewedBy)):]
	worst := paged.Get(&b.signals, signals[0])
	for _, id := range signals {
		if s := paged.Get(&b.signals, id); s.Severity.Worse(worst.Severity) {
			worst = s
		}
	}
	return worst
}

// Renew makes an assessed case new again. signalID names the new finding, which becomes the headline, and may be empty.
func (k *Case) Renew(signalID string) {
	k.RenewedBy = cmp.Or(signalID, k.RenewedBy)
	if k.Status == CaseTriaged {
		k.Status = CaseNew
	}
}

// noteWorse notes a signal that is worse than what is known of the case, since an operator has to look at
// the case again. It is called before the signal changes the case.
func (k *Case) noteWorse(b *Book, at Severity, m Meta) {
	for _, id := range k.Signals {
		if !at.Worse(paged.Get(&b.signals, id).Severity) {
			return
		}
	}
	if at.Worse(k.Severity) {
		k.Worse = append(k.Worse, m.Seq)
	}
}

// The statuses of a case.
const (
	CaseNew      = "new"
	CaseTriaged  = "triaged"
	CasePromoted = "promoted" // it became an incident, or a part of one
	CaseDone     = "closed"
)

// CaseClosings lists the reasons for closing a case. They are used to rate the source of its
// signals: see Book.Outcomes.
var CaseClosings = []string{"true_positive", "false_positive", "duplicate", "benign", "near_miss", "test", "no_action", "exercise_ended"}

// MaxCaseSignals is how many signals of the ledger a case can have.
const MaxCaseSignals = 1000

// IsOpen reports whether there is a case, and it is neither closed nor part of an incident.
func (k *Case) IsOpen() bool { return k != nil && (k.Status == CaseNew || k.Status == CaseTriaged) }

// HasClosedItself reports whether there is a case, and Andon has closed it because its outage was over or its
// eval has passed.
func (k *Case) HasClosedItself() bool {
	return k != nil && k.Closing == CloseNoAction && k.ClosedBy == "control"
}

func (k *Case) entry(m Meta) {
	k.Entries = append(k.Entries, m.Seq)
	k.ChangedAt = m.At
}

// looked notes the first entry of an operator about the case. Triggers and defaults do not count.
func (k *Case) looked(m Meta) {
	if k.LookedAt.IsZero() && m.ByOperator() {
		k.LookedAt = m.At
	}
}

// takesIn reports whether a case accepts another signal.
func (b *Book) takesIn(k *Case) bool {
	return k != nil && len(k.Signals) < MaxCaseSignals && b.Active(k)
}

// Active reports whether a case is being worked on: while it is open or, after it became part of
// an incident, while that is open.
func (b *Book) Active(k *Case) bool {
	if k.Status == CasePromoted {
		return b.root(paged.Get(&b.incidents, k.Incident)).Status != StatusClosed
	}
	return k.IsOpen()
}

func (b *Book) addCase(k *Case) {
	paged.Set(&b.cases, k.ID, k)
	k.position = b.CountCases()
	paged.Append(&b.caseList, k.ID)
	b.current.trackCase(k)
}

func (k *Case) take(s *Signal) {
	s.Case = k.ID
	k.Signals = append(k.Signals, s.ID)
	if !k.assessed && s.Severity.Worse(k.Severity) {
		k.Severity = s.Severity
	}
}

// become makes the case a part of an incident.
func (k *Case) become(b *Book, in *Incident) {
	k.Status, k.Incident = CasePromoted, in.ID
	k.clearClosing()
	b.current.trackCase(k)
	in.Cases = append(in.Cases, k.ID)
	for _, id := range k.Signals {
		in.Subject.Add(paged.Get(&b.signals, id).Subject)
	}
}

// CaseSpec describes a case that an operator opens.
type CaseSpec struct {
	Title    string   `json:"title"`
	Signals  []string `json:"signals,omitempty"` // signals to move from other open cases
	Severity Severity `json:"severity,omitempty"`
	Owner    string   `json:"owner,omitempty"`
	Text     string   `json:"text,omitempty"`
	Marking  *Marking `json:"marking,omitempty"`
	Exercise bool     `json:"exercise,omitzero"`
}

// CaseOpened opens a case.
type CaseOpened struct {
	Case string `json:"case"`
	CaseSpec
}

// Type returns the entry's type.
func (*CaseOpened) Type() string { return "triage.opened" }

func (x *CaseOpened) take(b *Book, m Meta) (func(), error) {
	if err := b.next("case", x.Case, b.NextCase()); err != nil {
		return nil, err
	}
	if err := line("title", x.Title, MaxTitle); err != nil {
		return nil, err
	}
	if x.Severity != "" {
		if err := oneOf("severity", x.Severity, Severities); err != nil {
			return nil, err
		}
	}
	if err := optional("owner", x.Owner, MaxName); err != nil {
		return nil, err
	}
	if x.Text != "" {
		if err := text("text", x.Text, MaxText); err != nil {
			return nil, err
		}
	}
	if err := x.Marking.check("marking"); err != nil {
		return nil, err
	}
	k := &Case{ID: x.Case, Title: x.Title, Status: CaseNew, Severity: x.Severity, assessed: x.Severity != "", Owner: x.Owner, Marking: x.Marking, Exercise: x.Exercise,
		OpenedAt: m.At, OpenedBy: m.Actor}
	move, err := b.moves(k, x.Signals)
	if err != nil {
		return nil, err
	}
	return func() { b.addCase(k); move(m); k.entry(m); k.looked(m) }, nil
}

// moves checks that signals can be moved to a case, and returns the function that moves them.
func (b *Book) moves(k *Case, ids []string) (func(Meta), error) {
	if err := lines("signals", ids, MaxCaseSignals, MaxName); err != nil {
		return nil, err
	}
	if len(k.Signals)+len(ids) > MaxCaseSignals {
		return nil, &Error{Code: CodeFull, Field: "signals", Detail: fmt.Sprintf("Case %s would have %d signals, but the limit is %d. Move fewer signals.", k.ID, len(k.Signals)+len(ids), MaxCaseSignals)}
	}
	for i, id := range ids {
		at, s := fmt.Sprintf("signals[%d]", i), paged.Get(&b.signals, id)
		if s == nil {
			return nil, &Error{Code: CodeNotFound, Field: at, Detail: DescribeMissing("signal", id)}
		}
		if s.Exercise != k.Exercise {
			return nil, wrong(at, fmt.Sprintf("Exercises and real incidents cannot be mixed. Signal %s is %s, but the case is not.", id, realOrNot(s.Exercise)))
		}
		if s.Case == k.ID {
			return nil, wrong(at, "Signal "+id+" is already in case "+k.ID+".")
		}
		if old := paged.Get(&b.cases, s.Case); !old.IsOpen() {
			return nil, &Error{Code: CodeState, Field: at, Detail: "Signal " + id + " belongs to case " + old.ID + ", which is " + old.Status + ". You can move signals only out of open cases."}
		}
		if !k.Marking.narrower(s.Marking) {
			return nil, wrong(at, "Signal "+id+" is more confidential than the case, so moving it there would expose it. Use a case with the same visibility.")
		}
	}
	return func(m Meta) {
		for _, id := range ids {
			s := paged.Get(&b.signals, id)
			old := paged.Get(&b.cases, s.Case)
			old.Signals = slices.DeleteFunc(old.Signals, func(o string) bool { return o == id })
			if n := len(old.Entries); n == 0 || old.Entries[n-1] != m.Seq {
				old.entry(m)
			}
			k.take(s)
		}
	}, nil
}

// openCase returns an open case.
func (b *Book) openCase(id string) (*Case, error) {
	k := paged.Get(&b.cases, id)
	if k == nil {
		return nil, notFound("case", id)
	}
	if !k.IsOpen() {
		err := &Error{Code: CodeState, Detail: "Case " + id + " cannot be changed, because it is already " + k.Status + "."}
		if k.Status == CaseDone {
			err.Hint = "Reopen the case first: andon cases reopen " + id
		} else {
			err.Hint = "Continue in the case's incident: andon incidents show " + k.Incident
		}
		return nil, err
	}
	return k, nil
}

// findUnjudgedCase is openCase, but also returns a case that has closed itself. An operator can still give such a case
// a verdict, or make it part of an incident.
func (b *Book) findUnjudgedCase(id string) (*Case, error) {
	if k := b.Case(id); k.HasClosedItself() {
		return k, nil
	}
	return b.openCase(id)
}

// clearClosing forgets how a case was closed.
func (k *Case) clearClosing() {
	k.Closing = ""
	k.Of = ""
	k.ClosedBy = ""
	k.ClosedAt = time.Time{}
}

// CaseGrouped moves signals from other open cases into a case.
type CaseGrouped struct {
	Case    string   `json:"case"`
	Signals []string `json:"signals"`
}

// Type returns the entry's type.
func (*CaseGrouped) Type() string { return "triage.grouped" }

func (x *CaseGrouped) take(b *Book, m Meta) (func(), error) {
	k, err := b.openCase(x.Case)
	if err != nil {
		return nil, err
	}
	if len(x.Signals) == 0 {
		return nil, wrong("signals", "Pass the ID of at least one signal to move into the case.")
	}
	move, err := b.moves(k, x.Signals)
	if err != nil {
		return nil, err
	}
	return func() { move(m); k.entry(m) }, nil
}

// CaseAssessed records an operator's assessment of a case, which makes it triaged.
type CaseAssessed struct {
	Case     string   `json:"case"`
	Severity Severity `json:"severity,omitempty"`
	Owner    string   `json:"owner,omitempty"`
	Text     string   `json:"text"`
}

// Type returns the entry's type.
func (*CaseAssessed) Type() string { return "triage.assessed" }

func (x *CaseAssessed) take(b *Book, m Meta) (func(), error) {
	k, err := b.openCase(x.Case)
	if err != nil {
		return nil, err
	}
	if x.Severity != "" {
		if err := oneOf("severity", x.Severity, Severities); err != nil {
			return nil, err
		}
	}
	if err := optional("owner", x.Owner, MaxName); err != nil {
		return nil, err
	}
	if err := text("text", x.Text, MaxText); err != nil {
		return nil, err
	}
	return func() {
		k.Status, k.Worse = CaseTriaged, nil
		k.looked(m)
		if x.Severity != "" {
			k.Severity, k.assessed = x.Severity, true
		}
		k.Owner = cmp.Or(x.Owner, k.Owner)
		k.entry(m)
	}, nil
}

// CaseClosed closes a case that does not become an incident.
type CaseClosed struct {
	Case   string `json:"case"`
	Reason string `json:"reason"` // one of CaseClosings
	Text   string `json:"text,omitempty"`
	Of     string `json:"of,omitempty"` // the case that it duplicates
}

// Type returns the entry's type.
func (*CaseClosed) Type() string { return "triage.closed" }

func (x *CaseClosed) take(b *Book, m Meta) (func(), error) {
	k, err := b.findUnjudgedCase(x.Case)
	if err != nil {
		return nil, err
	}
	if err := oneOf("reason", x.Reason, CaseClosings); err != nil {
		return nil, err
	}
	if (x.Reason == "exercise_ended") && !k.Exercise {
		return nil, wrong("reason", "Case "+k.ID+" is not an exercise, so choose another reason to close it.", CaseClosings[:len(CaseClosings)-1]...)
	}
	if x.Text != "" {
		if err := text("text", x.Text, MaxText); err != nil {
			return nil, err
		}
	}
	if (x.Reason == "duplicate") != (x.Of != "") {
		return nil, wrong("of", "To close a case as a duplicate, name the original case in \"of\". For any other reason, omit \"of\".")
	}
	if x.Of != "" {
		o := paged.Get(&b.cases, x.Of)
		if o == nil {
			return nil, &Error{Code: CodeNotFound, Field: "of", Detail: DescribeMissing("case", x.Of)}
		}
		if o.Exercise != k.Exercise {
			return nil, wrong("of", "An exercise and a real case cannot be duplicates of each other.")
		}
		for ; o != nil; o = paged.Get(&b.cases, o.Of) {
			if o == k {
				return nil, wrong("of", "Case "+k.ID+" cannot be a duplicate of "+words.QuoteInput(x.Of)+", because that would make it a duplicate of itself.")
			}
		}
	}
	return func() {
		k.Status, k.Closing, k.Of, k.ClosedAt = CaseDone, x.Reason, x.Of, m.At
		k.ClosedBy = m.Actor
		b.current.trackCase(k)
		k.looked(m)
		k.entry(m)
	}, nil
}

// CaseReopened opens a closed case again.
type CaseReopened struct {
	Case   string `json:"case"`
	Reason string `json:"reason"`
}

// Type returns the entry's type.
func (*CaseReopened) Type() string { return "triage.reopened" }

func (x *CaseReopened) take(b *Book, m Meta) (func(), error) {
	k := paged.Get(&b.cases, x.Case)
	if k == nil {
		return nil, notFound("case", x.Case)
	}
	if k.Status != CaseDone {
		return nil, &Error{Code: CodeState, Detail: "Case " + k.ID + " cannot be reopened, because it is " + k.Status + ", not closed."}
	}
	if err := text("reason", x.Reason, MaxReason); err != nil {
		return nil, err
	}
	return func() {
		k.Status = CaseTriaged
		if k.HasClosedItself() && !m.ByOperator() { // Nobody has seen the relapse yet.
			k.Status = CaseNew
		}
		k.clearClosing()
		b.current.trackCase(k)
		k.entry(m)
	}, nil
}

// CaseJoined makes a case part of an existing incident.
type CaseJoined struct {
	Case     string `json:"case"`
	Incident string `json:"incident"`
	Reason   string `json:"reason,omitempty"`
}

// Type returns the entry's type.
func (*CaseJoined) Type() string { return "triage.joined" }

func (x *CaseJoined) take(b *Book, m Meta) (func(), error) {
	k, err := b.findUnjudgedCase(x.Case)
	if err != nil {
		return nil, err
	}
	in := paged.Get(&b.incidents, x.Incident)
	if in == nil {
		return nil, &Error{Code: CodeNotFound, Field: "incident", Detail: DescribeMissing("incident", x.Incident)}
	}
	if in.Status == StatusClosed {
		return nil, refuseClosed("incident", in.ID)
	}
	if k.Exercise != (in.Kind == Exercise) {
		return nil, wrong("incident", fmt.Sprintf("Exercises and real incidents cannot be mixed. Case %s is %s, but the incident is not.", k.ID, realOrNot(k.Exercise)))
	}
	if len(in.Cases) >= maxCasesOfOne {
		return nil, &Error{Code: CodeFull, Field: "incident", Detail: fmt.Sprintf("Incident %s has reached the limit of %d cases. Create another incident for this case.", in.ID, maxCasesOfOne)}
	}
	if x.Reason != "" {
		if err := text("reason", x.Reason, MaxReason); err != nil {
			return nil, err
		}
	}
	return func() {
		k.become(b, in)
		k.entry(m)
		in.entry(m)
		in.firstSignal(b, m)
	}, nil
}
