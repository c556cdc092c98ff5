package console

import (
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// maxStepsOfKind limits the approval requests, the drafts and the tasks among an incident's next steps.
const maxStepsOfKind = 5

// incidentSteps is a list of things to do about an incident.
type incidentSteps []nextStep

// The number of milestones. It does not depend on what happens, so that the progress never jumps.
const (
	milestonesOfIncident = 7
	milestonesOfExercise = 5 // An exercise has no fix to test, and no access to restore.
)

// DescribeProgress returns a phrase such as "2 of 7 complete". A milestone that the incident has skipped counts as complete.
func (d *incidentData) DescribeProgress() string {
	total := milestonesOfIncident
	if d.Kind == incident.Exercise {
		total = milestonesOfExercise
	}
	left := slicesx.Count(d.Milestones, func(s nextStep) bool { return !s.Done })
	return strconv.Itoa(total-left) + " of " + strconv.Itoa(total) + " complete"
}

// readSteps sets the recommended action, the other things that need attention, and the milestones.
func (d *incidentData) readSteps(v *visit) error {
	me, err := v.fetchReader()
	if err != nil {
		return err
	}
	pending, err := d.readPendingSteps(v)
	if err != nil {
		return err
	}
	current := d.describeCurrentStep()
	for _, s := range pending {
		if s.Title == current.Title {
			current.adoptDetails(s)
		} else {
			d.Pending = append(d.Pending, d.prepareButton(me, s))
		}
	}
	for _, s := range d.listMilestones() {
		if s.Title == current.Title {
			current.adoptDetails(s)
			s = nextStep{Title: s.Title, Done: s.Done, Current: true} // Its button is at the top of the page.
		}
		d.Milestones = append(d.Milestones, d.prepareButton(me, s))
	}
	if current.Title != "" {
		d.Recommended = new(d.prepareButton(me, current))
	}
	return nil
}

// prepareButton removes a button that the reader may not use, and ties a form to the version that the page shows.
func (d *incidentData) prepareButton(me *api.Operator, s nextStep) nextStep {
	if s.operation != nil && !mayUse(me, s.operation) {
		s.Button = ""
		s.Choices = nil
	}
	if s.Post != nil && strings.HasPrefix(s.Path, kinds.Incident.Link(d.ID)+"/") { // a task may belong to a merged incident
		s.Post.Set("read", strconv.FormatUint(d.Version, 10))
	}
	return s
}

// adoptDetails takes the explanation of the same step from its record, which describes itself more fully.
func (n *nextStep) adoptDetails(record nextStep) {
	if record.Says != "" && record.Button == viewButton && (record.Title != stepRestore || n.Says == "") {
		n.Says = record.Says
		n.Due = record.Due
	}
}

// Headline returns the title of the recommended action, or "" if its button and its explanation say more.
func (n nextStep) Headline() string {
	if n.Title == n.Button || n.Title == stepCorrect && n.Says != "" {
		return ""
	}
	return n.Title
}

// nameTheAction replaces a button that only says "View" by one that says what the reader is about to do.
func (n *nextStep) nameTheAction() {
	if n.Button != viewButton {
		return
	}
	n.Button = viewButton + " " + n.Object
	if n.Who == "" && strings.HasSuffix(n.Title, n.Object) {
		n.Button = n.Title
	}
	n.Object = ""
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
		n.Advice = "Lift the remaining corrections, or keep them when you close the incident."
	}
	if d.Step != nil && n.Who == "" {
		if ofRun, ok := d.describeRunStep(d.Step.Action); ok {
			ofRun.Says = n.Says
			n = ofRun
		}
	}
	n.nameTheAction()
	n.Current = true
	return n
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
	leaks := d.MatchingRequests != nil && d.MatchingRequests.Uncontained

	investigate := newLinkStep(stepInvestigate, "Investigate", kinds.Incident.Link(d.ID)+"/investigation")
	add(investigate.requiring(ops.FindRelatedCallers.Spec), corrected || containable || contained || closed, true, false)
	correct := newLinkStep(stepCorrect, "Choose", addCorrectionPath(&d.IncidentRow))
	add(correct.requiring(ops.CreateCorrection.Spec), corrected, true, containable || contained || closed)
	add(newStatusStep(d.ID, incident.StatusContained), contained, restricts && !doubted && !leaks, closed)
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
	add(link(words.ShowPostmortem, ops.AnswerAfterAction.Spec), d.ReviewCompletedBy != "", resolved, closed && !resolved)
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
	steps = append(steps, d.listRunDecisions()...)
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
	steps = append(steps, d.listLookBackSteps()...)
	if d.Status == incident.StatusResolved && d.ClosedAt.IsZero() {
		closing := translateAction(&d.IncidentRow, words.CloseIncident.New())
		steps = append(steps, closing.requiring(ops.CloseIncident.Spec))
	}
	return steps, nil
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
