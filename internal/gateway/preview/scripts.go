package preview

import (
	"andon/correction"
	"andon/internal/gateway/lineage"
	"andon/order"
)

// FindScripts says which corrections a script could evade, according to the gateway's records. A correction that the
// gateway cannot read counts as one of them if any session runs scripts without hooks. The answer also has the
// ways in which agents with hooks may still use a feature.
func (p *Previewer) FindScripts(q *order.ScriptsAsk, sessions *lineage.Table) *order.Scripts {
	search := p.Recorder.SearchScripts(q.Hooked[:min(len(q.Hooked), order.MaxHookedSessions)], sessions.Ancestors)
	answer := &order.Scripts{Hooked: search.Hooked[:min(len(search.Hooked), order.MaxHookedSessions)]}
	uses := p.Recorder.SearchToolUses(sessions.Ancestors)
	if !search.HasUnhooked() && uses.IsEmpty() {
		return answer
	}
	var lists correction.Lists
	if active := p.Gateway.Ruleset(); active != nil {
		lists = active.Lists.Policy()
	}
	now, _ := p.Clock.Span()
	for i, data := range q.Corrections[:min(len(q.Corrections), order.MaxScriptCorrections)] {
		isReached := false
		c, err := correction.Parse(data)
		var parsed *correction.Correction
		if err == nil {
			parsed = &c
			isReached, err = search.Reaches(c, lists, now)
		}
		if isReached || err != nil && search.HasUnhooked() {
			answer.Unhooked = append(answer.Unhooked, i)
		}
		for _, use := range uses.List(parsed, lists, now) {
			use.Correction = i
			answer.Uses = append(answer.Uses, use)
		}
	}
	return answer
}
