package related

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
)

// maxNamedCopies is how many IDs the sentence about a remaining copy names.
const maxNamedCopies = 5

// listRemainingCopies returns the places that may still have an end user's text after the user's erasure. It names no
// record that is hidden from the operator. The caller holds mu.
func (c *Service) listRemainingCopies(s *state.State, op *state.Operator, org, user string) []api.RemainingCopy {
	outside := api.RemainingCopy{Kind: api.RemainsOutside, Detail: "Earlier backups, downloads and exports keep what they have. Andon repeats the erasure if you restore a backup."}
	return slices.Concat(
		c.findStoredRequests(s, user),
		c.findAbsentGateways(),
		findSystemPrompts(s, op, org, user),
		findReplays(s, op, org, user),
		c.findPausedSessions(s),
		c.findNamesInLedger(s, op, user),
		[]api.RemainingCopy{outside},
	)
}

// findStoredRequests reports that ClickHouse has not finished a user's erasure.
func (c *Service) findStoredRequests(s *state.State, user string) []api.RemainingCopy {
	if !slices.Contains(c.RequestStore.ListPendingErasures(s), user) {
		return nil
	}
	detail := "ClickHouse has not finished removing the user from its request records. Andon keeps trying, also after a restart."
	return []api.RemainingCopy{{Kind: api.RemainsInStore, Detail: detail}}
}

// findAbsentGateways names the gateways that cannot learn of an erasure now. The caller holds mu.
func (c *Service) findAbsentGateways() []api.RemainingCopy {
	var absent []string
	now := c.Cfg.Now()
	for name, p := range c.registry.Points {
		if p.Seen.IsZero() || !now.Before(p.Lease) {
			absent = append(absent, name)
		}
	}
	if len(absent) == 0 {
		return nil
	}
	slices.Sort(absent)
	detail := "These gateways are not connected, so they keep the user's data until they reconnect: " + words.Few(absent, maxNamedCopies) + "."
	return []api.RemainingCopy{{Kind: api.RemainsAtGateway, IDs: absent, Detail: detail}}
}

// findSystemPrompts reports that snapshots have system prompts without saying whose they are, so any may have
// the user's. Those that were taken for the user's sessions are named.
func findSystemPrompts(s *state.State, op *state.Operator, org, user string) []api.RemainingCopy {
	hasPrompts := func(id string) bool {
		return s.Retention.Erased[id] == nil && s.Retention.Redacted[id] == nil && !s.Retention.Bare[id]
	}
	isAnyLeft := false
	for listed := range s.Evidence.ListAll() {
		if !hasPrompts(listed.ID) {
			continue
		}
		x := s.Evidence.Find(listed.ID)
		if x.State == state.EvidenceIsSealed && x.Filing == "" && !x.PromptsErasable {
			isAnyLeft = true
			break
		}
	}
	if !isAnyLeft {
		return nil
	}
	var ids []string
	isOfUser := func(file api.EvidenceTranscript) bool { return file.IsOf(org, user) }
	for x := range s.Evidence.WithTranscripts() {
		if hasPrompts(x.ID) && !x.PromptsErasable && slices.ContainsFunc(x.Transcripts, isOfUser) && !s.HiddenFrom(op, s.IncidentOfEvidence(x)) {
			ids = append(ids, x.ID)
		}
	}
	snapshots := "Evidence snapshots"
	if len(ids) > 0 {
		snapshots += ", such as " + words.Few(ids, maxNamedCopies) + ","
	}
	detail := snapshots + " may have system prompts that the user has sent. Only your plan's retention rule for prompts erases these."
	return []api.RemainingCopy{{Kind: api.RemainsInPrompts, IDs: ids, Detail: detail}}
}

// findReplays returns the evals that may have recorded requests of a user, except those that the erasure deletes at once.
func findReplays(s *state.State, op *state.Operator, org, user string) (copies []api.RemainingCopy) {
	isAnyHidden := false
	for _, eval := range s.Evaluations.All() {
		if !eval.MayHaveTextOf(org, user) || !correct.EvalFile(s, eval).RemovedAt.IsZero() {
			continue
		}
		isOfUser := eval.Recorded.Has(org, user)
		if isOfUser && !correct.MustKeepEvalFile(s, eval) {
			continue
		}
		if !correct.SeesEval(s, op, eval) {
			isAnyHidden = true
			continue
		}
		detail := "Eval " + eval.ID + " has a copy of a request from the user's sessions. " +
			"Andon deletes it once the corrections of its incident have ended, unless that incident is merged or under a legal hold."
		if !isOfUser {
			detail = "Eval " + eval.ID + " has copies of recorded requests, and Andon does not know whose they are."
		}
		action := words.DetachFile.On(eval.Incident).Operand("attachment", eval.Attachment).Flag("reason", "erasure of an end user")
		copies = append(copies, api.RemainingCopy{Kind: api.RemainsInEval, IDs: []string{eval.ID}, Detail: detail, Action: action})
	}
	if isAnyHidden {
		detail := "Evals of need-to-know incidents may have copies of the user's requests. Ask an auditor or an administrator to repeat the erasure, which names them."
		copies = append(copies, api.RemainingCopy{Kind: api.RemainsInEval, Detail: detail})
	}
	return copies
}

// findPausedSessions names the pauses whose gateways have left, and so cannot say whose steps they are. The caller
// holds mu.
func (c *Service) findPausedSessions(s *state.State) []api.RemainingCopy {
	var ids []string
	for _, p := range s.ListPauses() {
		if c.registry.Points[p.Gateway] == nil {
			ids = append(ids, p.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	slices.Sort(ids)
	detail := "The steps of paused sessions, which may be the user's, stay in memory until these pauses end: " + words.Few(ids, maxNamedCopies) + "."
	return []api.RemainingCopy{{Kind: api.RemainsInPause, IDs: ids, Detail: detail}}
}

// findNamesInLedger names the corrections, API keys and signals whose entries have a user's name instead of the
// pseudonym. The caller holds mu.
func (c *Service) findNamesInLedger(s *state.State, op *state.Operator, user string) []api.RemainingCopy {
	isUser := c.recognizeUser(user)
	isName := func(name string) bool { return name != "" && !correction.IsPseudonym(name) && isUser(name) }
	var ids []string
	for r := range s.CorrectionsFrom(0) {
		if slices.ContainsFunc(effect.ListNamedUsers(&r.Correction), isName) && !s.HiddenFrom(op, r.ID) {
			ids = append(ids, r.ID)
		}
	}
	for _, key := range s.KeyList {
		if isName(key.User) {
			ids = append(ids, key.ID)
		}
	}
	book := s.Book()
	reader := s.ReaderOf(op)
	for i := range book.CountSignals() {
		if signal := book.SignalAt(i); slices.ContainsFunc(signal.Subject.Users, isName) && book.SeesSignal(reader, signal) {
			ids = append(ids, signal.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	detail := "The audit log cannot be changed, and has the user's name in its entries about " + words.Few(ids, maxNamedCopies) + "."
	return []api.RemainingCopy{{Kind: api.RemainsInLedger, IDs: ids, Detail: detail}}
}
