package incident

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/advice"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// Facts are what the rules and the next step of an incident depend on besides its own entries.
// They include those of the incidents that were merged into it.
type Facts struct {
	Corrections []Held   // without KeptStops
	KeptStops   []string // the active stops that a restoration has left behind, which need no step and no owner
	Actuators   []Held   // the periods in which a target was confirmed as disabled; only Since, Until and Stands are set
	Revocations []Held   // the API keys that were revoked for it; only ID, Since and Stands are set
	Waiting     []Waiting
	Failing     []Failing
	RunDecision *NextStep     // makes or confirms the decision that a playbook run waits for; nil: there is none
	RunProgress *NextStep     // brings a playbook closer to its decision; nil: there is nothing to do
	Decisions   []string      // open ones
	Containment string        // the run of a temporary containment that is in force and not decided; "": none
	Apart       func() *Apart // finds the newest one, or nil; that takes a search, so it is only called if needed. nil: there is none
	Again       string        // what has begun again since the status was last set: "trigger T fired again at …"; "": nothing
	Playbook    *words.Action // applies the playbook of a trigger that has fired, or else of PlanThreat; nil: none
	PlanThreat  string        // the plan's threat whose playbook is suggested without a trigger; "": none
	Scopes      []Subject     // see Book.Scopes; nil: Suspects is the only one
	Suspects    Subject       // see Book.ListSuspects
	UnknownKeys string        // why the API keys of Suspects can match nobody; "": they may

	// Advice is what the recorded requests say. It is nil for a step that has to follow from the ledger alone.
	Advice *advice.Advice

	Threat         string // the built-in threat that its signals indicate; "": unknown
	Reported       bool   // one of its cases has a public report
	SharesKey      bool   // its signals name an API key only because a campaign or an agent has used it, or because its users are declined
	HasEval        bool
	PendingEval    *PendingEval // nil: all its evals have passed
	PostmortemDone bool         // completed or waived
}

// Apart is a recent stop or block that belongs to no incident, and restricts what an incident is
// about.
type Apart struct {
	ID    string
	Says  string
	Ended bool // it restricts nobody any more

	IsGuess bool // the incident does not say what it is about
}

// Failing is a correction in force that probes find ineffective or too wide, with what to do about it.
type Failing struct {
	Since time.Time
	Step  words.Step
}

// repair returns the step for the first failing correction, unless another was put in force since it was found.
func (f *Facts) repair(in *Incident) NextStep {
	for _, x := range f.Failing {
		if slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Stands && c.Since.After(x.Since) }) {
			continue
		}
		if x.Step.Action.Is(words.Stop) && in.Severity != Sev1 && in.Kind == Real {
			n := f.SuggestCorrections(in, f.Suspects)
			n.Says = "test requests show that correction " + x.Step.Repairs + " is ineffective, so choose a stronger correction"
			return n
		}
		n := NextStep{Step: x.Step, Permission: "correction.read"}
		if n.Action.Is(words.Stop, words.Block) {
			n.Permission = "correction.create"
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
	Kept   bool      // no step may lift it: a custody record keeps it active, it is a bypassed stop, or it withholds a faulty version or an untested model
	Misses string    // why it may match no caller; "": it can match one
	Owner  string    // who answers for it after the incident is closed

	DeclaredOnly bool // it restricts only callers who declare a use case
	OtherModels  bool // it names none of the incident's models

	OfAgents    bool // it applies only to certain agent sessions
	OfSuspects  bool // see advice.RestrictsOnlySuspects
	BlocksUsers bool // it blocks named users, or the callers on a list
	Filters     bool // it is a filter, which may be meant to stay after the incident
	OnPrompts   bool // that filter checks prompts
	OfCampaign  bool // that filter matches one prompt and its variants

	Staged      bool   // the plan lets it end only in stages
	NoCriteria  bool   // the plan lets it end only once it has restoration criteria
	Restoration string // the restoration that is giving access back; "": none
	Running     bool   // that restoration goes on by itself
	RestoredBy  string // the restoration that has ended it; "": none

	MeetCriterion      *NextStep // records the evidence for its first unmet restoration criterion; nil: there is none
	HasBindingCriteria bool      // an unmet criterion also holds up a lift
}

// Waiting is a request for approval about an incident.
type Waiting struct {
	ID   string
	Says string
}

func (f *Facts) stands(correction string) bool {
	return slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.ID == correction && c.Stands })
}

func (f *Facts) contained(b *Book, in *Incident) bool {
	return !f.Since(in).IsZero() || slices.ContainsFunc(b.family(in), func(x *Incident) bool { return x.Decisions > 0 })
}

// NextStep is what to do next about an incident. Its Action is nil if nothing is left to do.
type NextStep struct {
	words.Step
	Permission string   // that the action takes
	Quotes     string   // the incident or correction whose marking covers Says; "": Says quotes nothing
	Lifts      []string // corrections that it lifts
	Exempts    []string // corrections that it exempts an eval from
	Restorable []string // corrections of a contained incident that can be lifted in stages
}

func newStep(permission, says string, action *words.Action) NextStep {
	return NextStep{Says: says, Action: action, Permission: permission}
}

// Next returns the next step of an incident, judged by what has happened to it: a correction
// counts, no matter who or what put it in force or ended it.
func (f *Facts) Next(b *Book, in *Incident) NextStep {
	if root := b.root(in); root != in {
		return newStep("incident.read", "", words.ShowIncident.On(root.ID))
	}
	n := f.meetCriteriaFirst(f.next(b, in))
	if f.Again == "" || in.Status == StatusClosed {
		return n
	}
	_, returning := f.wayBack(in)
	switch {
	case len(f.Waiting) > 0, f.isAdviceUrgent(in):
	case returning != nil:
		n, _ = f.wayBack(in)
		if !slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Stands && c.Restoration == "" }) {
			n.Says = "no new correction is active, and " + n.Says
		}
	case !slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Stands }):
		n = f.contain(in)
	case in.Status.Contained():
		n = newStep("incident.status", "", words.SetStatus.On(in.ID).Operand("status", string(StatusInvestigating)).Flag("reason", "the problem has returned"))
	}
	n.Again = f.Again
	return n
}

// next is Next for an incident that is not merged into another, whatever has begun again.
func (f *Facts) next(b *Book, in *Incident) NextStep {
	lift, returning := f.wayBack(in)
	if repair := f.repair(in); repair.Action != nil && rank[in.Status] <= rank[StatusContained] && in.Status != StatusClosed {
		return repair
	}
	uncontained := rank[in.Status] < rank[StatusContained] && !f.contained(b, in)
	switch {
	case len(f.Waiting) > 0 && in.Status != StatusClosed:
		w := f.Waiting[0]
		return newStep("approval.give", w.Says, words.Approve.On(w.ID))
	case in.Status == StatusClosed:
		if lift.Action != nil {
			lift.Says, lift.TerminalSays = "a correction is active again, although incident "+in.ID+" is closed", ""
		} else if f.Containment != "" {
			return newStep("run.read", "closing the incident did not end the temporary containment of playbook run "+f.Containment+", so decide whether to keep it",
				words.ShowRun.On(f.Containment))
		} else if in.Kind == Real && in.Closing == CloseResolved && !f.PostmortemDone {
			return newStep("after_action.read", "a draft of the postmortem is ready for you to complete", words.ShowPostmortem.On(in.ID))
		}
		return lift
	case rank[in.Status] <= rank[StatusContained] && f.RunDecision != nil:
		return *f.RunDecision
	case uncontained:
		return f.containOrLink(in)
	case f.isAdviceUrgent(in) && f.RunProgress == nil:
		return f.followAdvice(in)
	case rank[in.Status] <= rank[StatusContained] && f.Misses() != "":
		return newStep("key.read", f.Misses()+", so look up the caller's API key and restrict that key", words.ListKeys.With())
	case rank[in.Status] < rank[StatusContained] && f.findDeclaredOnly() != "":
		n := f.SuggestCorrections(in, f.Suspects)
		n.Repairs = f.findDeclaredOnly()
		n.Says = "correction " + n.Repairs + " restricts only callers who declare the use case, so choose a correction for those who do not"
		return n
	case b.lacksHarm(in):
		return f.recordHarm(in)
	case rank[in.Status] < rank[StatusContained] && f.RunProgress != nil:
		return *f.RunProgress
	case rank[in.Status] < rank[StatusContained] && f.needsMoreCorrections(b, in):
		return f.containRest(in)
	case rank[in.Status] < rank[StatusContained] && (lift.Action != nil || f.keepsAnyoneOut(in) || len(f.Revocations) > 0 || slices.ContainsFunc(f.Actuators, func(h Held) bool { return h.Stands })):
		return in.move(StatusContained)
	case in.Assumed:
		n := newStep("incident.severity", "the severity is only assumed, so confirm it or record the harm", words.SetSeverity.On(in.ID).Operand("severity", string(in.Severity)))
		n.TerminalSays = n.Says + " with --harm"
		return n
	case in.Status == StatusContained && lift.Action != nil && in.Kind == Real && returning == nil:
		return f.verifyAndRestore(in, lift)
	case in.Status == StatusContained && in.Kind == Real && lift.Action == nil && f.PendingEval != nil && f.PendingEval.Undeployed != "":
		return f.PendingEval.Suggest() // Only faulty versions are stopped, so a pin alone gives access back.
	case in.Status == StatusContained && in.Kind == Real && returning != nil && returning.Running:
		says := "wait until restoration " + returning.Restoration + " has finished its stages, then resolve the incident"
		return newStep("restoration.read", says, words.ShowRestoration.On(returning.Restoration).Switch("follow"))
	case lift.Action != nil && in.Kind == Real:
		return lift
	case in.Status != StatusResolved:
		return in.move(StatusResolved)
	}
	for _, x := range b.family(in) {
		for _, t := range x.Tasks {
			if t.Status == TaskOpen && t.Filing == "" {
				return newStep("incident.task", "finish task "+t.ID+" ("+strings.Join(strings.Fields(t.Text), " ")+") before you close the incident",
					words.CompleteTask.On(x.ID).Flag("change", t.ID).Flag("status", TaskDone))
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
		if f.stands(c.With) && c.Stands {
			continue
		}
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
		parts = append(parts, "restoration "+by+" has lifted "+strings.Join(lifted[by], ", "))
	}
	return strings.Join(parts, " and ") + " (still active: " + strings.Join(standing, ", ") + ")"
}

// NextOf returns the next step of a triage case. One that became part of an incident continues
// there.
func (b *Book) NextOf(k *Case, facts func(*Incident) Facts) NextStep {
	switch {
	case k.Status == CasePromoted:
		in := b.root(paged.Get(&b.incidents, k.Incident))
		f := facts(in)
		return f.Next(b, in)
	case !k.IsOpen():
		return NextStep{}
	}
	return newStep("incident.open", "", OpenFromCase(k.ID, k.Exercise))
}

// OpenFromCase returns the action that makes an incident of a case.
func OpenFromCase(id string, isExercise bool) *words.Action {
	if isExercise {
		return words.OpenIncident.New().Flag("case", id).Switch("exercise")
	}
	return words.OpenIncident.New().Flag("case", id)
}

func (in *Incident) move(to Status) NextStep {
	return newStep("incident.status", "", words.SetStatus.On(in.ID).Operand("status", string(to)))
}

// Misses says why the corrections in force may restrict nobody; "" if there are none, or if one of them
// can match an issued key.
func (f *Facts) Misses() string {
	first := slices.IndexFunc(f.Corrections, func(c Held) bool { return c.Stands })
	if first < 0 || slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Stands && c.Misses == "" }) {
		return ""
	}
	c := f.Corrections[first]
	return "correction " + c.ID + " may not match any caller (" + c.Misses + ")"
}

// containOrLink returns the step for an incident that nothing contains: to link a correction that may
// have been applied for it, or else to contain it.
func (f *Facts) containOrLink(in *Incident) NextStep {
	var a *Apart
	if f.Apart != nil {
		a = f.Apart()
	}
	if f.Advice != nil && len(f.Advice.Unlinked) > 0 && (a == nil || !slices.Contains(f.Advice.Unlinked, a.ID)) {
		return linkCorrections(in, f.Advice.Unlinked)
	}
	if a == nil {
		return f.contain(in)
	}
	link := words.AddCorrection.On(in.ID).Flag("correction", a.ID)
	n := newStep("incident.describe", "if correction "+a.ID+" ("+a.Says+") was applied for this incident, link the two", link)
	if a.Ended { // nothing is restricted now, so this comes first
		first, second := "if the problem continues, contain it", ". If correction "+a.ID+" ("+a.Says+"), which has ended, was applied for this incident, link the two"
		n.Says, n.TerminalSays = first+second, first+" ("+f.contain(in).Action.Command()+")"+second
	}
	if a.IsGuess {
		n.TerminalSays = n.Says + ". Otherwise, contain the incident (" + f.contain(in).Action.Command() + ")"
	}
	return n
}

// contain returns the step that contains an incident.
func (f *Facts) contain(in *Incident) NextStep {
	if len(f.Decisions) > 0 {
		return newStep("decision.read", "choose how to respond in decision "+f.Decisions[0], words.ShowDecision.On(f.Decisions[0]))
	}
	n := newStep("correction.create", "contain the incident", nil)
	if p := f.Playbook; p != nil && in.Kind == Real {
		if f.PlanThreat != "" {
			n.Says = "the incident fits the plan's threat " + f.PlanThreat + ", so contain it with that threat's playbook"
		}
		return newStep("run.start", n.Says, in.addAsCause(p))
	}
	if step, isKnown := f.findAdvice(in); isKnown {
		return step
	}
	others := ""
	about := f.Suspects
	if len(f.Scopes) > 0 {
		var open []string
		if about = Common(f.Scopes); f.Scopes[0].narrowest() <= byUsers || about.narrowest() == byNothing {
			about = f.Scopes[0]
			for _, s := range f.Scopes[1:] {
				if f.Reported && s.narrowest() == byModels && len(about.Models) == 0 { // the report says where the callers were seen
					about.Models = s.Models
					continue
				}
				open = append(open, words.Quote(s.Conditions()...))
			}
		}
		if len(open) > 0 {
			others = " (you must separately restrict " + strings.Join(open, ", and ") + ")"
		}
	}
	n.Says += others
	mayStop := in.Severity == Sev1 || in.Kind == Exercise // an exercise only applies corrections in shadow mode
	if f.SharesKey && in.Kind == Real {
		about = Subject{Users: f.Suspects.Users, Orgs: f.Suspects.Orgs, Models: f.Suspects.Models}
	}
	hasCallers := about.BlockArgs() != nil
	switch {
	case f.UnknownKeys != "" && len(about.Users) == 0:
		return newStep("key.read", f.UnknownKeys+", so look up the caller's API key and restrict that key", words.ListKeys.With())
	case f.SharesKey && !hasCallers, !mayStop && !f.Reported && f.Threat == "" && len(about.Conditions()) == 0:
		return f.findCallers(in)
	case !mayStop && (f.Reported || !hasCallers && (len(about.Models) > 0 || len(about.Orgs) == 0)):
		n = f.SuggestCorrections(in, about)
		n.Says += others
		return n
	case hasCallers:
		n.Action = about.AddCallers(words.Block.New())
	case len(about.Models) > 0:
		n.Action = words.Stop.New().Bare("model", about.Models...)
	case len(about.Orgs) > 0:
		n.Action = words.Block.New().Conditions("org", about.Orgs...)
	default:
		n = newStep("model.read", "contain the incident", words.ListModels.With())
		n.TerminalSays = n.Says + " by finding the affected model and stopping it with --incident " + in.ID
		return n
	}
	if in.Kind == Exercise {
		n.Action = n.Action.Switch("shadow")
	}
	n.Action = in.addAsCause(n.Action)
	return n
}

// SuggestedReason returns the reason to suggest for a correction that answers an incident or a case. That is the
// title, unless the marking limits who may read it: reasons also go to gateways.
func SuggestedReason(title string, tlp TLP, needToKnow bool) string {
	if needToKnow || tlp == "RED" || tlp == "AMBER+STRICT" {
		return "containment"
	}
	return title
}

func (in *Incident) suggestedReason() string {
	return SuggestedReason(in.Title, in.Marking.Label(), in.NeedToKnow())
}

// NeedToKnow reports whether only listed operators may see the incident. in may be nil.
func (in *Incident) NeedToKnow() bool {
	return in != nil && in.Marking != nil && in.Marking.Need != nil
}

// addAsCause returns an action that names the incident and gives its suggested reason.
func (in *Incident) addAsCause(action *words.Action) *words.Action {
	return action.Flag("incident", in.ID).Flag("reason", in.suggestedReason())
}

// wayBack returns the step that ends everything of an incident that is in force, except what has an
// owner, what keeps attackers out and what cannot be lifted. The action is nil if there is nothing. It never skips stages: while a
// restoration has one of the corrections, returning is that correction and the step is to follow it.
func (f *Facts) wayBack(in *Incident) (n NextStep, returning *Held) {
	staged := false
	for i, c := range f.Corrections {
		if !c.Stands || c.Kept || f.stands(c.With) || c.Owner != "" || f.keepsOut(in, c) {
			continue
		}
		if c.Restoration != "" {
			n = newStep("restoration.read", "restoration "+c.Restoration+" is not advancing to its next stage",
				words.ShowRestoration.On(c.Restoration))
			if c.Running {
				n.Says = "restoration " + c.Restoration + " is still restoring access in stages"
			}
			return n, &f.Corrections[i]
		}
		n.Lifts, staged = append(n.Lifts, c.ID), staged || c.Staged
	}
	for _, c := range f.Corrections {
		if c.NoCriteria && slices.Contains(n.Lifts, c.ID) {
			return newStep("correction.criteria", "record what must be true before "+c.ID+" is lifted, as your plan requires", words.AddCriteria(c.ID)), nil
		}
	}
	verb := words.Lift
	if n.Permission = "correction.lift"; staged {
		verb, n.Permission = words.Restore, "restoration.start"
		n.Lifts = slices.DeleteFunc(n.Lifts, func(id string) bool { // the others cannot be restored in stages, and are lifted afterwards
			return !slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.ID == id && c.Staged })
		})
	}
	idle := func(c Held) bool { return c.Since.IsZero() && slices.Contains(n.Lifts, c.ID) } // it restricts nobody, so it has no stages
	if len(n.Lifts) > 0 && !staged && in.Status == StatusRecovering && !slices.ContainsFunc(f.Corrections, idle) && f.suitStages(n.Lifts) {
		inStages, atOnce := "restore access in stages", ", or all at once"
		preview := words.Restore.New().Operand("id", n.Lifts...).Switch("preview")
		n.Says, n.TerminalSays = inStages+atOnce, inStages+" ("+preview.Command()+")"+atOnce
	}
	if len(n.Lifts) > 0 {
		n.Action = verb.On(n.Lifts[0]).Operand("id", n.Lifts[1:]...).Flag("reason", in.ID+" is "+string(in.Status))
	}
	return n, nil
}

// maxNamedKept limits the corrections that the step to close an incident names.
const maxNamedKept = 5

func (f *Facts) close(in *Incident) NextStep {
	reason := CloseResolved
	if in.Kind == Exercise {
		reason = CloseExercise
	}
	action := words.CloseIncident.On(in.ID).Operand("result", reason)
	var kept []string
	for _, c := range f.Corrections {
		needsOwner := c.Stands && c.Kept && c.Owner == "" && in.Kind == Real
		if (needsOwner || f.keepsOut(in, c)) && !f.stands(c.With) {
			kept = append(kept, c.ID)
		}
	}
	n := newStep("incident.close", "", action)
	if len(kept) > 0 {
		n.Says = "close the incident, and keep " + words.Few(kept, maxNamedKept) + " active"
		n.Action = action.Switch("keep")
	}
	return n
}
