package incident

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Incident is the header of an incident: the data that lists and rules need. Its texts are in
// the ledger entries whose numbers are in Entries.
type Incident struct {
	ID       string
	Title    string
	Kind     Kind
	Entry    string // how it was found: finding or under_way
	Status   Status
	Severity Severity
	Lowered  Severity // the highest severity that it had and no longer has; "" if it was never lowered
	Assumed  bool     // no severity and no fact was given: the higher of the likely severities is assumed
	Graded   []Graded // its opening, and each change of its severity or harm
	Harm     []Fact   // without their texts
	Subject  Subject
	Marking  *Marking

	InternalUse bool // it involved the company's own use of a model

	LastTransition Transition

	OpenedAt, ChangedAt, ClosedAt time.Time
	OpenedBy                      string
	Closing                       string // reason for closing
	DuplicateOf                   string

	Roles       []RoleHeld
	Times       []TimeHeld
	Hypotheses  []Hypothesis
	Tasks       []Task
	Attachments []Attachment
	Corrections []LinkedCorrection
	Redactions  []Redaction
	Findings    []Finding // see Book.ListFindings
	Relapses    []Relapse
	Decisions   int
	NearMiss    *NearMiss // without its text

	Cases      []string
	MergedInto string
	Merged     []string // incidents that were merged into it
	SplitFrom  string
	Splits     []string

	Entries  []uint64          // the timeline, in order
	marked   map[uint64]marked // entries with their own marking
	names    map[uint64]string // entries that name another incident
	stored   int64             // bytes of attachments
	fields   []FieldChange     // the last change of each field that was changed after the opening
	position int               // see Position
	moved    uint64            // the entry that last set its status or reopened it
	movedAt  time.Time         // when its status was last set
	markedAt time.Time         // when its status last changed to contained, or past it
	again    time.Time         // when it was last reopened, or found not to be contained; zero: never
}

// How an incident was found.
const (
	EntryFinding  = "finding"   // a finding that has done no harm yet
	EntryUnderWay = "under_way" // an incident that is happening
)

// Subject is what a signal, a case or an incident is about.
type Subject struct {
	Models   []string `json:"models,omitempty"`
	Orgs     []string `json:"orgs,omitempty"`
	Surfaces []string `json:"surfaces,omitempty"`
	Threats  []string `json:"threats,omitempty"` // ids of threats in the plan
	Users    []string `json:"users,omitempty"`
	Keys     []string `json:"keys,omitempty"`     // ids of callers' keys
	Networks []string `json:"networks,omitempty"` // addresses or prefixes
	Sessions []string `json:"sessions,omitempty"`
}

// subjects is one list of a subject, with its name in JSON.
type subjects struct {
	name   string
	values *[]string
}

// lists returns the subject's lists. It runs for every signal, and an array needs no allocation.
func (s *Subject) lists() [8]subjects {
	return [...]subjects{
		{"models", &s.Models}, {"orgs", &s.Orgs}, {"surfaces", &s.Surfaces}, {"threats", &s.Threats},
		{"users", &s.Users}, {"keys", &s.Keys}, {"networks", &s.Networks}, {"sessions", &s.Sessions},
	}
}

// All returns everything that the subject names.
func (s *Subject) All() (out []string) {
	for _, l := range s.lists() {
		out = append(out, *l.values...)
	}
	return out
}

const maxSubject = 50 // values in each list

func (s *Subject) check(field string) error {
	for _, l := range s.lists() {
		if len(*l.values) == 0 { // most are, and bursts of signals pass here
			continue
		}
		if err := lines(field+"."+l.name, *l.values, maxSubject, MaxName); err != nil {
			return err
		}
	}
	return nil
}

// Add adds the values of another subject, as far as there is space.
func (s *Subject) Add(o Subject) {
	from := o.lists()
	for i, l := range s.lists() {
		for _, v := range *from[i].values {
			if !slices.Contains(*l.values, v) && len(*l.values) < maxSubject {
				*l.values = append(slices.Clip(*l.values), v)
			}
		}
	}
}

// LinkedCorrection is a correction that belongs to the incident. Whether it is in force is in
// the Facts.
type LinkedCorrection struct {
	ID    string `json:"id"`
	Owner string `json:"owner,omitempty"` // the operator who answers for it after the incident is closed
}

// OpenSpec describes an incident to be opened.
type OpenSpec struct {
	Title     string   `json:"title"`
	Kind      Kind     `json:"kind,omitempty"`  // incident (default) or exercise; never changes
	Entry     string   `json:"entry,omitempty"` // under_way (default) or finding
	Severity  Severity `json:"severity,omitempty"`
	Harm      []Fact   `json:"harm,omitempty"`
	Text      string   `json:"text,omitempty"`
	Subject   Subject  `json:"subject,omitzero"`
	Marking   *Marking `json:"marking,omitempty"`
	Cases     []string `json:"cases,omitempty"`     // triage cases that become part of it
	Commander string   `json:"commander,omitempty"` // default: the operator who opens it

	Corrections []string `json:"corrections,omitempty"` // corrections that belong to it, which were made before
}

// Opened opens an incident.
type Opened struct {
	Incident string `json:"incident"`
	OpenSpec
}

// Type returns the entry's type.
func (*Opened) Type() string { return "incident.opened" }

const (
	maxCasesOfOne  = 100
	maxCorrections = 10_000 // that an entry adds
)

func (x *OpenSpec) check() error {
	if err := line("title", x.Title, MaxTitle); err != nil {
		return err
	}
	if x.Kind != "" {
		if err := oneOf("kind", x.Kind, []Kind{Real, Exercise}); err != nil {
			return err
		}
	}
	if x.Entry != "" {
		if err := oneOf("entry", x.Entry, []string{EntryFinding, EntryUnderWay}); err != nil {
			return err
		}
	}
	if x.Severity != "" {
		if err := oneOf("severity", x.Severity, Severities); err != nil {
			return err
		}
	}
	if err := checkFacts("harm", x.Harm); err != nil {
		return err
	}
	if floor := FloorOf(x.Harm); x.Severity != "" && floor.Worse(x.Severity) {
		return wrong("severity", fmt.Sprintf("The severity cannot be %s, because the recorded harm requires at least %s.", x.Severity, floor), slicesx.Strings(Severities[:slices.Index(Severities, floor)+1])...)
	}
	if x.Text != "" {
		if err := text("text", x.Text, MaxText); err != nil {
			return err
		}
	}
	if err := x.Subject.check("subject"); err != nil {
		return err
	}
	if err := optional("commander", x.Commander, MaxName); err != nil {
		return err
	}
	if err := x.Marking.check("marking"); err != nil {
		return err
	}
	if err := lines("corrections", x.Corrections, maxCorrections, MaxName); err != nil {
		return err
	}
	return lines("cases", x.Cases, maxCasesOfOne, MaxName)
}

func (x *Opened) take(b *Book, m Meta) (func(), error) {
	if err := x.check(); err != nil {
		return nil, err
	}
	if err := b.next("incident", x.Incident, b.NextIncident()); err != nil {
		return nil, err
	}
	in := x.make(x.Incident, m)
	var cases []*Case
	for i, id := range x.Cases {
		k := paged.Get(&b.cases, id)
		if k == nil {
			return nil, notFound("case", id)
		}
		if !k.IsOpen() && !k.HasClosedItself() {
			return nil, &Error{Code: CodeState, Field: fmt.Sprintf("cases[%d]", i), Detail: "Case " + id + " is already " + k.Status + ". You can create an incident only from an open case."}
		}
		if k.Exercise != (in.Kind == Exercise) {
			return nil, wrong("kind", fmt.Sprintf("Exercises and real incidents cannot be mixed. Case %s is %s, so its incident must be the same.", id, realOrNot(k.Exercise)), string(kindOf(k.Exercise)))
		}
		cases = append(cases, k)
	}
	for _, k := range cases {
		if in.Marking == nil && k.Marking != nil {
			in.Marking = k.Marking // restrictions of the cases stay, unless another marking is given
		}
		if k.Severity.Worse(in.Severity) && x.Severity == "" || in.Assumed && k.Severity != "" {
			in.Severity, in.Assumed = k.Severity, false
		}
	}
	if floor := FloorOf(in.Harm); floor.Worse(in.Severity) {
		in.Severity = floor
	}
	return func() {
		b.add(in, m)
		in.LastTransition = Transition{m, TransitionOpened}
		in.Graded = []Graded{{Entry: m.Seq, To: in.Severity, Assumed: in.Assumed}}
		b.include(in, x.Corrections)
		for _, k := range cases {
			k.become(b, in)
			k.entry(m)
		}
		in.firstSignal(b, m)
	}, nil
}

// OpenedFrom returns the incident that has the cases of x already, or nil. same reports whether
// both people took the same step: the incident is open, has all of the cases, and x says nothing
// about it but a title.
func (b *Book) OpenedFrom(x *OpenSpec) (in *Incident, same bool) {
	same = reflect.DeepEqual(*x, OpenSpec{Title: x.Title, Kind: x.Kind, Cases: x.Cases})
	for _, id := range x.Cases {
		k := paged.Get(&b.cases, id)
		if k == nil || k.Incident == "" {
			same = false
			continue
		}
		of := b.root(paged.Get(&b.incidents, k.Incident))
		same = same && (in == nil || in == of)
		in = of
	}
	return in, same && in != nil && in.Status != StatusClosed
}

// make returns the new incident.
func (x *OpenSpec) make(id string, m Meta) *Incident {
	in := &Incident{ID: id, Title: x.Title, Kind: x.Kind, Entry: x.Entry, Status: StatusOpen, Severity: x.Severity, Harm: withFacts(nil, x.Harm),
		Subject: x.Subject, Marking: x.Marking, OpenedAt: m.At, OpenedBy: m.Actor}
	in.Kind = cmp.Or(in.Kind, Real)
	in.Entry = cmp.Or(in.Entry, EntryUnderWay)
	if in.Severity == "" {
		in.Severity = FloorOf(in.Harm)
	}
	if in.Severity == "" { // if unsure, assume the higher one
		in.Severity, in.Assumed = Sev2, true
		if in.Entry == EntryFinding {
			in.Severity = Sev3
		}
	}
	commander := cmp.Or(x.Commander, m.Actor)
	in.Roles = []RoleHeld{{Role: Commander, Operator: commander, From: m.At, By: m.Actor}}
	in.auto("aware_at", m.At, "estimated", "when the incident was opened; correct it if it was known earlier", m)
	return in
}

// include adds corrections to an incident, except those that belong to one.
func (b *Book) include(in *Incident, corrections []string) {
	for _, id := range corrections {
		if b.IncidentOf(id) == "" {
			paged.Set(&b.of, id, new(in.ID))
			in.Corrections = append(in.Corrections, LinkedCorrection{ID: id})
		}
	}
}

// add adds a new incident to the book.
func (b *Book) add(in *Incident, m Meta) {
	paged.Set(&b.incidents, in.ID, in)
	in.position = b.CountIncidents()
	b.current.unclosed = append(b.current.unclosed, in)
	paged.Append(&b.incidentList, in.ID)
	in.entry(m)
}

// next checks the id of something new.
func (b *Book) next(field, got, want string) error {
	if got != want {
		return wrong(field, words.QuoteInput(got)+" is not the next ID in sequence for a new record.", want)
	}
	return nil
}

func realOrNot(exercise bool) string {
	if exercise {
		return "an exercise"
	}
	return "real"
}

func kindOf(exercise bool) Kind {
	if exercise {
		return Exercise
	}
	return Real
}

// NearMiss says why an incident did no harm, and which pattern it follows.
type NearMiss struct {
	Barrier string `json:"barrier"` // what stopped it, in a few words
	Pattern string `json:"pattern"` // kind of near miss: "filter caught it"
	Text    string `json:"text,omitempty"`
}

func (NearMiss) kind() string { return "incident.near_miss" }

func (x NearMiss) step(_ *Book, in *Incident, _ Meta) (func(), error) {
	if err := line("barrier", x.Barrier, MaxTitle); err != nil {
		return nil, err
	}
	if err := line("pattern", x.Pattern, MaxTitle); err != nil {
		return nil, err
	}
	if x.Text != "" {
		if err := text("text", x.Text, MaxText); err != nil {
			return nil, err
		}
	}
	if floor := FloorOf(in.Harm); floor.Worse(Sev4) {
		return nil, &Error{Code: CodeState, Detail: "Incident " + in.ID + " cannot be a near miss, because it has recorded harm of " + string(floor) + ".", Hint: ruleOutHint}
	}
	x.Pattern = strings.ToLower(x.Pattern)
	return func() { in.NearMiss = &NearMiss{Barrier: x.Barrier, Pattern: x.Pattern} }, nil
}

// Marked changes who may see an incident or one of its entries, and how far it may be passed
// on.
type Marked struct {
	Marking *Marking `json:"marking"`
	Entry   *uint64  `json:"entry,omitempty"`  // number of a timeline entry; missing: the whole incident
	Reason  string   `json:"reason,omitempty"` // required to loosen
}

func (Marked) kind() string { return "incident.marked" }

func (x Marked) step(_ *Book, in *Incident, _ Meta) (func(), error) {
	if x.Marking == nil {
		return nil, wrong("marking", "To change who can see the incident, pass a sharing label (tlp), a need-to-know list (need_to_know), or both.")
	}
	if err := x.Marking.check("marking"); err != nil {
		return nil, err
	}
	old := in.Marking
	if x.Entry != nil {
		if _, ok := slices.BinarySearch(in.Entries, *x.Entry); !ok {
			return nil, &Error{Code: CodeNotFound, Field: "entry", Detail: fmt.Sprintf("Entry %d is not on the timeline of incident %s. Check the entry number.", *x.Entry, in.ID)}
		}
		old = in.marked[*x.Entry].Marking
	}
	if old.loosens(x.Marking) || x.Reason != "" {
		if err := text("reason", x.Reason, MaxReason); err != nil {
			return nil, err
		}
	}
	return func() {
		if x.Entry == nil {
			in.Marking = x.Marking
			return
		}
		in.mark(*x.Entry, x.Marking, in.marked[*x.Entry].by)
	}, nil
}

// marked is the marking of an entry with its author, who can always read it.
type marked struct {
	*Marking
	by string
}

func (in *Incident) mark(seq uint64, m *Marking, by string) {
	if m == nil {
		return
	}
	if in.marked == nil {
		in.marked = map[uint64]marked{}
	}
	in.marked[seq] = marked{m, by}
}

// MarkingOf returns the entry's own marking, or nil.
func (in *Incident) MarkingOf(seq uint64) *Marking { return in.marked[seq].Marking }

// Reads reports whether a reader who can see the incident may read one of its entries.
func (in *Incident) Reads(r Reader, seq uint64) bool {
	m, ok := in.marked[seq]
	return !ok || m.Allows(r) || m.by == r.ID
}

// Tells is Reads for readers who may not see all incidents: they can read an entry that names
// another incident, such as a merge, only if they may see that incident, too.
func (b *Book) Tells(r Reader, in *Incident, seq uint64) bool {
	other := paged.Get(&b.incidents, in.names[seq])
	return in.Reads(r, seq) && (other == nil || b.Sees(r, other))
}

// Matches reports whether the header has every one of the words, which must be in lower case:
// in id, title, subject, kind, status or severity.
func (in *Incident) Matches(words []string) bool {
	for _, w := range words {
		has := func(s string) bool { return strings.Contains(strings.ToLower(s), w) }
		if !(has(in.Title) || in.ID == w || strings.EqualFold(string(in.Severity), w) || string(in.Status) == w || slices.ContainsFunc(in.Subject.Models, has) ||
			slices.ContainsFunc(in.Subject.Orgs, has) || slices.ContainsFunc(in.Subject.Threats, has) || slices.ContainsFunc(in.Subject.Surfaces, has) ||
			slices.ContainsFunc(in.Subject.Users, has) || slices.ContainsFunc(in.Subject.Keys, has) ||
			in.NearMiss != nil && (has(in.NearMiss.Pattern) || has(in.NearMiss.Barrier))) {
			return false
		}
	}
	return true
}

// name records that an entry of the timeline names another incident.
func (in *Incident) name(seq uint64, other string) {
	if in.names == nil {
		in.names = map[uint64]string{}
	}
	in.names[seq] = other
}
