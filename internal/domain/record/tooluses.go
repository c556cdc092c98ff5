package record

import (
	"cmp"
	"runtime"
	"slices"

	"andon/correction"
	"andon/internal/lib/agenttool"
	"andon/order"
)

// UseSearch has the recent checks which show that an agent may use a feature although it is disabled.
type UseSearch struct {
	recorder *Recorder
	checks   []useCheck
}

// useCheck stands for the checks of a session that have the same profile.
type useCheck struct {
	scriptRequest
	use order.ToolUse
}

// SearchToolUses reads the records once. addAncestors appends the sessions that have started a session.
func (r *Recorder) SearchToolUses(addAncestors func(org string, ids []string) []string) *UseSearch {
	search := &UseSearch{recorder: r}
	if r == nil {
		return search
	}
	uses := map[*profile][]order.ToolUse{}
	hasUses := func(p *profile) bool {
		if p.hook == "" {
			return false
		}
		uses[p] = listToolUses(p)
		return len(uses[p]) > 0
	}
	since := r.cfg.Now().Add(-order.ToolUsesRecent).UnixNano()
	visitSessions(r.view(), since, hasUses, func(p *profile, x *row, session string) {
		request := scriptRequest{profile: p, row: x}
		if session != "" {
			request.sessions = addAncestors(p.req.Org, []string{session})
		}
		for _, use := range uses[p] {
			search.checks = append(search.checks, useCheck{request, use})
		}
	})
	return search
}

func listToolUses(p *profile) (uses []order.ToolUse) {
	if !agenttool.ChecksSearches(p.hook, p.req.Model) {
		uses = append(uses, order.ToolUse{Model: cmp.Or(p.req.Model, "(unknown)")})
	}
	for _, tool := range p.req.Tools {
		if agenttool.GuessFeature(tool) != "" {
			uses = append(uses, order.ToolUse{Tool: tool})
		}
	}
	return uses
}

// IsEmpty reports whether there is no such check.
func (s *UseSearch) IsEmpty() bool { return len(s.checks) == 0 }

// newScopeTest returns a function that reports whether a check may be in the scope of a result of
// Correction.ForScriptTool. If c is nil or cannot be evaluated, every check is.
func (s *UseSearch) newScopeTest(c *correction.Correction, lists correction.Lists, now correction.Span) func(*useCheck) bool {
	always := func(*useCheck) bool { return true }
	if c == nil {
		return always
	}
	p, err := s.recorder.plan(*c, lists, now)
	if err != nil {
		return always
	}
	w := newWorker(p)
	return func(check *useCheck) bool {
		if check.use.Model != "" && p.agentChannel.Precheck { // The proxy removes OpenAI's search tool.
			return false
		}
		q := w.request(check.profile, check.row)
		q.Sessions = check.sessions
		q.Tools = []string{correction.ScriptTool}
		return w.judgeRequest(q, check.profile, check.row) >= undecided
	}
}

// List returns the distinct uses that may be in the scope of a result of Correction.ForScriptTool. c is nil for a
// correction that the gateway cannot read.
func (s *UseSearch) List(c *correction.Correction, lists correction.Lists, now correction.Span) (uses []order.ToolUse) {
	if s.IsEmpty() {
		return nil
	}
	isInScope := s.newScopeTest(c, lists, now)
	for i := range s.checks {
		if i%yield == yield-1 {
			runtime.Gosched() // gives way to requests
		}
		check := &s.checks[i]
		if len(uses) < order.MaxToolUses && !slices.Contains(uses, check.use) && isInScope(check) {
			uses = append(uses, check.use)
		}
	}
	return uses
}
