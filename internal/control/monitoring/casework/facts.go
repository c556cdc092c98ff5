package casework

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// factsOf returns what has become of an incident's corrections, and what waits for people. It
// includes incidents that were merged into it. now is the earliest possible time, see
// core.Core.Early. The state must not change while the facts are used.
func factsOf(s *state.State, in *incident.Incident, now time.Time) incident.Facts {
	f := incident.Facts{Again: s.Triage().Again(s.Book(), in)}
	of := map[string]bool{}
	for _, x := range s.Book().Family(in.ID) {
		of[x.ID] = true
		for _, id := range s.RevokedFor[x.ID] {
			if at := s.Keys[id].RevokedAt; !at.IsZero() { // a key can be reinstated after a backup is restored
				f.Revocations = append(f.Revocations, incident.Held{ID: id, Since: at, Stands: true})
			}
		}
		for _, l := range x.Corrections {
			r := s.Correction(l.ID)
			if r == nil {
				continue
			}
			h := heldOf(s, in, r, l.Owner, now)
			if h.Stands {
				f.Containment = cmp.Or(f.Containment, fleet.ContainmentOf(s, r.ID))
			}
			if r.KeptBy == "" {
				f.Corrections = append(f.Corrections, h)
			} else if h.Stands {
				f.KeptStops = append(f.KeptStops, r.ID)
			}
			if found := fleet.FindProbeFailure(s, r.ID); h.Stands && verdict.Failed(found.State) {
				if found.At.Before(h.Since) { // the surface was bypassed before
					found.At = h.Since
				}
				step := verdict.Next(&r.Correction, found.State, in.ID)
				step.Says, step.Repairs = "correction "+r.ID+" is "+verdict.Words(found.State)+". "+words.Capital(step.Says), r.ID
				f.Failing = append(f.Failing, incident.Failing{Since: found.At, Step: step})
			}
			if h.Stands {
				f.Failing = append(f.Failing, listBypassed(s, r, now)...)
			}
		}
	}
	keepUntestedModels(&f, s, of)
	f.Actuators = listDisabledPeriods(s, of)
	f.Decisions = slicesx.Filter(s.Open[state.OpenDecision].IDs(), func(id string) bool {
		return of[s.Decision.All.Get(id).Incident]
	})
	for _, id := range s.Open[state.OpenApproval].IDs() {
		if p := s.Approval(id); slices.ContainsFunc(IncidentsOf(s, p), func(id string) bool { return of[id] }) {
			f.Waiting = append(f.Waiting, incident.Waiting{ID: id, Says: waitingFor(p)})
		}
	}
	if in.Status != incident.StatusClosed {
		f.Apart, f.Playbook = func() *incident.Apart { return apart(s, in, now) }, proposed(s, of)
		f.Suspects = s.Book().ListSuspects(in)
		f.Scopes = s.Book().Scopes(in)
		f.UnknownKeys = explainUnknownKeys(s, f.Suspects.Keys)
		addRunSteps(&f, s, in, of)
		for _, x := range s.Book().Family(in.ID) {
			for _, id := range x.Cases {
				addCaseFacts(&f, s, s.Book().Case(id))
			}
		}
		if f.SharesKey {
			f.Scopes = incident.Scopes([]incident.Subject{{Users: f.Suspects.Users, Orgs: f.Suspects.Orgs, Models: f.Suspects.Models}})
		}
		for i, held := range f.Corrections {
			f.Corrections[i].OfSuspects = advice.RestrictsOnlySuspects(&s.Correction(held.ID).Correction, f.SharesKey)
		}
		if f.Playbook == nil && len(f.Corrections) == 0 && (!f.Reported || in.Severity == incident.Sev1) {
			f.PlanThreat, f.Playbook = proposeByThreat(s, in)
		}
	}
	if !in.Status.Contained() && len(f.Waiting) == 0 && f.RunDecision == nil {
		f.Failing = append(f.Failing, listUnexplained(s, f.Corrections, now)...)
	}
	if in.Status == incident.StatusContained {
		addEvalFacts(&f, s, of, now)
	}
	f.PostmortemDone = s.AfterActions.Get(in.ID).Completion != nil
	return f
}

// explainUnknownKeys returns a clause if API keys were issued, but none of these. Otherwise it returns "".
func explainUnknownKeys(s *state.State, keys []string) string {
	if fleet.MatchesNoKey(s, &correction.Scope{Keys: keys}) == "" {
		return ""
	}
	return "there is no API key " + words.QuoteInput(keys[0])
}

// missesCallers says why a correction may restrict nobody; "" if it may match a caller. Such a correction is
// verified only after it has matched a request.
func missesCallers(s *state.State, r *state.Record) string {
	if s.Assessments.Of(r.ID).FindFirstVerified() != nil {
		return ""
	}
	return cmp.Or(fleet.MatchesNoKey(s, &r.Scope), preview.MatchesNobody(s, &r.Correction, nil))
}

// stopsReplacedVersion reports whether a correction stops only versions that an incident's tested fix has replaced.
// Lifting it could bring the fault back.
func stopsReplacedVersion(s *state.State, in *incident.Incident, r *state.Record) bool {
	if len(r.Scope.Versions) == 0 || r.Mode == correction.Shadow {
		return false
	}
	for _, eval := range s.Evaluations.All() {
		if eval.IsReplacedVersionStop(&r.Correction) && s.Book().Root(eval.Incident) == s.Book().Root(in.ID) {
			return true
		}
	}
	return false
}

// heldOf returns what has become of a correction of an incident.
func heldOf(s *state.State, in *incident.Incident, r *state.Record, owner string, now time.Time) incident.Held {
	h := incident.Held{ID: r.ID, With: r.With, Owner: owner, Kept: s.InCustody(r.ID, "lifted") != nil}
	h.DeclaredOnly = r.NeedsDeclaredUse()
	h.OtherModels = len(r.Scope.Models) > 0 && len(in.Subject.Models) > 0 && !slicesx.Overlap(r.Scope.Models, in.Subject.Models)
	h.OfAgents = r.IsOfAgents()
	h.BlocksUsers = r.BlocksUsers()
	h.Filters = r.Params.Filter != nil
	h.OnPrompts = h.Filters && r.Params.Filter.Direction != "output"
	h.OfCampaign = r.Params.Filter.UsesFingerprint()
	if !r.Status(now).Ended() {
		h.Stands, h.Staged, h.Misses = true, fleet.NeedsStages(s, r, now), missesCallers(s, r)
		if len(s.ListBypasses(r, now)) > 0 { // Lifting a stop is no remedy for a bypass, so no step may suggest it.
			h.Kept = true
		}
		h.Kept = h.Kept || stopsReplacedVersion(s, in, r) || s.ServesFix(r)
		h.NoCriteria = s.LacksCriteria(r, now)
		h.MeetCriterion = suggestEvidence(s, r)
		h.HasBindingCriteria = h.MeetCriterion != nil && s.HasBindingCriteria(r)
		if back := s.Restorations.Of(r.ID); back != nil && back.Live() {
			h.Restoration, h.Running = back.ID, back.State == recovery.Running
		}
	} else {
		h.Until = r.Status(now).EndsAt
		if back := s.Restorations.Of(r.ID); back != nil && back.State == recovery.Done {
			h.RestoredBy = back.ID
		}
	}
	if r.Mode != correction.Shadow || in.Kind == incident.Exercise {
		h.Since = since(s, r, now)
	}
	return h
}

// suggestEvidence returns the step that marks a correction's first unmet criterion as met, or nil. The exit condition of
// a playbook run is marked in that run, because that counts for all of its corrections.
func suggestEvidence(s *state.State, r *state.Record) *incident.NextStep {
	i := slices.IndexFunc(r.Criteria, func(c api.RestorationCriterion) bool { return c.MetAt.IsZero() })
	if i < 0 {
		return nil
	}
	number := strconv.Itoa(i + 1)
	says := "before access returns, record your evidence for the criterion " + quoteInStep(r.Criteria[i].Text)
	run := paged.Get(&s.Playbook.Runs, r.Criteria[i].Run)
	if run != nil && run.Live() && i < len(run.Exit) && run.Exit[i].MetAt.IsZero() {
		return newRunStep(run, says, words.RunAction("met", run.ID, "", number).Flag("note", "TEXT"))
	}
	step := words.Step{Says: says, Action: words.Criteria.On(r.ID).Operand("criterion", number).Flag("evidence", "TEXT")}
	return &incident.NextStep{Step: step, Permission: "correction.criteria", Quotes: r.ID}
}

// Inactive says why a correction restricts no calls at the given time, as a suffix for its description:
// it is in shadow mode or has not begun. It returns "" if neither is the case.
func Inactive(c *correction.Correction, at time.Time) (text string) {
	if c.Mode == correction.Shadow {
		text = " (shadow mode: only counts requests)"
	}
	if c.StartsAt.After(at) {
		text += " (starts at " + c.StartsAt.UTC().Format(time.RFC3339) + ")"
	}
	return text
}

// waitingFor names a request for approval in the line of a next step, which has no room for a long title.
func waitingFor(p *state.PendingAct) string {
	const most = 100
	text := "approval request " + p.ID + " is pending"
	if len(p.Says) > most {
		return text
	}
	return text + " (" + p.Says + ")"
}

// proposed returns the action that applies the playbook of the last trigger that fired for one of
// these incidents, if all its variables are known.
func proposed(s *state.State, of map[string]bool) *words.Action {
	for _, fired := range slices.Backward(s.Triggers.All()) {
		if of[fired.Incident] && s.Plan.Current.Playbook(fired.Playbook) != nil {
			return s.Plan.Current.TriggerAction(fired.Playbook, fired.Subject)
		}
	}
	return nil
}

// maxLinkCandidates is how many of the newest corrections apart looks at. It runs whenever an uncontained incident is
// shown, and reads ended corrections from disk, so its cost must not grow on a busy day.
const maxLinkCandidates = 200

// apart returns the newest stop or block of the last day that belongs to no incident, and may have contained
// in; nil if there is none. It fits what in is about, and had not ended before its first signal. If in has only a title,
// any active stop of a model fits.
func apart(s *state.State, in *incident.Incident, now time.Time) *incident.Apart {
	signal, _ := in.Time("first_signal_at") // zero without signals
	isBlank := len(in.Subject.All())+len(in.Cases) == 0
	oldest := s.CountCorrections() - maxLinkCandidates
	for r := range s.CorrectionsBackward() {
		if r.Position() < oldest || now.Sub(r.Created()) > 24*time.Hour {
			break
		}
		hasSameMode := (r.Mode == correction.Shadow) == (in.Kind == incident.Exercise)
		status := r.Status(now)
		isGuess := isBlank && status.Active() && effect.WithdrawsModels(&r.Correction)
		if r.With != "" || !hasSameMode || !isGuess && !fitsSubject(&r.Correction, &in.Subject) || s.Book().IncidentOf(r.ID) != "" {
			continue
		}
		if !since(s, r, now).IsZero() && (!status.Ended() || !status.EndsAt.Before(signal.Value)) {
			return &incident.Apart{ID: r.ID, Says: preview.SaysAlone(s, r, now), Ended: status.Ended(), IsGuess: isGuess}
		}
	}
	return nil
}

// IncidentsOf returns the incidents that a request for approval is about.
func IncidentsOf(s *state.State, p *state.PendingAct) []string {
	if id := s.IncidentOfFilingAct(&p.AskedBody); id != "" {
		return []string{id}
	}
	if d := s.Decision.All.Get(p.Subject); d != nil {
		return []string{d.Incident}
	}
	if eval := s.Evaluations.Get(p.Subject); eval != nil {
		return []string{eval.Incident}
	}
	if r := s.Restorations.Get(p.Subject); r != nil {
		return s.IncidentsWith(r.Corrections...)
	}
	return s.IncidentsWith(p.SubjectIDs()...)
}

// since returns when a correction was in force first; zero if it never was.
func since(s *state.State, r *state.Record, now time.Time) time.Time {
	from := core.Periods(s, r)("").Whole().From
	if from.IsZero() || r.Status(now).Scheduled() {
		return time.Time{}
	}
	return timex.Later(from, r.Created())
}

// listDisabledPeriods returns when the targets of actuators were confirmed as disabled for some incidents.
func listDisabledPeriods(s *state.State, incidents map[string]bool) (periods []incident.Held) {
	for _, record := range s.Actuators.Records {
		for i, r := range record.Results {
			if incidents[r.Incident] && r.Desired == api.ActuatorDisabled && r.Confirmed != 0 {
				h := incident.Held{Since: r.At.Add(r.Took), Stands: i == len(record.Results)-1}
				if !h.Stands {
					h.Until = record.Results[i+1].At
				}
				periods = append(periods, h)
			}
		}
	}
	return periods
}
