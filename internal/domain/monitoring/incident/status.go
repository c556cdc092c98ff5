package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Status is the status of an incident.
//
//	open → investigating → contained → recovering → resolved → closed
//	                  ↑_________________________|              ↓
//	                  |______________ reopened ←_______________|
//
// Steps can be left out, and going back is allowed. A status from contained on requires that
// something has contained the incident: a correction that is or was in force, or a decision.
type Status string

// The statuses.
const (
	StatusOpen          Status = "open"
	StatusInvestigating Status = "investigating"
	StatusContained     Status = "contained"
	StatusRecovering    Status = "recovering"
	StatusResolved      Status = "resolved"
	StatusClosed        Status = "closed"
	StatusReopened      Status = "reopened"
)

// Statuses lists all statuses in their order.
var Statuses = []Status{StatusOpen, StatusInvestigating, StatusContained, StatusRecovering, StatusResolved, StatusClosed, StatusReopened}

// Next maps each status to those that a change of status can lead to.
var Next = map[Status][]Status{
	StatusOpen:          {StatusInvestigating, StatusContained, StatusRecovering, StatusResolved},
	StatusInvestigating: {StatusContained, StatusRecovering, StatusResolved},
	StatusContained:     {StatusInvestigating, StatusRecovering, StatusResolved},
	StatusRecovering:    {StatusInvestigating, StatusContained, StatusResolved},
	StatusResolved:      {StatusInvestigating, StatusRecovering},
	StatusClosed:        {},
	StatusReopened:      {StatusInvestigating, StatusContained, StatusRecovering, StatusResolved},
}

// rank is the position of a status in the usual order.
var rank = map[Status]int{StatusOpen: 0, StatusReopened: 0, StatusInvestigating: 1, StatusContained: 2, StatusRecovering: 3, StatusResolved: 4, StatusClosed: 5}

// Contained reports whether the status is contained, or one after it.
func (s Status) Contained() bool { return rank[s] >= rank[StatusContained] }

// MovedBefore reports whether the status was last set before an entry. Closing does not count.
func (in *Incident) MovedBefore(entry uint64) bool { return in.moved < entry }

// StatusChange moves an incident forward or back.
type StatusChange struct {
	To     Status `json:"to"`
	Reason string `json:"reason,omitempty"` // required to go back

	// ContainedAt is when the incident was contained, if that was before this change. Default:
	// when its first correction was in force.
	ContainedAt time.Time `json:"contained_at,omitzero"`
}

func (StatusChange) kind() string { return "incident.status" }

func (x StatusChange) step(b *Book, in *Incident, m Meta) (func(), error) {
	if err := oneOf("to", x.To, Statuses); err != nil {
		return nil, err
	}
	if x.To == StatusClosed || x.To == StatusReopened {
		return nil, &Error{Code: CodeState, Field: "to", Detail: fmt.Sprintf("You cannot set an incident's status to %s directly.", x.To), Hint: "Use the close or reopen command, which records a reason."}
	}
	if !slices.Contains(Next[in.Status], x.To) {
		return nil, &Error{Code: CodeState, Field: "to", Detail: fmt.Sprintf("Incident %s is %s, and cannot change to %s.", in.ID, in.Status, x.To), Allowed: slicesx.Strings(Next[in.Status])}
	}
	if rank[x.To] < rank[in.Status] || x.Reason != "" {
		if err := text("reason", x.Reason, MaxReason); err != nil {
			return nil, err
		}
	}
	was := in.Status
	return func() {
		in.Status = x.To
		in.moved = m.Seq
		in.movedAt = m.At
		if contains(x.To, was) {
			in.again = m.At
		}
		if contains(was, x.To) {
			in.markedAt = m.At
		}
		switch {
		case !x.ContainedAt.IsZero() && contains(was, x.To):
			in.auto("contained_at", x.ContainedAt.UTC(), "known", "when the first correction was in force", m)
		case x.To == StatusContained:
			in.auto("contained_at", m.At, "known", "when the status was changed", m)
		}
		if x.To == StatusResolved {
			in.auto("resolved_at", m.At, "known", "when the status was changed", m)
		}
	}, nil
}

// contains reports whether a change of status says that the incident has been contained.
func contains(from, to Status) bool {
	return rank[from] < rank[StatusContained] && rank[to] >= rank[StatusContained]
}

// now refuses the status contained, and those after it, unless something has contained the
// incident. An exercise needs nothing in force.
func (x StatusChange) now(b *Book, in *Incident, m Meta, facts func(*Incident) Facts) error {
	if x.ContainedAt.After(m.At) {
		return wrong("contained_at", "The time when the incident was contained cannot be in the future.")
	}
	if f := facts(in); contains(in.Status, x.To) && in.Kind == Real && !f.contained(b, in) {
		next := f.Next(b, in)
		return &Error{Code: CodeState, Field: "to", Detail: "Incident " + in.ID + " is not contained yet. First apply a correction or revoke an API key for it, or record a decision.", Hint: next.Action.Command()}
	}
	return nil
}

// done reports whether the incident has that status, or has passed it. To go back takes a reason.
func (x StatusChange) done(_ *Book, in *Incident) bool {
	return x.Reason == "" && (x.To == in.Status || rank[x.To] >= rank[StatusContained] && rank[x.To] < rank[in.Status])
}

// family returns an incident with all that were merged into it.
func (b *Book) family(in *Incident) []*Incident {
	out := []*Incident{in}
	for i := 0; i < len(out); i++ {
		for _, id := range out[i].Merged {
			out = append(out, paged.Get(&b.incidents, id))
		}
	}
	return out
}

// Family returns an incident with all that were merged into it, itself first.
func (b *Book) Family(id string) []*Incident {
	if in := paged.Get(&b.incidents, id); in != nil {
		return b.family(in)
	}
	return nil
}

// The reasons for closing an incident.
const (
	CloseResolved      = "resolved"
	CloseFalsePositive = "false_positive"
	CloseBenign        = "benign"
	CloseDuplicate     = "duplicate"
	CloseNearMiss      = "near_miss"
	CloseNoAction      = "no_action"
	CloseTest          = "test"
	CloseExercise      = "exercise_ended"
	closeMerged        = "merged" // only set by a merge
)

// Closings lists the reasons that operators can give.
var Closings = []string{CloseResolved, CloseFalsePositive, CloseBenign, CloseDuplicate, CloseNearMiss, CloseNoAction, CloseTest, CloseExercise}

// Closed closes an incident.
type Closed struct {
	Reason string `json:"reason"` // one of Closings
	Text   string `json:"text,omitempty"`
	Of     string `json:"of,omitempty"` // the incident that it duplicates
	// Owners maps each correction that stays in force to the operator responsible for it.
	Owners map[string]string `json:"owners,omitempty"`
	// Keep makes the incident's lead the owner of the other corrections that stay in force.
	Keep bool `json:"keep,omitzero"`
}

func (Closed) kind() string { return "incident.closed" }

func (x Closed) step(b *Book, in *Incident, m Meta) (func(), error) {
	if err := oneOf("reason", x.Reason, Closings); err != nil {
		return nil, err
	}
	if x.Text != "" {
		if err := text("text", x.Text, MaxText); err != nil {
			return nil, err
		}
	}
	if err := x.fits(b, in); err != nil {
		return nil, err
	}
	for c, owner := range x.Owners {
		if err := line("owners."+c, owner, MaxName); err != nil {
			return nil, err
		}
	}
	return func() {
		for _, f := range b.family(in) {
			for i := range f.Corrections {
				c := &f.Corrections[i]
				c.Owner = cmp.Or(x.Owners[c.ID], c.Owner)
			}
		}
		b.end(in, x.Reason, m)
		in.DuplicateOf = x.Of
	}, nil
}

// done reports whether the incident was closed in this way, and with these owners.
func (x Closed) done(b *Book, in *Incident) bool {
	owned := 0
	for _, f := range b.family(in) {
		for _, c := range f.Corrections {
			if c.Owner != "" && c.Owner == x.Owners[c.ID] {
				owned++
			}
		}
	}
	return in.Status == StatusClosed && in.Closing == x.Reason && in.DuplicateOf == x.Of && owned >= len(x.Owners)
}

// now refuses to close an incident while something of it is open.
func (x Closed) now(b *Book, in *Incident, _ Meta, facts func(*Incident) Facts) error {
	f := facts(in)
	for c := range x.Owners {
		if !f.stands(c) && !slices.Contains(f.KeptStops, c) {
			return wrong("owners", words.QuoteInput(c)+" is not an active correction of incident "+in.ID+", so it needs no owner.")
		}
	}
	if missing := b.Open(in, x.Owners, f); len(missing) > 0 {
		var hints []string
		if len(b.Open(in, nil, Facts{})) > 0 {
			hints = append(hints, "Finish or drop the incident's open tasks.")
		}
		if i := slices.IndexFunc(f.Corrections, func(c Held) bool {
			return c.Stands && c.With == "" && c.Owner == "" && x.Owners[c.ID] == "" && in.Kind != Exercise
		}); i >= 0 {
			hints = append(hints, "Lift the incident's corrections, or keep them with --keep. To name another owner than the lead, use --owner "+f.Corrections[i].ID+"=NAME.")
		}
		return &Error{Code: CodeState, Detail: "Incident " + in.ID + " cannot be closed yet, because it has open tasks or active corrections.", Allowed: missing, Hint: strings.Join(hints, " ")}
	}
	return nil
}

// fits checks that the reason matches the state of the incident.
func (x *Closed) fits(b *Book, in *Incident) error {
	if (x.Reason == CloseExercise) != (in.Kind == Exercise) {
		if in.Kind == Exercise {
			return wrong("reason", "Incident "+in.ID+" is an exercise, so close it as exercise_ended.", CloseExercise)
		}
		return wrong("reason", "Incident "+in.ID+" is not an exercise, so choose another reason to close it.", Closings[:len(Closings)-1]...)
	}
	if (x.Reason == CloseDuplicate) != (x.Of != "") {
		return wrong("of", "To close an incident as a duplicate, name the original incident in \"of\". For any other reason, omit \"of\".")
	}
	floor := FloorOf(in.Harm)
	switch x.Reason {
	case CloseResolved:
		if in.Status != StatusResolved {
			hint := "To see the incident's next step: andon incidents show " + in.ID
			if in.Status == StatusRecovering {
				hint = "andon incidents status " + in.ID + " resolved"
			}
			return &Error{Code: CodeState, Field: "reason", Detail: fmt.Sprintf("Incident %s cannot be closed as resolved, because its status is still %s.", in.ID, in.Status), Allowed: []string{"set its status to resolved"}, Hint: hint}
		}
	case CloseNoAction:
		if in.Decisions == 0 {
			return &Error{Code: CodeState, Field: "reason", Detail: "To close an incident as no_action, you need a recorded decision, and this incident has none.", Hint: "Record the decision first. To see how: andon incidents decisions create --help"}
		}
	case CloseNearMiss:
		if in.NearMiss == nil {
			return &Error{Code: CodeState, Field: "reason", Detail: "To close an incident as a near miss, first record what prevented the harm.", Hint: "andon incidents near-miss " + in.ID + " PATTERN --barrier TEXT"}
		}
	case CloseDuplicate:
		o := paged.Get(&b.incidents, x.Of)
		if o == nil {
			return &Error{Code: CodeNotFound, Field: "of", Detail: DescribeMissing("incident", x.Of)}
		}
		if o.Kind != in.Kind {
			return wrong("of", "An exercise and a real incident cannot be duplicates of each other.")
		}
		for o = b.root(o); o != nil; o = paged.Get(&b.incidents, o.DuplicateOf) {
			if o == in {
				return wrong("of", "Incident "+in.ID+" cannot be a duplicate of "+words.QuoteInput(x.Of)+", because that would make it a duplicate of itself.")
			}
		}
		return nil
	}
	if x.Reason != CloseResolved && x.Reason != CloseNoAction && x.Reason != CloseExercise && floor.Worse(Sev4) {
		return &Error{Code: CodeState, Field: "reason", Detail: fmt.Sprintf("Incident %s has recorded harm of %s, so it cannot be closed as %s.", in.ID, floor, x.Reason), Hint: ruleOutHint}
	}
	return nil
}

// Open lists what prevents closing: open tasks, and corrections in force without an owner.
// Corrections of an exercise end with it.
func (b *Book) Open(in *Incident, owners map[string]string, f Facts) []string {
	var out []string
	for _, f := range b.family(in) {
		for _, t := range f.Tasks {
			if t.Status == TaskOpen && t.Filing == "" { // A filing stays due after its incident is closed.
				out = append(out, "finish or drop task "+t.ID+" of "+f.ID)
			}
		}
	}
	for _, c := range f.Corrections {
		switch {
		case !c.Stands || owners[c.ID] != "" || c.Owner != "" || in.Kind == Exercise:
		case c.Kept:
			out = append(out, "name an owner for "+c.ID+", which should stay active")
		default:
			out = append(out, "lift "+c.ID+", or name an owner for it")
		}
	}
	return out
}

// end closes an incident.
func (b *Book) end(in *Incident, reason string, m Meta) {
	b.current.close(in.position, m.At)
	in.Status, in.Closing, in.ClosedAt = StatusClosed, reason, m.At
	in.LastTransition = Transition{m, TransitionClosed}
	for i := range in.Roles {
		if in.Roles[i].Until.IsZero() {
			in.Roles[i].Until, in.Roles[i].EndedBy = m.At, m.Actor
		}
	}
}

// Reopened opens a closed incident again. A merged incident is separated from the other.
type Reopened struct {
	Reason    string `json:"reason"`
	Commander string `json:"commander,omitempty"` // default: the operator who reopens it
}

func (Reopened) kind() string { return "incident.reopened" }

func (x Reopened) step(b *Book, in *Incident, m Meta) (func(), error) {
	if in.Status != StatusClosed {
		return nil, &Error{Code: CodeState, Detail: fmt.Sprintf("Incident %s cannot be reopened, because it is %s, not closed.", in.ID, in.Status), Allowed: slicesx.Strings(Next[in.Status])}
	}
	if err := text("reason", x.Reason, MaxReason); err != nil {
		return nil, err
	}
	if err := optional("commander", x.Commander, MaxName); err != nil {
		return nil, err
	}
	who := cmp.Or(x.Commander, m.Actor)
	return func() {
		if into := paged.Get(&b.incidents, in.MergedInto); into != nil {
			into.Merged = slices.DeleteFunc(into.Merged, func(id string) bool { return id == in.ID })
			into.entry(m)
			in.MergedInto = ""
		}
		in.Status, in.Closing, in.ClosedAt, in.DuplicateOf, in.again = StatusReopened, "", time.Time{}, "", m.At
		in.moved = m.Seq
		in.LastTransition = Transition{m, TransitionReopened}
		b.current.reopen(in)
		in.Roles = append(in.Roles, RoleHeld{Role: Commander, Operator: who, From: m.At, By: m.Actor})
	}, nil
}
