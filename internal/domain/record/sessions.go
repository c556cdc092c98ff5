package record

import (
	"slices"
	"strings"
	"time"

	"andon/internal/domain/calledtools"
	"andon/order"
)

// maxSessionTools limits the tools of all sessions in one answer, so that it fits into a message.
const maxSessionTools = 2500

// maxSessionRules limits the mentions of rules in one answer, for the same reason.
const maxSessionRules = 2000

// FindApplication returns the application that a caller's attributes name, or "".
func FindApplication(attributes []string) string {
	for _, attribute := range attributes {
		if name, ok := strings.CutPrefix(attribute, "app="); ok {
			return valid(name)
		}
	}
	return ""
}

// sessionSums adds up the calls of the agent sessions that a search asks for.
type sessionSums struct {
	w      *search
	byID   map[string][]*order.SessionTotal // one for each organization that uses the ID; nil: none so far
	tools  int
	rules  int
	folder *folder // nil: repeats are listed

	checked map[*order.SessionTotal]*order.SessionTotal // the tool calls that a session's hooks have asked about
}

// sumSessions returns the totals of sessions, and keeps their calls with tools for the answer's list.
func (w *search) sumSessions() *order.SessionTotals {
	sums := w.newSessionSums()
	w.scan(sums.addCall)
	return sums.finish()
}

// newSessionSums returns empty sums for the sessions that the search asks for.
func (w *search) newSessionSums() *sessionSums {
	ids := w.q.Sessions.IDs
	ids = ids[:min(len(ids), order.MaxAskedSessions)]
	sums := &sessionSums{w: w, byID: make(map[string][]*order.SessionTotal, len(ids))}
	sums.checked = map[*order.SessionTotal]*order.SessionTotal{}
	for _, id := range ids {
		sums.byID[id] = nil
	}
	if w.q.Sessions.Fold && !w.q.Oldest {
		sums.folder = newFolder()
		w.folded = sums.folder.sizes
	}
	return sums
}

// finish returns the totals, once all calls have been added.
func (s *sessionSums) finish() *order.SessionTotals {
	for total, checked := range s.checked {
		addCheckedTools(total, checked)
	}
	totals := &order.SessionTotals{}
	for _, ofID := range s.byID {
		for _, total := range ofID {
			totals.Sessions = append(totals.Sessions, *total)
		}
	}
	return totals
}

func (s *sessionSums) addCall(p *profile, f found) {
	session := f.s.sessionID(f.x)
	if len(session) == 0 {
		return
	}
	total := s.findTotal(session, p.req.Org)
	if total == nil {
		return
	}
	at := time.Unix(0, f.end).UTC()
	if at.After(total.Last) {
		total.Last = at
		total.Key = valid(p.req.Key)
		total.App = FindApplication(p.req.Attributes)
		total.Model = valid(p.name)
	}
	if total.First.IsZero() || at.Before(total.First) {
		total.First = at
	}
	if p.hook != "" {
		total.Checks++
	}
	tools := f.s.readTools(f.x)
	if !f.x.billable(p) && len(tools.Calls) == 0 {
		return
	}
	if p.hook != "" { // A check is no step, and costs nothing.
		s.addTools(s.findChecked(total), tools)
	} else {
		s.addStep(total, p, f)
		s.addTools(total, tools)
	}
	if len(tools.Calls) > 0 {
		s.listCall(runKey{total, p.hook != ""}, f, tools)
	}
}

// listCall keeps a call for the answer's list, unless it is not asked for or a newer call stands for it.
func (s *sessionSums) listCall(key runKey, f found, tools calledtools.List) {
	isFolded := s.folder != nil && s.folder.fold(key, f, tools)
	isMatch := func(t order.CalledTool) bool { return len(t.Matched) > 0 }
	if s.w.q.Sessions.OnlyMatched && !slices.ContainsFunc(tools.Calls, isMatch) {
		return
	}
	s.w.total++
	if !isFolded {
		s.w.remember(f)
	}
}

func (s *sessionSums) addStep(total *order.SessionTotal, p *profile, f found) {
	total.Steps++
	input, output, _ := f.x.used()
	total.Tokens += input + output
	charge := s.w.chargeOf(p, f)
	cost, known := charge.Dollars, charge.IsPriced
	total.Spend += cost
	if !known {
		total.Unpriced++
	}
}

func (s *sessionSums) findChecked(total *order.SessionTotal) *order.SessionTotal {
	if s.checked[total] == nil {
		s.checked[total] = &order.SessionTotal{}
	}
	return s.checked[total]
}

// addCheckedTools adds the calls that only a session's hooks have seen. An agent that also uses the proxy shows most
// calls twice, so each tool gets the larger of its two counts.
func addCheckedTools(total, checked *order.SessionTotal) {
	for i := range checked.Tools {
		more := &checked.Tools[i]
		at := slices.IndexFunc(total.Tools, func(t order.ToolTotal) bool { return t.Name == more.Name })
		if at < 0 {
			continue
		}
		seen := &total.Tools[at]
		more.Calls = max(more.Calls-seen.Calls, 0)
		more.Matched = max(more.Matched-seen.Matched, 0)
		more.Unchecked = max(more.Unchecked-seen.Unchecked, 0)
	}
	for i := range checked.Rules {
		more := &checked.Rules[i]
		at := slices.IndexFunc(total.Rules, func(r order.RuleTotal) bool { return r.Name == more.Name })
		if at < 0 {
			continue
		}
		seen := &total.Rules[at]
		more.Calls = max(more.Calls-seen.CountPassed(), 0) // A hook never sees a call that the proxy has withheld.
		more.Allowed = max(more.Allowed-seen.Allowed, 0)
	}
	total.Merge(checked)
}

// findTotal returns the total of a session, or nil if it was not asked for.
func (s *sessionSums) findTotal(id []byte, org string) *order.SessionTotal {
	totals, isAsked := s.byID[string(id)]
	if !isAsked {
		return nil
	}
	org = valid(org)
	for _, total := range totals {
		if total.Org == org {
			return total
		}
	}
	total := &order.SessionTotal{Org: org, ID: string(id)}
	s.byID[total.ID] = append(totals, total)
	return total
}

func (s *sessionSums) addTools(total *order.SessionTotal, tools calledtools.List) {
	isComplete := !tools.Incomplete
	for _, call := range tools.Calls {
		before := len(total.Tools)
		isNew := !slices.ContainsFunc(total.Tools, func(t order.ToolTotal) bool { return t.Name == call.Name })
		if !s.reserveRules(total, call) {
			call.Rules = nil // Its sets still count.
			isComplete = false
		}
		if isNew && s.tools >= maxSessionTools || !total.AddCall(call) {
			isComplete = false
		}
		s.tools += len(total.Tools) - before
	}
	if !isComplete {
		total.Incomplete++
	}
}

// reserveRules reports whether the answer has room for the rules that a call adds to its tool.
func (s *sessionSums) reserveRules(total *order.SessionTotal, call order.CalledTool) bool {
	added := 0
	for _, rule := range call.Rules {
		isListed := func(t order.ToolTotal) bool {
			return t.Name == call.Name && (len(t.Rules) == order.MaxSessionRules || slices.Contains(t.Rules, rule))
		}
		if !slices.ContainsFunc(total.Tools, isListed) {
			added++
		}
	}
	if s.rules+added > maxSessionRules {
		return false
	}
	s.rules += added
	return true
}
