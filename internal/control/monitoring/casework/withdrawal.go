package casework

import (
	"slices"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxAddressSteps is how many customers the next steps lead an operator to tell one by one.
const maxAddressSteps = 3

// ListModels returns the models that an incident is about. If it names none, these are the models that it has stopped.
func ListModels(s *state.State, in *incident.Incident) (models []string) {
	if len(in.Subject.Models) > 0 {
		return in.Subject.Models
	}
	for _, linked := range in.Corrections {
		if r := s.Correction(linked.ID); r != nil && effect.WithdrawsModels(&r.Correction) {
			models = slicesx.AppendUnique(models, r.Scope.Models...)
		}
	}
	return models
}

// withdrawsModel reports whether the incident has an active stop of a model or a version.
func (d duties) withdrawsModel() bool {
	return slices.ContainsFunc(d.v.Corrections, func(linked api.IncidentCorrection) bool {
		r := d.s.Correction(linked.ID)
		return r != nil && linked.Status.Active() && r.KeptBy == "" && effect.WithdrawsModels(&r.Correction)
	})
}

// approveFirstNotices returns the step that approves the drafts to customers who have not heard of a withdrawal.
func (d duties) approveFirstNotices() *api.Step {
	if !d.withdrawsModel() {
		return nil
	}
	untold := *d.v
	untold.Told = slicesx.Filter(d.v.Told, func(row api.ToldRow) bool {
		return row.Urgent || row.Kind == api.ToldCustomer && row.Message == ""
	})
	return duties{d.s, d.reader, &untold}.approveDrafts()
}

// tellByAddress returns the step that tells a customer without a contact about a withdrawal. The operator may have no
// address either, so the step names the way past it, and is not the next one again once the incident is contained.
func (d duties) tellByAddress() *api.Step {
	own := d.v.Step.Action
	if !own.Is(words.SetStatus) || d.v.Status.Contained() {
		return nil
	}
	told := slicesx.Count(d.v.Told, func(row api.ToldRow) bool { return row.Kind == api.ToldCustomer && row.Message != "" })
	i := slices.IndexFunc(d.v.OtherSteps, func(step api.Step) bool {
		return step.Action.Is(words.SendNotice) && step.Action.Get("to") == notice.AnyAddress && !step.Action.Has("preview")
	})
	if i < 0 || told >= maxAddressSteps {
		return nil
	}
	step := d.v.OtherSteps[i]
	step.TerminalSays = step.Says + ". You can also continue without this notice (" + own.Command() + ")"
	return &step
}
