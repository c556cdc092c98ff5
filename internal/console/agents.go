package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func agentRoutes() []route {
	return []route{
		{"GET /agents", (*visit).listAgents},
		{"GET /agents/{id}", (*visit).showAgent},
		{"POST /agents/{id}", (*visit).showAgent}, // with its transcript
	}
}

// linkToAgent returns the address of an agent session. org may be empty.
func linkToAgent(id, org string) string {
	path := "/agents/" + url.PathEscape(id)
	if org == "" {
		return path
	}
	return path + "?org=" + url.QueryEscape(org)
}

// agentRow is an agent session as pages show it.
type agentRow struct {
	*api.Agent // a pointer, so that templates can call its methods
	Calls      int64
	Matched    int64
	Paused     bool   // set only in the list of sessions
	Finding    string // set only in a case that several sessions share
}

func newAgentRow(a api.Agent) agentRow {
	row := agentRow{Agent: &a}
	row.Calls, row.Matched = a.CountCalls()
	return row
}

// Link returns the address of the session's page.
func (a agentRow) Link() string { return linkToAgent(a.ID, a.Org) }

// Owner names the caller of the session.
func (a agentRow) Owner() string { return cmp.Or(a.App, a.Key, a.Org, "Unknown caller") }

// Cost returns the session's spend, or else its tokens, or a dash if neither is known.
func (a agentRow) Cost() string {
	if a.HasOnlyTokens() {
		return words.Number(a.Tokens) + " tokens"
	}
	return formatSpend(a.Spend)
}

func formatSpend(amount float64) string {
	if amount == 0 {
		return dollars(nil)
	}
	return dollars(&amount)
}

// StopLink returns the address that confirms a stop of the session.
func (a agentRow) StopLink() string {
	scope := a.StopScope()
	q := url.Values{"do": {"stop"}, "session": scope.Sessions, "key": scope.Keys, "org": scope.Orgs, "reason": {api.StopAgentReason}}
	return emptyCorrectionForm + "?" + q.Encode()
}

// CapLink returns the address of a form that caps the steps and the spend of the session.
func (a agentRow) CapLink() string {
	scope := a.StopScope()
	steps, spend := a.SuggestCaps()
	q := url.Values{"do": {"cap"}, "edit": {"1"}, "session": scope.Sessions, "key": scope.Keys, "org": scope.Orgs, "reason": {api.CapAgentReason}}
	q.Set("session_steps", steps)
	q.Set("session_spend", spend)
	return emptyCorrectionForm + "?" + q.Encode()
}

// AgentLink returns the page of the agent that a correction applies to, or "" unless it names exactly one. A correction
// that is hidden from the reader lists no sessions that it has reached.
func (d *correctionData) AgentLink() string {
	if len(d.Scope.Sessions) != 1 || len(d.Reached) == 0 {
		return ""
	}
	org := ""
	if orgs := slicesx.Union(d.Scope.Orgs, d.SessionOrgs()); len(orgs) == 1 {
		org = orgs[0]
	}
	return linkToAgent(d.Scope.Sessions[0], org)
}

// HoldLink returns the address that confirms holding every call to a tool, or "" if that is not possible.
func (a agentRow) HoldLink(tool string) string {
	if !api.CanHoldTool(tool) {
		return ""
	}
	return a.linkToHold("hold_tools", []string{tool})
}

// HoldDangerousLink returns the address that confirms holding the calls that match any built-in pattern.
func (a agentRow) HoldDangerousLink() string { return a.linkToHold("hold_ready", ready.Names) }

// linkToHold applies a hold to all sessions of the session's API key, or else of its organization.
func (a agentRow) linkToHold(field string, values []string) string {
	q := url.Values{"do": {holdAction.Name}, field: values, "reason": {"review the tool calls of agents"}}
	switch {
	case a.Key != "":
		q.Set("key", a.Key)
	case a.Org != "":
		q.Set("org", a.Org)
	default:
		q.Set("all", "1")
	}
	return emptyCorrectionForm + "?" + q.Encode()
}

// Unchecked returns how many calls have arguments that were not checked.
func (a agentRow) Unchecked() (calls int64) {
	for _, tool := range a.Tools {
		calls += tool.Unchecked
	}
	return calls
}

// agentsData is the list of agent sessions.
type agentsData struct {
	api.AgentList
	Rows     []agentRow
	Org, Key string // the filter
}

func (v *visit) listAgents() error {
	q := v.r.URL.Query()
	d := &agentsData{Org: strings.TrimSpace(q.Get("org")), Key: strings.TrimSpace(q.Get("key"))}
	if plain := v.replaceSecrets(d.Key); plain != d.Key { // Otherwise the page would repeat the secret.
		return v.goTo("/agents?" + url.Values{"org": {d.Org}, "key": {plain}}.Encode())
	}
	list, err := fetch(v, ops.Call(ops.ListAgentSessions).With("org", d.Org).With("key", d.Key))
	if err != nil {
		return err
	}
	d.AgentList = list
	d.Rows = slicesx.Map(list.Agents, newAgentRow)
	holds, _ := v.fetchHolds() // The page must work without it.
	for i := range d.Rows {
		d.Rows[i].Paused = slices.ContainsFunc(holds.Holds, func(h order.Hold) bool { return api.PausesAny(&h, list.Agents[i:i+1]) })
	}
	return v.show("agents", "agents", "Agent sessions", d)
}

// Command returns the command that shows the same in a terminal.
func (d *agentsData) Command() string {
	var args []string
	if d.Org != "" {
		args = append(args, "--org", d.Org)
	}
	if d.Key != "" {
		args = append(args, "--key", d.Key)
	}
	return words.ListAgents.With(args...).Command()
}

// agentData is the page of one agent session.
type agentData struct {
	api.AgentTree
	Top         agentRow
	Below       []agentRow
	Steps       []requestRow
	OnlyMatched bool
	Pauses      []heldRow
	HeldBy      map[string]string // the ID of the correction that holds every call to a tool, by the tool's name
	Transcript  *transcriptCard   // nil if the reader cannot get one
}

func (v *visit) showAgent() error {
	q := v.r.URL.Query()
	d := &agentData{OnlyMatched: q.Get("matched") == "true"}
	request := ops.Call(ops.GetAgentSession, v.r.PathValue("id")).With("org", q.Get("org")).WithFlag("matched", d.OnlyMatched).With("limit", "25")
	tree, err := fetch(v, request.WithFlag("fold", true))
	if err != nil {
		return err
	}
	rows := slicesx.Map(tree.Sessions, newAgentRow)
	tops := slicesx.Filter(rows, func(a agentRow) bool { return a.Depth == 0 })
	if len(tops) != 1 { // Several organizations use the ID.
		return v.show("agents", "agents", "Agent sessions", &agentsData{Rows: tops})
	}
	d.AgentTree = tree
	d.Top = rows[0]
	d.Below = rows[1:]
	d.Pauses = v.findPauses(tree.Sessions)
	d.HeldBy = v.findToolHolds(d.Top.Agent)
	d.Steps = slicesx.Map(tree.Timeline, func(r order.RecordedRequest) requestRow { return requestRow{RecordedRequest: r} })
	if tree.Recorded {
		d.Transcript, err = v.newTranscriptCard(d.Top.Agent)
		if err != nil {
			return err
		}
	}
	return v.show("agent", "agents", "Agent session", d)
}

// findToolHolds returns the corrections that are known to hold all of a session's calls to a tool, by the tool's name.
func (v *visit) findToolHolds(a *api.Agent) map[string]string {
	request := ops.Call(ops.ListCorrections).With("state", "active").With("kind", string(correction.Capability)).With("brief", "true")
	list, _ := fetch(v, request) // Without the list, the page offers to hold every tool.
	fits := func(values []string, value string) bool { return len(values) == 0 || slices.Contains(values, value) }
	heldBy := map[string]string{}
	for i := range list.Corrections {
		c := &list.Corrections[i]
		coversSession := c.Scope.HasOnly(correction.DimKeys|correction.DimOrgs) && fits(c.Scope.Keys, a.Key) && fits(c.Scope.Orgs, a.Org)
		if !coversSession || c.Unenforced || !effect.AppliesToWholeScope(&c.Correction) {
			continue
		}
		for _, tool := range c.Params.Filter.HeldTools() {
			heldBy[tool] = c.ID
		}
	}
	return heldBy
}

// MatchedLink returns the address of the page with only the calls that matched in its timeline.
func (d *agentData) MatchedLink() string {
	if d.Top.Org == "" {
		return d.Top.Link() + "?matched=true"
	}
	return d.Top.Link() + "&matched=true"
}

// Command returns the command that shows the same in a terminal.
func (d *agentData) Command() string {
	if t := d.Transcript; t != nil && t.IsRead {
		return d.Top.ReadAction(t.Incident, t.Reason).Command()
	}
	return d.Top.ShowAction().Command()
}

// CountShown returns how many requests the rows of the timeline stand for.
func (d *agentData) CountShown() int64 { return api.CountRequests(d.Timeline) }

// Repeats says how often the session made the request's tool calls in a row, or returns "".
func (r requestRow) Repeats() string { return api.DescribeRepeats(len(r.Tools), r.Folded) }

// Rules names what the request's tool calls have matched.
func (r requestRow) Rules() []string { return r.ListRules() }

// CostOrTokens returns the request's cost, or its tokens if no price is known.
func (r requestRow) CostOrTokens() string {
	return formatCostOrTokens(r.Cost, r.InputTokens, r.OutputTokens)
}

// HasMatch reports whether a tool call of the request matched built-in patterns.
func (r requestRow) HasMatch() bool {
	return slices.ContainsFunc(r.Tools, func(t order.CalledTool) bool { return len(t.Matched) > 0 })
}

// SessionLink returns the address of the request's agent session.
func (r requestRow) SessionLink() string { return linkToAgent(r.Session, r.Org) }
