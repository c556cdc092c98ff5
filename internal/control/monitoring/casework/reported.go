package casework

import (
	"cmp"
	"context"
	"strconv"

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
		if r := findReport(s, id); r != nil {
			f.Reported = true
			f.Threat = cmp.Or(f.Threat, topicThreats[r.Topic])
			return
		}
	}
}

// chooseListName returns an unused name for a list of related callers.
func chooseListName(s *state.State) string {
	name := "related"
	for n := 2; s.Lists[name] != nil || s.Lists[name+"-keys"] != nil; n++ {
		name = "related-" + strconv.Itoa(n)
	}
	return name
}

// Found is what a search for related callers has found that is not blocked yet.
type Found struct {
	Count int
	Named incident.Subject // It names exactly these callers, and is empty if they are too many.
}

// ChooseStepAfterSearch returns the next step after a search for the related callers of a case or an incident, or nil
// for any other ID. The caller holds no lock.
func (c *Service) ChooseStepAfterSearch(ctx context.Context, op *state.Operator, id string, found Found) *api.Step {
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
			if step != nil && step.Action.Is(words.OpenIncident) && (shown == nil || !shown.HasPrompt) {
				step.Action = addCallerFlags(step.Action, found.Named)
			}
			return step
		}
		in := s.Book().Incident(id)
		if in == nil || !s.Book().Sees(s.ReaderOf(op), in) || in.Status == incident.StatusClosed {
			return nil
		}
		isCounted := shown != nil && shown.HasPrompt
		switch {
		case isCounted:
		case found.Count > 1 && len(found.Named.Users) > 0:
			return stepFor(s, op, incident.BlockUsers(in, found.Named))
		case found.Count > 1:
			return stepFor(s, op, incident.ListRelated(in, chooseListName(s)))
		case shown != nil:
			shown.UnusablePrompt = "" // Another search would find no more.
		}
		next := c.chooseIncidentStep(s, in, shown)
		if next.Action.Is(words.Suggest, words.ListRequests) && found.Named.BlockArgs() != nil {
			found.Named.Models = in.Subject.Models
			facts := factsOf(s, in, c.EarliestNow())
			next = facts.SuggestCorrections(in, found.Named)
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
