package console

import (
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// maxStepsOfKind limits the approval requests, the drafts and the tasks among an incident's next steps.
const maxStepsOfKind = 5

// incidentSteps is the checklist of an incident.
type incidentSteps []nextStep

// CountDone returns how many steps are complete.
func (steps incidentSteps) CountDone() (n int) {
	for i := range steps {
		if steps[i].Done {
			n++
		}
	}
	return n
}

// readSteps builds the checklist: completed steps, the control plane's next step, pending records, and later steps.
func (d *incidentData) readSteps(v *visit) error {
	me, err := v.fetchReader()
	if err != nil {
		return err
	}
	pending, err := d.readPendingSteps(v)
	if err != nil {
		return err
	}
	pending = append(d.readPromptStep(v), pending...)
	current := d.describeCurrentStep()
	var open incidentSteps
	if current.Title != "" {
		open = append(open, current)
	}
	for _, s := range append(pending, d.listMilestones()...) {
		if s.operation != nil && !mayUse(me, s.operation) {
			s.Button = ""
		}
		switch {
		case s.Title == current.Title:
			if s.Says != "" && s.Button == viewButton && (s.Title != stepRestore || current.Says == "") { // the record describes itself more fully
				open[0].Says, open[0].Due = s.Says, s.Due
			}
		case s.Done:
			d.Steps = append(d.Steps, s)
		default:
			open = append(open, s)
		}
	}
	for _, s := range open {
		if s.Post != nil && strings.HasPrefix(s.Path, kinds.Incident.Link(d.ID)+"/") { // a task may belong to a merged incident
			s.Post.Set("read", strconv.FormatUint(d.Version, 10))
		}
	}
	d.Steps = append(d.Steps, open...)
	return nil
}

// describeCurrentStep returns the control plane's next step, with advice that fits the console.
func (d *incidentData) describeCurrentStep() nextStep {
	n := nextOf(d.IncidentRow)
	switch {
	case d.Step == nil:
	case d.restoration != nil && (n.Title == stepResolve || d.Step.Action.Is(words.ShowRestoration) && d.Step.Action.Has("follow")): // the control plane says to wait for the restoration
		n = newProgressStep(d.restoration.ID)
		n.Advice = "Resolve the incident after the last stage has passed."
	case n.Title == stepContain:
		n.Advice = "Do this once the corrections have stopped the harm."
	case d.Step.Action.Is(words.Restore, words.Lift) && d.ClosedAt.IsZero() && (d.Status == incident.StatusResolved || d.hasLifted()):
		n.Advice = "Lift the remaining corrections, or keep them and name their owner when you close the incident."
	}
	n.Current = true
	return n
}

// readPromptStep returns the step that blocks the reported prompt, while users are blocked and no filter matches it.
// The page also works without it, so errors only leave it out.
func (d *incidentData) readPromptStep(v *visit) incidentSteps {
	blocksUsers := func(c api.Correction) bool { return c.BlocksUsers() }
	filtersPrompt := func(c api.Correction) bool { return c.Params.Filter.UsesFingerprint() }
	if slices.ContainsFunc(d.loaded, filtersPrompt) {
		return nil
	}
	if d.firstCase == nil || d.Kind != incident.Real || !slices.ContainsFunc(d.CorrectionRows(), blocksUsers) {
		return nil
	}
	var found findings
	found.Related = new(relatedData)
	if found.addCase(v, d.firstCase) != nil || !api.IsRequestID(found.RequestID) {
		return nil
	}
	s := newLinkStep("Block the reported prompt", "Block this prompt", linkPromptFilter(found.RequestID, d.ID))
	s.Advice = "Other users can still send the reported prompt."
	return incidentSteps{s.requiring(ops.CreateCorrection.Spec)}
}

// hasLifted reports whether a correction of the incident was lifted.
func (d *incidentData) hasLifted() bool {
	return slices.ContainsFunc(d.Corrections, func(c api.IncidentCorrection) bool { return c.Status.Lifted })
}

// listMilestones returns the steps that most incidents pass. A step has a button once it is due, and is left
// out if the incident has moved on without it.
func (d *incidentData) listMilestones() (steps incidentSteps) {
	add := func(s nextStep, done, due, skipped bool) {
		if s.Done = done; !due {
			s.Button = ""
		}
		if done || !skipped {
			steps = append(steps, s)
		}
	}
	link := func(verb words.Verb, operation *ops.Spec) nextStep {
		return translateAction(&d.IncidentRow, verb.With()).requiring(operation)
	}
	closed, exercise := !d.ClosedAt.IsZero(), d.Kind == incident.Exercise
	resolved := d.Status == incident.StatusResolved || closed && d.Closing == incident.CloseResolved
	contained := resolved || d.Status.Contained() && !closed
	containable := nextOf(d.IncidentRow).Title == stepContain // also without a correction, for example after a revocation
	corrected := len(d.Corrections) > 0
	restricts := d.NeedsRestoration()
	doubted := d.Step != nil && (d.Step.Repairs != "" || d.Step.Action.Is(words.ListKeys)) // the corrections may not work

	investigate := newLinkStep(stepInvestigate, "Investigate", kinds.Incident.Link(d.ID)+"/investigation")
	add(investigate.requiring(ops.FindRelatedCallers.Spec), corrected || containable || contained || closed, true, false)
	correct := newLinkStep(stepCorrect, "Choose", addCorrectionPath(&d.IncidentRow))
	add(correct.requiring(ops.CreateCorrection.Spec), corrected, true, containable || contained || closed)
	add(newStatusStep(d.ID, incident.StatusContained), contained, restricts && !doubted, closed)
	tested := len(d.evals) > 0 && d.countPassedEvals() == len(d.evals)
	add(link(words.CreateEval, ops.AddEvaluation.Spec), tested, contained, resolved || closed || exercise)
	if r := d.restoration; r != nil {
		progress := newProgressStep(r.ID)
		progress.Says = r.Says
		steps = append(steps, progress)
	} else {
		restore := link(words.Restore, ops.StartRestoration.Spec)
		restored := !restricts || resolved && d.hasLifted() // A resolved incident may keep some corrections on purpose.
		add(restore, contained && corrected && restored, d.CanRestore(), closed || exercise || contained && !corrected)
	}
	add(newStatusStep(d.ID, incident.StatusResolved), resolved, contained && d.Again == "" && d.restoration == nil && (!restricts || d.hasLifted()), closed)
	add(link(words.CloseIncident, ops.CloseIncident.Spec), false, true, !resolved || closed)
	add(link(words.ShowPostmortem, ops.AnswerAfterAction.Spec), d.ReviewCompletedBy != "", resolved, closed)
	return steps
}

// readPendingSteps returns a step for each approval request, open decision, unconfirmed correction, draft notice and open task.
func (d *incidentData) readPendingSteps(v *visit) (steps incidentSteps, err error) {
	list, err := fetch(v, ops.Call(ops.ListApprovals).With("state", "open"))
	if err != nil {
		return nil, err
	}
	for _, a := range slices.Backward(list.Approvals) {
		if slices.Contains(a.Incidents, d.ID) && len(steps) < maxStepsOfKind {
			s := newApprovalStep(a.ID)
			s.Says = words.Shorten(a.Says, maxRowText)
			s.Due = a.Until
			steps = append(steps, s)
		}
	}
	for _, line := range d.Decisions {
		if line.State == incident.DecisionOpen {
			s := newDecisionStep(line.ID)
			s.Says = sentence(words.Shorten(line.Question, maxRowText)) + " Default: " + words.Shorten(line.Default, maxRowText)
			s.Due = line.Deadline
			steps = append(steps, s)
		}
	}
	for _, c := range d.CorrectionRows() {
		if r := c.Ratification; r != nil && r.State != "ratified" && c.With == "" {
			s := newConfirmationStep(c.ID)
			s.Advice = words.Shorten(c.Title(), maxRowText)
			s.Due = r.Until
			if r.YourWord != "" {
				s.Who = words.Either(r.CanAnswer[:min(len(r.CanAnswer), maxStepsOfKind)])
			}
			steps = append(steps, s)
		}
	}
	drafts, err := v.readDraftNotices(d.ID)
	if err != nil {
		return nil, err
	}
	for _, n := range drafts[:min(len(drafts), maxStepsOfKind)] {
		s := newViewStep("Send", "notice "+n.ID, kinds.Notice.Link(n.ID))
		audience := noticeChoices{}.AudienceLabel(n.Audience)
		s.Says = "A draft is ready for " + words.Plural(int64(n.Recipients), "contact") + " (" + audience + ")"
		steps = append(steps, s)
	}
	steps = append(steps, d.listTellingSteps(drafts)...)
	steps = append(steps, d.listFilingSteps()...)
	limit := len(steps) + maxStepsOfKind
	for _, t := range d.Tasks {
		if t.Status == incident.TaskOpen && t.Filing == "" && len(steps) < limit {
			s := newTaskStep(d.ID, t.ID)
			s.Advice = words.Shorten(t.Text, maxRowText)
			s.Due = t.Due
			steps = append(steps, s)
		}
	}
	return append(steps, d.listLookBackSteps()...), nil
}

// listTellingSteps returns a step for each restricted customer that has had no notice, and no draft.
func (d *incidentData) listTellingSteps(drafts []api.Notice) (steps incidentSteps) {
	hasDraft := slices.ContainsFunc(drafts, func(n api.Notice) bool { return thread.IsCaller(n.Audience) })
	for _, customer := range d.Untold {
		hasContact := len(customer.To) > 0 && !strings.Contains(customer.To[0], "@")
		if hasDraft && hasContact {
			continue
		}
		s := newTellingStep(d.ID, customer.Org)
		s.Advice = "This customer has not been told about its restrictions."
		steps = append(steps, s.requiring(ops.SendNotice.Spec))
	}
	return steps
}

// newTellingStep returns the step that writes a notice to one customer.
func newTellingStep(incidentID, org string) nextStep {
	name := words.Shorten(org, maxRowText)
	s := newLinkStep("Tell "+name, "Write notice", linkToTell(incidentID, org))
	s.Object = "to " + name
	return s
}

// listFilingSteps returns steps for the report to an authority that is due first, and for those that may be required.
func (d *incidentData) listFilingSteps() (steps incidentSteps) {
	if f := d.NextFiling; f != nil {
		s := newViewStep("Submit", "filing "+f.ID, kinds.Filing.Link(f.ID))
		s.Says = "the " + f.Report + " report under " + f.Law
		s.Due = f.DueAt
		steps = append(steps, s)
	}
	for _, other := range d.OtherSteps {
		if other.Action.Is(words.SetTime) {
			s := newLinkStep("Check for a shorter deadline", "Set a time", kinds.Incident.Link(d.ID)+"/details?edit=times#times")
			s.Advice = words.Capital(other.Says) + ". Set " + words.IncidentTime(other.Action.Get("time")) + "."
			steps = append(steps, s.requiring(ops.SetTime.Spec))
		}
	}
	if len(d.PossibleFilings) > 0 {
		s := newViewStep("Check", "the reporting duties", kinds.Incident.Link(d.ID)+"/filings")
		s.Says = filing.DescribePossible(d.PossibleFilings)
		steps = append(steps, s)
	}
	return steps
}
