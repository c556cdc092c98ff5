package casework

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/report"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// maxFollowedReports bounds how many reports are read to find the requests of a case or an incident.
const maxFollowedReports = 100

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

// addCaseFacts adds what an incident's case says about the threat, and whether it has a public report.
func addCaseFacts(f *incident.Facts, s *state.State, k *incident.Case) {
	f.Threat = cmp.Or(f.Threat, threatOf(s, k))
	for _, signal := range k.Signals {
		if r := findReport(s, signal); r != nil {
			f.Reported, f.RelatedList, f.Threat = true, chooseListName(s), cmp.Or(f.Threat, topicThreats[r.Topic])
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

// ReadReportedRequests returns the request IDs in the newest public reports of a signal, a case or an incident that
// the operator may read. Reports keep these IDs with their erasable text, so the caller must not hold the lock.
func ReadReportedRequests(ctx context.Context, c *core.Core, op *state.Operator, id string) (requests []string, err error) {
	commitments := core.Read(c, func(s *state.State) []string {
		return listReportTexts(s, op, id)
	})
	for _, commitment := range commitments {
		text, _, err := c.Personal(ctx, commitment)
		if err != nil {
			return nil, err
		}
		if w, err := api.Read[report.Words]([]byte(text)); err == nil && api.IsRequestID(w.Request) { // an erased text is empty
			requests = append(requests, strings.TrimSpace(w.Request))
		}
	}
	return requests, nil
}

// listReportTexts returns the commitments to the texts that ReadReportedRequests reads.
func listReportTexts(s *state.State, op *state.Operator, id string) (commitments []string) {
	if op.MayCall(ops.GetSignal.Spec) != nil {
		return nil
	}
	b, reader := s.Book(), s.ReaderOf(op)
	root := b.Root(id)
	for _, r := range slices.Backward(s.Reports.All()) {
		k := b.Case(r.Case)
		if x := b.Signal(r.Signal); x != nil { // it may have moved to another case
			k = b.Case(x.Case)
		}
		if k != nil && (r.Signal == id || k.ID == id || root != nil && b.Root(k.Incident) == root) && b.SeesCase(reader, k) {
			if commitments = append(commitments, r.Words); len(commitments) == maxFollowedReports {
				break
			}
		}
	}
	return commitments
}

// skipEmptySearch replaces the step that lists related callers if no report names a request to start from.
func (c *Service) skipEmptySearch(ctx context.Context, op *state.Operator, id string, step *api.Step) *api.Step {
	if step == nil || !step.Action.Is(words.FindRelated) {
		return step
	}
	if requests, err := ReadReportedRequests(ctx, c.Core, op, id); err != nil || len(requests) > 0 {
		return step
	}
	return ChooseStepAfterSearch(c.Core, op, id, false, incident.Subject{})
}

// ChooseStepAfterSearch returns the next step after a search for the related callers of a case or an incident, or nil
// for any other ID. The step names the given callers, and saves the related ones as a list if none are given. The caller
// must not hold the lock.
func ChooseStepAfterSearch(c *core.Core, op *state.Operator, id string, related bool, callers incident.Subject) *api.Step {
	return core.Read(c, func(s *state.State) *api.Step {
		if k := s.Book().Case(id); k != nil && s.Book().SeesCase(s.ReaderOf(op), k) {
			if id = k.Incident; id == "" {
				step := nextOf(s, op, k, c.EarliestNow())
				if step != nil {
					step.Action = addCallerFlags(step.Action, callers)
				}
				return step
			}
		}
		in := s.Book().Root(id)
		if in == nil || !s.Book().Sees(s.ReaderOf(op), in) || in.Status == incident.StatusClosed {
			return nil
		}
		if related && len(callers.Users) > 0 {
			return stepFor(s, op, incident.BlockUsers(in, callers))
		}
		if related {
			return stepFor(s, op, incident.ListRelated(in, chooseListName(s)))
		}
		f := factsOf(s, in, c.EarliestNow())
		f.RelatedList = ""
		n := f.Next(s.Book(), in)
		if n.Action.Is(words.Suggest) && callers.BlockArgs() != nil {
			callers.Models = in.Subject.Models
			n = f.SuggestCorrections(in, callers)
		}
		return stepFor(s, op, n)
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
