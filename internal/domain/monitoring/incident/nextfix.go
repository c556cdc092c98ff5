package incident

import (
	"cmp"
	"slices"

	"andon/internal/lib/words"
)

// AnyVersion stands in a suggested command for a version that the operator must fill in.
const AnyVersion = "VERSION"

// PendingEval is an eval of an incident that has not passed for a version that callers will get.
type PendingEval struct {
	ID      string
	Model   string
	Open    string // its incident, if that can take a pin
	Running bool
	Failed  bool
	Exempt  []string // corrections that its next run is already exempt from

	BlockedBy   string // a stop at L4 that keeps it from running; "": none
	FixVersion  string // the version that its next run should name, if any
	Pin         string // the pin that gives callers FixVersion, if any
	IsMisrouted bool   // the provider responded with another version than FixVersion
	Undeployed  string // a version that has passed, but that callers do not get yet
	Untestable  string // why its fix cannot pass, although it has not failed
	FileChange  string // what must change in its file before it can pass
	IsAlias     bool   // no fix is named, and the model's name last led to the version that caused the incident
	IsExercise  bool   // its incident must not change what callers get
}

// Suggest returns the next step toward a pass.
func (e *PendingEval) Suggest() NextStep {
	says := ""
	switch {
	case e.Running:
		return newStep("evaluation.read", "eval "+e.ID+" is still testing the fix", words.ShowEval.On(e.ID).Switch("follow"))
	case e.Undeployed != "" && !e.IsExercise:
		pin := words.Pin.New().Operand("model", e.Model).Operand("version", e.Undeployed)
		says = "version " + e.Undeployed + " has passed, so pin " + e.Model + " to it"
		return newStep("correction.create", says, pin.OptionalFlag("incident", e.Open).Flag("reason", "passed eval "+e.ID))
	case e.FileChange != "" && e.Open != "":
		says = "eval " + e.ID + " cannot pass with its file, so " + e.FileChange + ", and create the eval again"
		return newStep("evaluation.add", says, words.CreateEval.On(e.Open).Operand("file", "FILE"))
	case e.Undeployed != "":
		says = "deploy " + e.Undeployed + ", which has passed: make it the version of " + e.Model + " in the gateways' configuration, and reload them"
		return newStep("evaluation.read", says, words.ShowEval.On(e.ID))
	case e.Pin != "" && e.Failed:
		n := newStep("correction.lift", "pin "+e.Pin+" would give callers the faulty version "+e.FixVersion, words.Lift.On(e.Pin).Flag("reason", "TEXT"))
		n.Lifts = []string{e.Pin}
		return n
	case e.Pin != "":
		says = "pin " + e.Pin + " gives callers " + e.FixVersion + ", so test that version or lift the pin"
	case e.IsAlias:
		says = "test the dated snapshot that has the fix, or name no version if the provider has already moved " + e.Model + " to it"
	case e.Untestable != "":
		says = e.Untestable + ", so test another version"
	case e.IsMisrouted:
		says = "the provider responded with another version, so first check the upstream_model of " + cmp.Or(e.FixVersion, e.Model)
	case e.Failed && e.FixVersion != "":
		says = "eval " + e.ID + " failed, so test another version"
	case e.Failed:
		says = "eval " + e.ID + " failed, so run it again after you have changed the fix"
	}
	var lowered []string
	if e.BlockedBy != "" {
		says = words.Join(", and ", says, "lower stop "+e.BlockedBy+" to L3 for the eval, while callers stay stopped")
		lowered = []string{e.BlockedBy} // It needs the roles of a lift.
	}
	n := newStep("evaluation.run", says, SuggestEvalRun(e.ID, e.FixVersion, e.BlockedBy != ""))
	n.Lifts = lowered
	return n
}

// SuggestEvalRun returns the action that tests a fix with an eval. fixVersion may be empty.
func SuggestEvalRun(id, fixVersion string, lowersStop bool) *words.Action {
	action := words.RunEval.On(id)
	if lowersStop {
		action = action.Switch("lower-stop")
	}
	return action.OptionalFlag("fix-version", fixVersion).Flag("reason", "test the fix")
}

// SuggestCorrections returns the step that compares the corrections for a subject, narrowest first.
func (f *Facts) SuggestCorrections(in *Incident, about Subject) NextStep {
	action := about.addConditions(words.Suggest.New().Operand("threat", cmp.Or(f.Threat, "unknown")))
	if len(about.Conditions()) == 0 {
		action = action.Switch("all")
	}
	n := newStep("correction.preview", "choose the narrowest correction that contains the incident", action.Flag("incident", in.ID))
	if f.Threat == "" && len(about.Models) == 1 && len(about.Conditions()) == 1 {
		stop := words.Stop.New().Bare("model", about.Models[0]).Flag("incident", in.ID).Flag("reason", "TEXT")
		n.TerminalSays = n.Says + ". If the model itself is dangerous, stop it instead (" + stop.Command() + ")"
	}
	return n
}

// findCallers returns the step for an incident of which neither the callers, nor the model, nor the threat are known.
func (f *Facts) findCallers(in *Incident) NextStep {
	n := newStep("request.explain", "find the callers who cause the problem, so that you can restrict only them", words.ListRequests.New().Switch("callers"))
	n.TerminalSays = n.Says + ". Add --incident " + in.ID + " when you do. If the problem is in a model, stop that model instead"
	return n
}

// keepsOut reports whether the next steps leave a correction active, because lifting it would let attackers back in.
// That is one that restricts only suspects, and any filter of a resolved incident. Before that, it is a filter on
// prompts that takes the place of a fix of the model.
func (f *Facts) keepsOut(in *Incident, c Held) bool {
	if in.Kind != Real || !c.Stands || c.Since.IsZero() || c.Owner != "" || c.Restoration != "" || in.Status == StatusClosed {
		return false
	}
	if c.OfSuspects || c.Filters && in.Status == StatusResolved {
		return true
	}
	hasSuspects := c.OfCampaign || slices.ContainsFunc(f.Corrections, func(other Held) bool { return other.BlocksUsers })
	return in.Status.Contained() && c.OnPrompts && hasSuspects && !f.HasEval
}

// keepsAnyoneOut reports whether a correction keeps attackers out.
func (f *Facts) keepsAnyoneOut(in *Incident) bool {
	return slices.ContainsFunc(f.Corrections, func(c Held) bool { return f.keepsOut(in, c) })
}

// verifyAndRestore returns the step for a contained incident: to test the fix, and then to restore access. lift is
// the step that ends its corrections.
func (f *Facts) verifyAndRestore(in *Incident, lift NextStep) NextStep {
	var active []string
	all := true // restoring the incident would lift exactly these
	for _, c := range f.Corrections {
		if slices.Contains(lift.Lifts, c.ID) && !c.Since.IsZero() {
			active = append(active, c.ID)
		} else if c.Stands && !f.stands(c.With) {
			all = false
		}
	}
	if len(active) == 0 { // they restrict nobody, so they have no stages
		return lift
	}
	n := newStep("restoration.start", "preview how access would be restored in stages", words.Restore.On(in.ID).Switch("preview"))
	if !all {
		n.Action = words.Restore.On(active[0]).Operand("id", active[1:]...).Switch("preview")
	}
	switch eval, restored := f.PendingEval, f.restored(in); {
	case restored != "":
		n.Says, n.Lifts = restored, active
	case slices.ContainsFunc(f.Corrections, func(c Held) bool { return c.Filters && f.keepsOut(in, c) }):
		n.Says += ", while the filter stays active"
		n.Lifts = active
	case !f.HasEval:
		n = newStep("evaluation.add", "when you have a fix, test it with an eval: a file of prompts that showed the problem", words.CreateEval.On(in.ID).Operand("file", "FILE"))
	case eval == nil:
		n.Lifts = active
	default:
		n = eval.Suggest()
		if n.Action.Is(words.RunEval) && slices.ContainsFunc(active, func(id string) bool { return !slices.Contains(eval.Exempt, id) }) {
			n.Exempts = active
		}
	}
	if n.Action.Is(words.Restore) && f.restored(in) == "" && !f.suitStages(active) {
		return lift
	}
	n.Restorable = active
	return n
}

// suitStages reports whether stages are worth suggesting for any of these corrections. Stages select a share of the
// callers, so an agent needs them only if the plan requires them.
func (f *Facts) suitStages(ids []string) bool {
	return slices.ContainsFunc(f.Corrections, func(c Held) bool { return slices.Contains(ids, c.ID) && (!c.OfAgents || c.Staged) })
}
