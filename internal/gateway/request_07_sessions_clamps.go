package gateway

import (
	"slices"
	"strconv"

	"andon/correction"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/job"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
)

// mostSessions is in how many sessions one call can count.
const mostSessions = 4

// work is the part of one call in one session.
type work struct {
	of       *autonomy.Session
	parallel bool   // only parallel calls are counted: it stands for the caller, not for a session
	agents   bool   // its parallel calls count under session_agents
	claim    uint64 // the hashed session ID, if it counts only the agents that send that ID; see countAgents
	expected autonomy.Use

	relation relation
	named    string          // with ofNamedSession: the session's ID
	names    []uint64        // unless it is the call's own session: the hashed IDs for updates, the origin first
	judges   autonomy.Judges // see setJudges
}

// enter counts the call in its sessions. It returns why the call is refused, and the name of
// the model that may serve instead.
func (se *sessionStage) enter(c *call, rl *ruleset.Ruleset) (*reason, string) {
	x := se.x
	se.leave(false) // ends an earlier attempt of this call
	x.tally.reset()
	x.dropTools()
	x.marks = nil
	c.usageWait.Store(0)
	se.tied = [3]string{}
	x.providerID = x.providerID[:0]
	rules := x.verdict.Sessions
	var shadows []*correction.Rule
	for _, r := range x.verdict.Shadow {
		if autonomy.OnlySessions(r) {
			shadows = append(shadows, r)
		}
	}
	if x.rt.Op == wire.OpCountTokens { // counting tokens is not a step
		return nil, ""
	}
	g := x.g
	mono := g.clock.Mono()
	se.collectNames(c, mono)
	if len(rules) == 0 && len(shadows) == 0 {
		return nil, ""
	}
	se.addNamesForAllProviders(c)
	defer g.autonomy.MarkChanged()
	if len(rules) > 0 {
		se.awaitSession(c)
	}
	jobs, ok := se.find(c, mono)
	if ok && (slices.ContainsFunc(rules, capsAgents) || slices.ContainsFunc(shadows, capsAgents)) {
		jobs, ok = se.countAgents(c, jobs, mono)
	}
	if ok {
		jobs, ok = se.addRelatives(c, jobs, slices.Concat(rules, shadows), mono)
	}
	if !ok {
		if len(rules) == 0 {
			return nil, ""
		}
		return &reason{ruleset: rl, refused: slices.Clone(rules[:1]),
			detail: "Usage per session is temporarily limited, and this gateway has no memory left to track a new session. Continue an existing session, or contact the gateway's operator."}, c.model.FallbackFor(rules[0])
	}
	se.setJudges(jobs)
	if x.probe != nil {
		x.setProbeUsage(jobs, mono)
	}
	input, output := x.limits.estimate("output_tokens")
	if x.job.kind == job.Background { // Many can be queued before the first is charged.
		_, output = x.limits.estimateWith("output_tokens", x.limits.findOutputCap())
	}
	expected, priced := x.tariff(c.model).Cost(wire.Usage{Output: output}, input)
	unpriced := x.findUnpricedOptions(c.model)
	priced = priced || x.fetchesOutput()
	se.input = input
	var would []string
	for _, w := range jobs {
		as := autonomy.Call{At: mono, Priced: priced && len(unpriced) == 0, Caller: w.parallel, Agents: w.agents, Judges: w.judges}
		for _, r := range shadows {
			if w.of.Exceeds(r, as) {
				would = append(would, r.Correction.ID)
			}
		}
		if !w.parallel {
			w.expected = autonomy.Use{Steps: 1, Spend: expected}
		}
		if by, clamp := w.of.Enter(rules, as, w.expected); by != nil {
			se.leave(false)
			if clamp == autonomy.Spend && priced && len(unpriced) > 0 {
				return refuseUnpricedOptions(rl, by, c.model.Name, unpriced), c.model.FallbackFor(by)
			}
			return beyondSession(c, rl, by, clamp, priced), c.model.FallbackFor(by)
		}
		se.work = append(se.work, w)
		se.share(w, w.expected)
	}
	if by, clamp := se.takeSlots(c, rules); by != nil {
		se.leave(false)
		return beyondSession(c, rl, by, clamp, priced), c.model.FallbackFor(by)
	}
	end := firstEnding(jobs, rules, rl)
	x.limits.recordShadows(c, would)
	g.deadlines.Add(present(end) - present(c.end.Swap(end)))
	return nil, ""
}

// beyondSession is why a call is refused that exceeds a clamp on its session.
func beyondSession(c *call, rl *ruleset.Ruleset, by *correction.Rule, clamp string, priced bool) *reason {
	if clamp == autonomy.Spend && !priced {
		return &reason{ruleset: rl, refused: []*correction.Rule{by}, code: "andon_no_price",
			detail: "Spending per session is temporarily limited, and this gateway has no price for the model " + strconv.Quote(c.model.Name) + ". " + missingPriceAdvice}
	}
	return &reason{ruleset: rl, refused: []*correction.Rule{by}, clamp: clamp}
}

// firstEnding returns when the first of a call's sessions has run for too long; nil if none can.
func firstEnding(sessions []work, rules []*correction.Rule, rl *ruleset.Ruleset) (end *ending) {
	for _, w := range sessions {
		for _, r := range rules {
			_, applies := w.judges.FindLimit(r, autonomy.Seconds)
			if at, ok := w.of.Deadline(r); ok && applies && !w.parallel && (end == nil || at < end.at) {
				end = &ending{at, r, &reason{ruleset: rl, refused: []*correction.Rule{r}, clamp: autonomy.Seconds}}
			}
		}
	}
	return end
}

// follow reads from an answer, or from the data of one event, what its session counts. It adds
// the answer's ids to the session, so that calls which continue from them count there.
func (se *sessionStage) follow(data []byte) {
	x := se.x
	o := &x.tally.parsed
	x.wr.Outcome(x.rt, data, o)
	if len(se.work) == 0 || x.fetchesOutput() { // A fetched response stays in the session that made it.
		return
	}
	for i, id := range [...]struct{ kind, id string }{{"response:", o.ID}, {"conversation:", o.Conversation}, {"container:", o.Container}} {
		if id.id != "" && se.tied[i] != id.id {
			se.tied[i] = id.id
			if i == 0 {
				se.addResponseToFamilies(id.id)
			}
			name := se.issuedHash(x.call, id.kind+id.id)
			x.g.autonomy.Put(name, se.work[0].of, x.g.clock.Mono())
			se.share(se.work[0], autonomy.Use{}, se.work[0].of.Issue(name), name)
		}
	}
}

// leave ends the call's part in its sessions. If counted is false, the call did not reach the
// provider, and its step and its spend are taken back.
func (se *sessionStage) leave(counted bool) {
	x := se.x
	x.g.deadlines.Add(-present(x.call.end.Swap(nil)))
	if counted && se.names.recent {
		se.countRecent(x.call)
	}
	se.names.recent = false
	if len(se.work) == 0 {
		return
	}
	defer x.g.autonomy.MarkChanged()
	mono := x.g.clock.Mono()
	se.freeSlots(mono)
	spent := x.cost(x.limits.tariff, se.input)
	for _, w := range se.work {
		var more autonomy.Use
		switch {
		case w.parallel, x.tally.billedLater:
		case counted:
			more = autonomy.Use{ToolCalls: x.tally.parsed.ToolCalls, Spend: spent - w.expected.Spend}
		case x.wasCutAtProvider():
			more = autonomy.Use{Steps: -1, Spend: spent - w.expected.Spend}
		default:
			more = autonomy.Use{Steps: -1, Spend: -w.expected.Spend}
		}
		if w.of.Leave(mono, more); more != (autonomy.Use{}) {
			se.share(w, more)
		}
	}
	se.work = se.work[:0]
}
