package respond

import (
	"slices"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/playbook"
)

// printAdvancedRun prints a run after a command that can apply corrections. The warnings of steps behind a later
// decision are only counted, and appear when that decision is due.
func (c *command) printAdvancedRun(r *api.Run) error {
	shown := *r
	if awaitsLaterDecision(r.Steps) {
		shown.Warnings = slicesx.Filter(r.Warnings, func(w api.Warning) bool { return w.Code == "refused_as_it_is" })
	}
	err := c.printRun(&shown)
	if hidden := len(r.Warnings) - len(shown.Warnings); hidden > 0 {
		c.Printf("To read %s about later steps: %s\n", words.Plural(int64(hidden), "warning"), words.ShowRun.On(r.ID))
	}
	return err
}

// printUpdatedRun prints a run after a command that applies nothing. It does not repeat the warnings about contracts
// and promised notice.
func (c *command) printUpdatedRun(r *api.Run) error {
	for i := range r.Corrections {
		r.Corrections[i].Warnings = slices.DeleteFunc(r.Corrections[i].Warnings, api.Warning.IsAboutPromise)
	}
	return c.printAdvancedRun(r)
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
