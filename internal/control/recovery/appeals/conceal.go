package appeals

import (
	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/lib/words"
)

// hiddenFrom reports whether an appeal is about a correction of an incident that an operator may not see. The
// corrections that affected its request count even if the decision names another one.
func hiddenFrom(s *state.State, op *state.Operator, a *appeal.Appeal) bool {
	return s.HiddenFrom(op, a.Corrections()...) || a.Found != nil && s.HiddenFrom(op, a.Found.Corrections...)
}

// conceal removes from the view of an appeal what belongs to an incident that an operator may not see.
func conceal(s *state.State, op *state.Operator, a *appeal.Appeal, v api.Appeal) api.Appeal {
	hidden := hiddenFrom(s, op, a)
	for i, remedy := range v.Remedies {
		if id := remedy.Correction; hidden || s.HiddenFrom(op, id) {
			show := words.ShowCorrection.On(id)
			v.Remedies[i] = api.AppealRemedy{Correction: id, Do: "other", Action: show, Command: show.Command(),
				Says: "ask the operator who applied correction " + id + " to restore this caller's access, because the details are need-to-know"}
		}
	}
	if !hidden {
		return v
	}
	if v.Call != nil {
		call := *v.Call // The original belongs to the state.
		call.User = state.ConcealText(call.User)
		v.Call = &call
	}
	if d := v.Decision; d != nil {
		d.Reason, d.Answer, v.Origins = state.HiddenText, state.ConcealText(d.Answer), nil
	}
	return v
}
