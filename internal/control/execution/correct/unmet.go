package correct

import (
	"cmp"
	"fmt"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// EvalGate says whether an eval passes once the corrections in lifts have ended: yes, no or unknown, and why.
type EvalGate func(s *state.State, eval *evaluation.Case, lifts []string) (holds, why string)

// recordedGate is the EvalGate for what the ledger stores. Unlike Service.EvalGate, it needs no lock.
func recordedGate(s *state.State, eval *evaluation.Case, lifts []string) (holds, why string) {
	targets := s.ListEvalTargets(eval, s.FindCurrentVersion(eval), lifts)
	return state.GateTargets(eval, targets, func(version string) (holds, why string) {
		return eval.RecordedGateFor(version, lifts, s.PlannedFailureRate(eval.Incident))
	})
}

// lockingEvalGate is EvalGate for a caller that runs a command and does not hold the core's lock.
func (c *Service) lockingEvalGate(_ *state.State, eval *evaluation.Case, lifts []string) (holds, why string) {
	return core.ReadPair(c.Core, func(s *state.State) (holds, why string) {
		return c.EvalGate(s, eval, lifts)
	})
}

// FindUnmet returns what speaks against ending some corrections: the evals of their incidents that have not passed,
// any other eval that has failed on a version which callers would then get by default, and the unmet criteria of the
// corrections and of the decisions that applied them. The evals of otherIncident count too, if it is not "".
func FindUnmet(s *state.State, gate EvalGate, corrections []string, otherIncident string) []recovery.Unmet {
	return addFaults(s, findOwnUnmet(s, gate, corrections, otherIncident), corrections)
}

// addFaults adds the evals whose failed versions callers would get by default once some stops have ended.
func addFaults(s *state.State, unmet []recovery.Unmet, ending []string) []recovery.Unmet {
	for _, result := range s.ListVersionResults("") {
		eval := s.Evaluations.FindSuccessor(result.Eval)
		isStopped := slices.ContainsFunc(ending, func(id string) bool {
			r := s.Correction(id)
			return r != nil && r.StopsModel(result.Model) && (len(r.Scope.Versions) == 0 || slices.Contains(r.Scope.Versions, result.Version))
		})
		if !isStopped || slices.ContainsFunc(unmet, func(u recovery.Unmet) bool { return u.ID == eval.ID }) {
			continue
		}
		isDefault := slices.Contains(s.ListDefaultVersions(result.Model, ending), result.Version)
		if isDefault && slices.Contains(s.ListFaults(result.Model, result.Version, ending), result) {
			unmet = append(unmet, recovery.Unmet{
				ID:          eval.ID,
				Failing:     true,
				Failures:    eval.Failures(),
				IsConcealed: !readsEval(s, incident.Reader{ID: "anyone"}, eval),
				Detail:      "callers would get " + cmp.Or(result.Version, result.Model) + ", which " + result.Describe(),
			})
		}
	}
	return unmet
}

// findOwnUnmet is FindUnmet without the evals of unrelated incidents.
func findOwnUnmet(s *state.State, gate EvalGate, corrections []string, otherIncident string) (unmet []recovery.Unmet) {
	for _, eval := range ListEvals(s, corrections, otherIncident) {
		if holds, why := gate(s, eval, corrections); holds != evaluation.Yes {
			failing := holds == evaluation.No || eval.FailedLast()
			unmet = append(unmet, recovery.Unmet{ID: eval.ID, Failing: failing, Failures: eval.Failures(), Detail: why})
		}
	}
	for _, id := range corrections {
		r := s.Correction(id)
		if r == nil {
			continue
		}
		for _, criterion := range s.ListUnmetCriteria(r) {
			unmet = slicesx.AppendUnique(unmet, criterion)
		}
	}
	return unmet
}

// IncidentUnmet is FindUnmet for all corrections of an incident, by the results that the ledger has.
func IncidentUnmet(s *state.State, in *incident.Incident) []recovery.Unmet {
	var corrections []string
	for _, part := range s.Book().Family(in.ID) {
		for _, linked := range part.Corrections {
			corrections = append(corrections, linked.ID)
		}
	}
	isActive := func(id string) bool { return s.Correction(id) != nil && !s.Correction(id).EndRecorded() }
	gate := func(_ *state.State, eval *evaluation.Case, _ []string) (holds, why string) {
		if slices.ContainsFunc(corrections, isActive) {
			return recordedGate(s, eval, nil)
		}
		// A plan or an untested version that comes after access has returned says nothing about that return.
		version := s.FindCurrentVersion(eval)
		wasReplaced := version != eval.FindLastSetup().Version || len(s.ListStayingPins(eval.Model, nil)) > 0
		if pass := eval.FindLast(evaluation.Passed); pass != nil && wasReplaced && eval.FindResult(version) == nil {
			version = pass.FixVersion
		}
		return eval.RecordedGateFor(version, nil, 0)
	}
	return findOwnUnmet(s, gate, corrections, in.ID)
}

// EvalFile returns the attachment that has an eval's file.
func EvalFile(s *state.State, eval *evaluation.Case) *incident.Attachment {
	return s.Book().Incident(eval.Incident).Attachment(eval.Attachment)
}

// SeesEval reports whether need-to-know markings let an operator see an eval.
func SeesEval(s *state.State, op *state.Operator, eval *evaluation.Case) bool {
	return readsEval(s, s.ReaderOf(op), eval)
}

// readsEval is SeesEval for any reader.
func readsEval(s *state.State, reader incident.Reader, eval *evaluation.Case) bool {
	in := s.Book().Incident(eval.Incident)
	return s.Book().Sees(reader, in) && in.Reads(reader, EvalFile(s, eval).Entry)
}

// ViewUnmet describes an unmet eval or criterion, with the details that an operator may see.
func ViewUnmet(s *state.State, op *state.Operator, u recovery.Unmet) api.Unmet {
	v := api.Unmet{Kind: "criterion", ID: u.ID, Criterion: u.Criterion, Failing: u.Failing && !u.IsConcealed, Says: u.String()}
	if u.IsEval() {
		v.Kind = "eval"
		if eval := s.Evaluations.Get(u.ID); op.MayCall(ops.GetEvaluation.Spec) == nil && SeesEval(s, op, eval) {
			var blocked string
			blocked, v.Unblock = ExplainBlockedEval(s, eval)
			if blocked != "" && !u.Failing {
				u.Detail = blocked
			}
			u.IsConcealed = false
			v.Incident = s.Book().Root(eval.Incident).ID
			v.Failing = u.Failing
			v.Says = words.Join(": ", u.String()+" ("+eval.Name+")", u.Detail)
		}
	} else if u.IsOfCorrection() {
		if op.MayCall(ops.GetCorrection.Spec) == nil && !s.HiddenFrom(op, u.ID) {
			v.Says = words.Join(": ", v.Says, u.Detail)
		}
	} else if op.MayCall(ops.GetDecision.Spec) == nil && SeesDecision(s, op, s.Decision.All.Get(u.ID)) {
		v.Says = words.Join(": ", v.Says, u.Detail)
	}
	return v
}

// describeUnmet returns a line for each item.
func describeUnmet(s *state.State, op *state.Operator, unmet []recovery.Unmet) []string {
	return slicesx.Map(unmet, func(u recovery.Unmet) string { return ViewUnmet(s, op, u).Says })
}

// UnmetWords returns the note, for a request or the ledger, that a correction is loosened although an eval has not
// passed, a criterion is not met, or probes find that the correction does not work. It returns "" if none is so.
func UnmetWords(s *state.State, id string) (note string) {
	var evals []recovery.Unmet
	ownCriteria, criteria := 0, 0
	for _, u := range FindUnmet(s, recordedGate, []string{id}, "") {
		switch {
		case u.IsEval():
			evals = append(evals, u)
		case u.IsOfCorrection():
			ownCriteria++
		default:
			criteria++
		}
	}
	if len(evals) > 0 {
		note = " [" + words.Few(slicesx.Map(evals, recovery.Unmet.String), 3) + "]"
	}
	if ownCriteria > 0 {
		total := 0
		for _, owner := range s.ListCriteriaOwners(s.Correction(id)) {
			total += len(owner.Criteria)
		}
		note += fmt.Sprintf(" [%d of %d restoration criteria not met]", ownCriteria, total)
	}
	if criteria > 0 {
		decision := s.Decision.All.Of(id)
		note += fmt.Sprintf(" [%d of %d criteria of decision %s not met]", criteria, len(decision.Criteria), decision.ID)
	}
	return note + probeWords(s, id)
}

// warnOfUnmet returns a warning for each eval and criterion that is unmet while corrections are loosened.
func warnOfUnmet(s *state.State, op *state.Operator, ids []string) (warnings []api.Warning) {
	for _, u := range FindUnmet(s, recordedGate, ids, "") {
		code, next := "criteria_unmet", words.Command("incidents", "decisions", "criteria", u.ID)
		if u.IsEval() {
			code, next = "eval_unmet", words.Command("evals", "show", u.ID)
		} else if u.IsOfCorrection() {
			next = words.Criteria.On(u.ID).Command()
		}
		detail := "Access is being restored although " + ViewUnmet(s, op, u).Says + ". For details, run: " + next
		warnings = append(warnings, api.Warning{Code: code, Field: "reason", Detail: detail})
	}
	return warnings
}

// holdChanges tells an approver which evals and criteria hold a restoration, or which ones an override covers.
func holdChanges(s *state.State, op *state.Operator, gate EvalGate, e *recovery.Event) []api.ActChange {
	r := s.Restorations.Get(e.ID)
	if r == nil || e.Type != recovery.TypeAgreed && e.Type != recovery.TypeOverridden {
		return nil
	}
	active := slices.DeleteFunc(slices.Clone(r.Corrections), func(id string) bool { return s.Correction(id).EndRecorded() })
	var held, overridden []recovery.Unmet
	for _, u := range FindUnmet(s, gate, active, r.Incident) {
		if r.Overrides(u) || e.Overrides(u) {
			overridden = append(overridden, u)
		} else {
			held = append(held, u)
		}
	}
	var changes []api.ActChange
	if len(overridden) > 0 {
		changes = append(changes, api.ActChange{What: api.ChangeChanges, Subject: r.ID, Unmet: describeUnmet(s, op, overridden),
			Then: "continues, because an operator overrode these unmet conditions"})
	}
	if len(held) > 0 {
		changes = append(changes, api.ActChange{What: api.ChangeChanges, Subject: r.ID, Unmet: describeUnmet(s, op, held),
			Then: "opens no further stage until these conditions are met or overridden"})
	}
	if conditions := DescribeExitConditions(s, op, active...); len(conditions) > 0 {
		changes = append(changes, api.ActChange{What: api.ChangeChanges, Subject: r.ID, Unmet: conditions,
			Then: "does not wait for these conditions of the playbook"})
	}
	return changes
}

// findIncidentOfFix returns the open incident whose tested fix a new pin serves, or "". That incident then gives the pin
// an owner when it is closed.
func findIncidentOfFix(s *state.State, op *state.Operator, pin correction.Correction) string {
	eval := s.FindEvalOfFix(&pin)
	if eval == nil || !SeesEval(s, op, eval) {
		return ""
	}
	pin.Incident = eval.Incident
	if CheckIncident(s, op, &pin) != nil {
		return ""
	}
	return pin.Incident
}
