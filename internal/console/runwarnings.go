package console

import "andon/api"

// runWarningsShown is how many ordinary warnings stand above the steps of a run.
const runWarningsShown = 2

// runWarnings are the warnings of a run and its corrections. The folded ones are behind a disclosure.
type runWarnings struct{ Shown, Folded []string }

// listWarnings returns the warnings of a run's corrections, and then those of the run.
func listWarnings(r *api.Run) (all []api.Warning) {
	for i := range r.Corrections {
		all = append(all, r.Corrections[i].Warnings...)
	}
	return append(all, r.Warnings...)
}

// arrangeWarnings folds a run's warnings about contracts, and others beyond the first few. A step that Andon would
// refuse is never folded. seen has the texts that the page already has for other runs, and gets those of this run.
func arrangeWarnings(r *api.Run, seen map[string]bool) (out runWarnings) {
	for _, w := range listWarnings(r) {
		switch {
		case w.Code == "refused_as_it_is":
			out.Shown = append(out.Shown, w.Detail)
		case seen[w.Detail]:
		case w.Code == "terms" || len(out.Shown) >= runWarningsShown:
			out.Folded = append(out.Folded, w.Detail)
		default:
			out.Shown = append(out.Shown, w.Detail)
		}
		seen[w.Detail] = true
	}
	return out
}
