package respond

import (
	"context"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/playbook"
)

// printAdvancedRun prints the result of a command that can apply corrections. The warnings of steps behind a later
// decision appear when that decision is due.
func (c *command) printAdvancedRun(r *api.Run) error {
	*r = *c.awaitSnapshot(r) // The command then waits for the corrections that follow the snapshot.
	c.printRunProgress(r)
	c.printAppliedCorrections(*r)
	shown := r.Warnings
	if awaitsLaterDecision(r.Steps) {
		shown = slicesx.Filter(shown, func(w api.Warning) bool { return w.Code == "refused_as_it_is" })
	}
	for _, w := range shown {
		c.PrintWarning("%s", term.Prose(w.Detail))
	}
	if hidden := len(r.Warnings) - len(shown); hidden > 0 {
		c.PrintHint("To read %s about later steps: %s", words.Plural(int64(hidden), "warning"), words.ShowRun.On(r.ID))
	}
	c.printRunTasks(r)
	return nil
}

// printAppliedCorrections prints the corrections of a run. After a decision, it only counts their warnings about
// promises, which were printed when the decision became due.
func (c *command) printAppliedCorrections(r api.Run) {
	promises := 0
	for _, k := range r.Corrections {
		promises += slicesx.Count(k.Warnings, api.Warning.IsAboutPromise)
	}
	isDecided := slices.ContainsFunc(r.Steps, func(s api.RunStepState) bool { return s.Choice != "" })
	if !isDecided || promises < 2 {
		c.printRunCorrections(&r, c.Now())
		return
	}
	r.Corrections = slicesx.Map(r.Corrections, func(k api.RunCorrection) api.RunCorrection {
		k.Warnings = slices.DeleteFunc(slices.Clone(k.Warnings), api.Warning.IsAboutPromise)
		return k
	})
	c.printRunCorrections(&r, c.Now())
	c.PrintWarning("These corrections conflict with %d contract terms or promises of notice. To read them: %s", promises, words.ShowRun.On(r.ID))
}

// printRunNotices names the notices that go to outsiders because of the latest command about a run.
func (c *command) printRunNotices(ctx context.Context, r *api.Run) {
	since := r.StartedAt
	for _, step := range r.Steps {
		if !step.Auto {
			since = timex.Later(since, step.SettledAt)
		}
	}
	if r.Incident != "" {
		c.PrintSentNotices(ctx, r.Incident, since)
		return
	}
	c.PrintSentNotices(ctx, r.ID, since)
	for _, k := range r.Corrections { // Without an incident, each stop has its own notices.
		if k.With == "" {
			c.PrintSentNotices(ctx, k.ID, since)
		}
	}
}

// How long a command waits for a run's snapshot, and how often it checks.
const (
	snapshotPatience = 10 * time.Second
	snapshotInterval = 100 * time.Millisecond
)

// awaitSnapshot returns a run after the snapshot that it is taking, because only then is its next step known. It does
// not wait if there is a correction or a task to report.
func (c *command) awaitSnapshot(r *api.Run) *api.Run {
	isTakingSnapshot := func(s api.RunStepState) bool {
		return s.Kind == playbook.KindEvidence && s.State == playbook.Ready && s.Held == ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), snapshotPatience)
	defer cancel()
	for r.State == playbook.Running && len(r.Corrections)+len(r.Pending) == 0 && slices.ContainsFunc(r.Steps, isTakingSnapshot) {
		if timex.Sleep(ctx, snapshotInterval) != nil {
			break
		}
		latest, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetRun, r.ID))
		if err != nil {
			break // The command itself has succeeded.
		}
		r = &latest
	}
	return r
}

// printUpdatedRun prints the result of a command that applies nothing, and so repeats no correction or warning.
func (c *command) printUpdatedRun(r *api.Run) error {
	c.printRunProgress(r)
	c.printRunTasks(r)
	return nil
}

// printRunProgress prints how far a run is, and the steps that hold it up without being an operator's task.
func (c *command) printRunProgress(r *api.Run) {
	c.Printf("Playbook run %s (%s): %s%s.\n", r.ID, c.Titled(describeRun(r), 80, r.Exercise), term.Status(r.State), describeProgress(r))
	c.printRunNotes(r)
	if r.StopGap != nil {
		c.printDecision(r, c.Now())
	}
	for _, s := range r.Steps {
		isTask := slices.ContainsFunc(r.Pending, func(p api.RunPending) bool { return p.Step == s.Name })
		if s.State == playbook.Failed || s.State == playbook.Ready && (s.Held != "" || !isTask) {
			_, progress := c.stepProgress(&s, "", c.Now())
			c.Printf("Step \"%s\": %s\n", s.Name, progress)
		}
	}
}

// describeRun names what a run carries out.
func describeRun(r *api.Run) string {
	if r.StopGap != nil {
		return "temporary containment of " + r.Playbook
	}
	return r.Playbook
}

// describeProgress counts the steps that are left or, after the last one, the exit criteria that are met.
func describeProgress(r *api.Run) string {
	left := slicesx.Count(r.Steps, func(s api.RunStepState) bool {
		return s.State == playbook.Waiting || s.State == playbook.Ready || s.State == playbook.Failed
	})
	met := slicesx.Count(r.Exit, func(e api.RunCriterion) bool { return !e.MetAt.IsZero() })
	switch {
	case left > 0:
		return fmt.Sprintf(", %d of %d steps left", left, len(r.Steps))
	case len(r.Exit) > 0:
		return fmt.Sprintf(", %d of %d exit criteria met", met, len(r.Exit))
	}
	return ""
}

// printRunTasks prints what operators have to do for a run, and the next step of its incident.
func (c *command) printRunTasks(r *api.Run) {
	c.printMissingConfirmations(r, c.Now())
	c.printRemainingCorrections(r)
	var next *api.Step
	if r.Incident != "" {
		next = c.FetchStep(context.Background(), r.Incident)
	}
	if next == nil {
		c.printPending(r.Pending, r)
		return
	}
	c.printPending(slicesx.Filter(r.Pending, func(p api.RunPending) bool { return !isCompletedBy(p, next.Action) }), r)
	for _, p := range r.Pending {
		if isCompletedBy(p, next.Action) && !p.Due.IsZero() {
			c.Printf("The next step is due %s.\n", words.Until(p.Due, c.Now()))
		}
	}
	c.PrintStep(next, "")
}

// isCompletedBy reports whether an action says all there is to say about a task of a run. That is not so for an overdue
// task, or for the decision about a temporary containment, of whose choices an action names only one.
func isCompletedBy(task api.RunPending, action *words.Action) bool {
	if !action.Is(words.AdvanceRun) || task.Late || task.Do == "decide" && task.Step == "" {
		return false
	}
	return action.Get("command") == task.Do && action.Get("run") == task.Run && (task.Step == "" || action.Get("step") == task.Step)
}

// awaitsLaterDecision reports whether a run applies no further correction before a decision that is not due yet.
func awaitsLaterDecision(steps []api.RunStepState) bool {
	later := map[string]bool{} // such decisions, and the steps that wait for them
	isLater := func(name string) bool { return later[name] }
	for _, s := range steps {
		switch {
		case s.State == playbook.Waiting && (s.Kind == playbook.KindDecision || slices.ContainsFunc(s.Before, isLater)):
			later[s.Name] = true
		case s.Kind == playbook.KindCorrection && (s.State == playbook.Waiting || s.State == playbook.Ready):
			return false
		}
	}
	return len(later) > 0
}
