package incident

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/words"
)

// Facts are what the rules and the next step of an incident depend on besides its own entries.
// They include those of the incidents that were merged into it.
type Facts struct {
	Corrections []Held
	Waiting     []Waiting
	Failing     []Failing
	Decisions   []string      // open ones
	Containment string        // the run of a temporary containment that is in force and not decided; "": none
	Apart       func() *Apart // finds the newest one, or nil; that takes a search, so it is only called if needed. nil: there is none
	Again       string        // what has begun again since the status was last set: "trigger T fired again at …"; "": nothing
	Playbook    []string      // arguments of the command that applies the playbook proposed by a trigger; nil: none
	Scopes      []Subject     // see Book.Scopes; nil: the incident's subject is the only one
}

// Apart is a recent stop or block that belongs to no incident, and restricts what an incident is
// about.
type Apart struct {
	ID    string
	Says  string
	Ended bool // it restricts nobody any more
}

// Failing is a correction in force that probes find ineffective or too wide, with what to do about it.
type Failing struct {
	Since         time.Time
	Says, Command string
	Applies       bool // the command applies a correction
}

// repair returns the step for the first failing correction, unless another was put in force since it was found.
func (f *Facts) repair() NextStep {
	for _, x := range f.Failing {
		if slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Stands && c.Since.After(x.Since) }) {
			continue
		}
		n := NextStep{Says: x.Says, Command: x.Command, Action: "correction.read"}
		if x.Applies {
			n.Action = "correction.create"
		}
		return n
	}
	return NextStep{}
}

// Held is what became of a correction of an incident, whatever changed it.
type Held struct {
	ID     string
	Since  time.Time // when it was in force first; zero: never
	Until  time.Time // when it ended; zero: it stands
	Stands bool      // it is in force, or scheduled
	With   string    // the stop that it was applied with and is lifted with
	Kept   bool      // it cannot be lifted: a custody case keeps it in force
	Misses string    // why it can match no key that was issued; "": it can
	Owner  string    // who answers for it after the incident is closed

	Staged      bool   // the plan lets it end only in stages
	Restoration string // the restoration that is giving access back; "": none
	Running     bool   // that restoration goes on by itself
	RestoredBy  string // the restoration that has ended it; "": none
}

// Waiting is a request for approval about an incident.
type Waiting struct {
	ID   string
	Says string
}

func (f *Facts) stands(correction string) bool {
	return slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.ID == correction && c.Stands })
}

// Since returns since when corrections have contained an incident; zero if none has. After it
// began again, those that had ended before do not count.
func (f *Facts) Since(in *Incident) time.Time {
	var first time.Time
	for _, c := range f.Corrections {
		counts := !c.Since.IsZero() && (c.Stands || c.Until.After(in.again))
		if counts && (first.IsZero() || c.Since.Before(first)) {
			first = c.Since
		}
	}
	return first
}

func (f *Facts) contained(b *Book, in *Incident) bool {
	return !f.Since(in).IsZero() || slices.ContainsFunc(b.family(in), func(x *Incident) bool { return x.Decisions > 0 })
}

// NextStep is what to do next about an incident: one command.
type NextStep struct {
	Says    string // what it is for, or what has to be true first
	Command string
	Who     string // who can do it, if the reader cannot

	Action   string   // the permission that the command takes
	Lifts    []string // corrections that it lifts
	Approval string   // request for approval that it answers
}

// Line returns the step in one line, which ends with the command: "a commander: andon lift c-1".
func (n NextStep) Line() string {
	out := n.Command
	for _, before := range []string{n.Says, n.Who} {
		if before != "" {
			out = before + ": " + out
		}
	}
	return out
}

// Next returns the next step of an incident, judged by what has happened to it: a correction
// counts, no matter who or what put it in force or ended it. The command is "" if nothing is left
// to do.
func (f *Facts) Next(b *Book, in *Incident) NextStep {
	if root := b.root(in); root != in {
		return NextStep{Command: words.Command("incident", "show", root.ID), Action: "incident.read"}
	}
	n := f.next(b, in)
	if f.Again == "" || in.Status == StatusClosed {
		return n
	}
	_, returning := f.wayBack(in)
	switch {
	case len(f.Waiting) > 0:
	case returning != nil:
		n, _ = f.wayBack(in)
		if !slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Stands && c.Restoration == "" }) {
			n.Says = "no new containment is in force, and " + n.Says
		}
	case !slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Stands }):
		n = f.contain(in)
	case in.Status.Contained():
		n = NextStep{Command: words.Command("incident", "status", in.ID, string(StatusInvestigating), "--reason", "it has begun again"), Action: "incident.status"}
	}
	n.Says = strings.TrimSuffix(f.Again+"; "+n.Says, "; ")
	return n
}

// next is Next for an incident that is not merged into another, whatever has begun again.
func (f *Facts) next(b *Book, in *Incident) NextStep {
	lift, returning := f.wayBack(in)
	if repair := f.repair(); repair.Command != "" && rank[in.Status] <= rank[StatusContained] && in.Status != StatusClosed {
		return repair
	}
	uncontained := rank[in.Status] < rank[StatusContained] && !f.contained(b, in)
	switch {
	case len(f.Waiting) > 0 && in.Status != StatusClosed:
		w := f.Waiting[0]
		return NextStep{Says: w.Says, Command: words.Command("approve", w.ID), Action: "approval.give", Approval: w.ID}
	case in.Status == StatusClosed:
		if lift.Command != "" {
			lift.Says = "in force again, although " + in.ID + " is closed"
		} else if f.Containment != "" {
			return NextStep{Says: "closing does not end the temporary containment " + f.Containment + "; it still has to be decided", Command: words.Command("runs", "show", f.Containment), Action: "run.read"}
		}
		return lift
	case uncontained:
		return f.containOrLink(in)
	case rank[in.Status] <= rank[StatusContained] && f.Misses() != "":
		return NextStep{Says: f.Misses() + "; to contain it, find the right key, and restrict that", Command: words.Command("keys", "list"), Action: "key.read"}
	case rank[in.Status] < rank[StatusContained] && lift.Command != "":
		return in.move(StatusContained)
	case in.Assumed:
		return NextStep{Says: "confirm the severity, or say what harm there is with --harm", Command: words.Command("incident", "severity", in.ID, string(in.Severity)), Action: "incident.severity"}
	case in.Status == StatusContained && lift.Command != "" && in.Kind == Real && (returning == nil || returning.Running):
		n := in.move(StatusRecovering)
		if n.Says = "when the cause is fixed"; returning != nil {
			n.Says = lift.Says
		} else if says := f.restored(in); says != "" {
			n.Says = says
		}
		return n
	case lift.Command != "" && in.Kind == Real:
		return lift
	case in.Status != StatusResolved:
		return in.move(StatusResolved)
	}
	for _, x := range b.family(in) {
		for _, t := range x.Tasks {
			if t.Status == TaskOpen {
				return NextStep{Says: "when it is done (" + strings.Join(strings.Fields(t.Text), " ") + ")", Command: words.Command("incident", "task", x.ID, "--change", t.ID, "--status", TaskDone), Action: "incident.task"}
			}
		}
	}
	return f.close(in)
}

// restored says what restorations have lifted since the incident last began, and what is still in force;
// "" if they have lifted nothing.
func (f *Facts) restored(in *Incident) string {
	lifted := map[string][]string{}
	var parts, standing []string
	for _, c := range f.Corrections {
		if c.Stands {
			standing = append(standing, c.ID)
		} else if c.RestoredBy != "" && c.Until.After(in.again) {
			lifted[c.RestoredBy] = append(lifted[c.RestoredBy], c.ID)
		}
	}
	if len(lifted) == 0 {
		return ""
	}
	for _, by := range slices.Sorted(maps.Keys(lifted)) {
		parts = append(parts, by+" has lifted "+strings.Join(lifted[by], ", "))
	}
	return strings.Join(parts, "; ") + "; still in force: " + strings.Join(standing, ", ")
}

// NextOf returns the next step of a triage case. One that became part of an incident continues
// there.
func (b *Book) NextOf(k *Case, facts func(*Incident) Facts) NextStep {
	switch {
	case k.Status == CasePromoted:
		in := b.root(b.incidents[k.Incident])
		f := facts(in)
		return f.Next(b, in)
	case !k.open():
		return NextStep{}
	}
	args := []string{"incident", "open", b.Headline(k), "--case", k.ID}
	if k.Exercise {
		args = append(args, "--exercise")
	}
	return NextStep{Command: words.Command(args...), Action: "incident.open"}
}

func (in *Incident) move(to Status) NextStep {
	return NextStep{Command: words.Command("incident", "status", in.ID, string(to)), Action: "incident.status"}
}

// Misses says why the corrections in force may restrict nobody; "" if there are none, or if one of them
// can match an issued key.
func (f *Facts) Misses() string {
	first := slices.IndexFunc(f.Corrections, func(c Held) bool { return c.Stands })
	if first < 0 || slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Stands && c.Misses == "" }) {
		return ""
	}
	c := f.Corrections[first]
	return c.ID + " may restrict nobody (" + c.Misses + ")"
}

// containOrLink returns the step for an incident that nothing contains: to link a correction that may
// have been applied for it, or else to contain it.
func (f *Facts) containOrLink(in *Incident) NextStep {
	var a *Apart
	if f.Apart != nil {
		a = f.Apart()
	}
	if a == nil {
		return f.contain(in)
	}
	says := "if " + a.ID + " (" + a.Says + ") was for this"
	if a.Ended { // nothing is restricted now, so this comes first
		says = "if it goes on, contain it (" + f.contain(in).Command + "); if " + a.ID + " (" + a.Says + "), which has ended, was for this"
	}
	return NextStep{Says: says, Command: words.Command("incident", "describe", in.ID, "--correction", a.ID), Action: "incident.describe"}
}

// contain returns the step that contains an incident.
func (f *Facts) contain(in *Incident) NextStep {
	if len(f.Decisions) > 0 {
		return NextStep{Says: "decide what to do", Command: words.Command("decide", "show", f.Decisions[0]), Action: "decision.read"}
	}
	n := NextStep{Says: "contain it", Action: "correction.create"}
	if len(f.Playbook) > 0 && in.Kind == Real {
		n.Action, n.Command = "run.start", words.Command(append(slices.Clone(f.Playbook), "--incident", in.ID, "--reason", in.Title)...)
		return n
	}
	args := []string{"block"}
	about := in.Subject
	if len(f.Scopes) > 0 {
		var open []string
		if about = Common(f.Scopes); f.Scopes[0].narrowest() <= byUsers || about.narrowest() == byNothing {
			about = f.Scopes[0]
			for _, s := range f.Scopes[1:] {
				open = append(open, strings.Join(s.Conditions(), " "))
			}
		}
		if len(open) > 0 {
			n.Says += " (restrict separately " + strings.Join(open, ", and ") + ")"
		}
	}
	switch {
	case about.BlockArgs() != nil:
		args = append(args, about.BlockArgs()...)
	case len(about.Models) > 0:
		args = append([]string{"stop"}, about.Models...)
	case len(about.Orgs) > 0:
		args = with(args, "org=", about.Orgs)
	default:
		return NextStep{Says: "contain it: stop one of these models, with --incident " + in.ID, Command: words.Command("models"), Action: "model.read"}
	}
	if in.Kind == Exercise {
		args = append(args, "--shadow")
	}
	n.Command = words.Command(append(args, "--incident", in.ID, "--reason", in.Title)...)
	return n
}

func with(args []string, name string, values []string) []string {
	for _, v := range values {
		args = append(args, name+v)
	}
	return args
}

// wayBack returns the step that ends everything of an incident that is in force, except what has an
// owner and what cannot be lifted. The command is "" if there is nothing. It never skips stages: while a
// restoration has one of the corrections, returning is that correction and the step is to follow it.
func (f *Facts) wayBack(in *Incident) (n NextStep, returning *Held) {
	staged := false
	for i, c := range f.Corrections {
		if !c.Stands || c.Kept || f.stands(c.With) || c.Owner != "" {
			continue
		}
		if c.Restoration != "" {
			n = NextStep{Says: c.Restoration + " opens no further stage at present", Command: words.Command("restorations", "show", c.Restoration), Action: "restoration.read"}
			if c.Running {
				n.Says = c.Restoration + " is giving access back in stages"
			}
			return n, &f.Corrections[i]
		}
		n.Lifts, staged = append(n.Lifts, c.ID), staged || c.Staged
	}
	verb := "lift"
	if n.Action = "correction.lift"; staged {
		verb, n.Action = "restore", "restoration.start"
		n.Lifts = slices.DeleteFunc(n.Lifts, func(id string) bool { // the others cannot be restored in stages, and are lifted afterwards
			return !slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.ID == id && c.Staged })
		})
	}
	idle := func(c Held) bool { return c.Since.IsZero() && slices.Contains(n.Lifts, c.ID) } // it restricts nobody, so it has no stages
	if len(n.Lifts) > 0 && !staged && in.Status == StatusRecovering && !slices.ContainsFunc(f.Corrections, idle) {
		n.Says = "give access back in stages (" + words.Command(slices.Concat([]string{"restore"}, n.Lifts, []string{"--preview"})...) + "), or at once"
	}
	if len(n.Lifts) > 0 {
		n.Command = words.Command(slices.Concat([]string{verb}, n.Lifts, []string{"--reason", in.ID + " is " + string(in.Status)})...)
	}
	return n, nil
}

func (f *Facts) close(in *Incident) NextStep {
	reason := CloseResolved
	if in.Kind == Exercise {
		reason = CloseExercise
	}
	args := []string{"incident", "close", in.ID, reason}
	for _, c := range f.Corrections {
		if c.Stands && c.Kept && in.Kind == Real {
			args = append(args, "--owner", c.ID+"="+in.Lead())
		}
	}
	return NextStep{Command: words.Command(args...), Action: "incident.close"}
}
