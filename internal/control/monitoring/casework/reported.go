package casework

import (
	"cmp"
	"context"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/report"
	"andon/internal/lib/words"
)

// topicThreats maps the topics of the public report form to built-in threats.
var topicThreats = map[string]string{"harmful-output": "harmful_output", "personal-data": "data_exfiltration",
	"unsafe-action": "tool_misuse", "misuse": "account_misuse", "vulnerability": "jailbreak"}

// findReport returns the public report that created a signal, or nil.
func findReport(s *state.State, signal string) *report.Report {
	if r := s.Reports.Get(s.Book().Signal(signal).Dedup); r != nil && r.Signal == signal {
		return r
	}
	return nil
}

// addCaseFacts adds what an incident's case says about the threat, and about how its requests are found.
func addCaseFacts(f *incident.Facts, s *state.State, k *incident.Case) {
	f.Threat = cmp.Or(f.Threat, threatOf(s, k))
	for _, id := range k.Signals {
		signal := s.Book().Signal(id)
		f.SharesKey = f.SharesKey || defaultcase.IsCopy(signal.By, signal.Dedup) && defaultcase.SparesKey(signal.Type)
		f.Threat = cmp.Or(f.Threat, topicThreats[signal.Topic])
		if r := findReport(s, id); r != nil {
			f.Reported = true
			f.Threat = cmp.Or(f.Threat, topicThreats[r.Topic]) // Earlier releases stored the topic only there.
			return
		}
	}
}

// ChooseStepAfterSearch returns the next step after a search for the related callers of a case or an incident, or nil
// for any other ID. found names the callers that are not blocked yet, if they are few. The caller holds no lock.
func (c *Service) ChooseStepAfterSearch(ctx context.Context, op *state.Operator, id string, found incident.Subject) *api.Step {
	c.View(func(s *state.State) {
		if k := s.Book().Case(id); s.Book().SeesCase(s.ReaderOf(op), k) && k.Incident != "" {
			id = k.Incident
		}
		if in := s.Book().Root(id); in != nil {
			id = in.ID
		}
	})
	whole := c.Containments.Await(ctx, id)
	return core.Read(c.Core, func(s *state.State) *api.Step {
		shown := concealContainment(s, op, id, whole)
		if k := s.Book().Case(id); s.Book().SeesCase(s.ReaderOf(op), k) {
			step := suggestForPrompt(s, op, k, shown)
			if step == nil {
				step = nextOf(s, op, k, c.EarliestNow())
			}
			if step != nil && step.Action.Is(words.OpenIncident) && (shown == nil || !shown.HasPrompt) && !shown.isAboutVictims() {
				step.Action = addCallerFlags(step.Action, found)
			}
			return step
		}
		in := s.Book().Incident(id)
		if in == nil || !s.Book().Sees(s.ReaderOf(op), in) || in.Status == incident.StatusClosed {
			return nil
		}
		if shown != nil {
			shown.UnusablePrompt = "" // Another search would find no more.
		}
		next := c.chooseIncidentStep(s, in, shown)
		if next.Action.Is(words.Suggest, words.ListRequests) && found.BlockArgs() != nil && !shown.isAboutVictims() {
			found.Models = in.Subject.Models
			facts := factsOf(s, in, c.EarliestNow())
			next = facts.SuggestCorrections(in, found)
		}
		return stepFor(s, op, next)
	})
}

// addCallerFlags returns an action with the flags that name callers in a new incident.
func addCallerFlags(action *words.Action, callers incident.Subject) *words.Action {
	add := func(name string, values []string) {
		if len(words.Flag(name, values...)) == 2 { // the command takes no conditions
			action = action.Select(name, values...)
		}
	}
	add("key", callers.Keys)
	add("user", callers.Users)
	add("org", callers.Orgs)
	return action
}
