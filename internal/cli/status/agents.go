package status

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/cli/transcript"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *command) agentsCmd() *cobra.Command {
	return term.Noun(nil, "agents", "Inspect agent sessions, their spend and their tool calls",
		c.listSessionsCmd(), c.showSessionCmd(), c.scanAgentsCmd())
}

func (c *command) listSessionsCmd() *cobra.Command {
	var org, key string
	limit := 50
	cmd := &cobra.Command{
		Use: "list", Short: "List top-level agent sessions, most recently active first", Args: cobra.NoArgs,
		Long: `List the agent sessions that no other session started, so that you can find an agent to stop.
MATCHED counts the tool calls that matched Andon's rules for dangerous commands, and RULES names them.
SPEND shows tokens if no price is known. Andon cannot count the steps of an agent that uses only hooks.

If a client sends no session ID, a gateway recognizes the session by its first message, and its ID
starts with auto-. Sessions are kept for 7 days. Their figures include their subsessions, and cover
the requests that Andon still has on record.`,
		Example: "  andon agents list --org acme",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listSessions(cmd, org, key, limit) },
	}
	cmd.Flags().StringVar(&org, "org", "", "show only sessions of this organization")
	cmd.Flags().StringVar(&key, "key", "", "show only sessions of the API key with this ID")
	cmd.Flags().IntVar(&limit, "limit", limit, "maximum number of sessions to show, up to 500")
	return cmd
}

func (c *command) listSessions(cmd *cobra.Command, org, key string, limit int) error {
	request := ops.Call(ops.ListAgentSessions).With("org", org).With("key", key).With("limit", strconv.Itoa(limit))
	return term.Run(c.Command, cmd, request, func(l *api.AgentList) error { return c.printSessionList(cmd.Context(), l) })
}

func (c *command) printSessionList(ctx context.Context, l *api.AgentList) error {
	if len(l.Agents) == 0 {
		c.Printf("No agent sessions found. A session appears when a client sends a session ID, or continues a conversation that offers tools.\n")
		c.printUnknown(l.Unknown)
		return nil
	}
	c.printAgents(l.Agents, c.fetchHolds(ctx))
	if l.Total > len(l.Agents) {
		c.Printf("Showing %d of %s sessions. Use --limit to show up to 500.\n", len(l.Agents), words.Number(int64(l.Total)))
	}
	c.printUnknown(l.Unknown)
	c.printMissing(l.Missing, 0)
	worst := slices.MaxFunc(l.Agents, compareDanger)
	c.PrintNext(worst.ShowAction())
	return nil
}

// compareDanger ranks sessions that are not stopped above the others, and then by their matches and their spend.
func compareDanger(a, b api.Agent) int {
	if a.Stopped != b.Stopped {
		if a.Stopped {
			return -1
		}
		return 1
	}
	_, aMatched := a.CountCalls()
	_, bMatched := b.CountCalls()
	return cmp.Or(cmp.Compare(aMatched, bMatched), cmp.Compare(a.Spend, b.Spend))
}

func (c *command) printAgents(all []api.Agent, holds []order.Hold) {
	const deepest = 20
	rows := [][]string{{"SESSION", "ORG", "KEY", "APP", "MODEL", "STEPS", "SPEND", "TOOL CALLS", "MATCHED", "RULES", "SUBSESSIONS", "LAST ACTIVE", "STATUS"}}
	for _, s := range all {
		name := term.Tidy(s.ID)
		if s.Depth > 0 {
			name = strings.Repeat("| ", min(s.Depth, deepest)-1) + "+ " + name
		}
		calls, matched := s.CountCalls()
		rows = append(rows, []string{
			name, c.Cut(term.Dash(s.Org), 40), c.Cut(term.Dash(s.Key), 40), c.Cut(term.Dash(s.App), 40), c.Cut(term.Dash(s.Model), 40),
			formatSteps(&s), formatSpendOrTokens(&s), words.Number(calls), words.Number(matched), term.Dash(c.describeRules(s.ListRules())),
			strconv.Itoa(s.Started), words.Until(s.Last, c.Now()), term.Dash(describeRestriction(&s, isPaused(&s, holds))),
		})
	}
	if !slices.ContainsFunc(all, func(s api.Agent) bool { return s.Started > 0 }) {
		rows = dropColumn(rows, "SUBSESSIONS")
	}
	if !slices.ContainsFunc(all, func(s api.Agent) bool { return len(s.ListRules()) > 0 }) {
		rows = dropColumn(rows, "RULES")
	}
	term.Table(c.Stdout, rows, term.StatusColumn("STATUS"))
}

// describeRules names the first few rules for the cell of a table.
func (c *command) describeRules(names []string) string {
	return c.Cut(term.Tidy(words.Few(names, 3)), 80)
}

func formatSteps(s *api.Agent) string {
	if s.HasOnlyChecks() {
		return "hooks only"
	}
	return words.Number(s.Steps)
}

func formatSpendOrTokens(s *api.Agent) string {
	if s.HasOnlyTokens() {
		return words.Number(s.Tokens) + " tokens"
	}
	return formatSpend(s.Spend)
}

func dropColumn(rows [][]string, heading string) [][]string {
	at := slices.Index(rows[0], heading)
	return slicesx.Map(rows, func(row []string) []string { return slices.Delete(row, at, at+1) })
}

// formatSpend returns a dash for no spend, because that usually means that the model has no price.
func formatSpend(dollars float64) string {
	if dollars == 0 {
		return "-"
	}
	return words.Cost(dollars)
}

// describeRestriction says whether a session is stopped or paused, and which corrections name it.
func describeRestriction(s *api.Agent, isPaused bool) string {
	state := ""
	if s.Stopped {
		state = "stopped"
	} else if isPaused {
		state = "paused"
	}
	return words.Join(" ", state, strings.Join(s.Corrections, " "))
}

// shownSteps is how many requests of a timeline are printed without --limit.
const shownSteps = 10

// showSessionOptions are the flags of andon agents show.
type showSessionOptions struct {
	org         string
	onlyMatched bool
	limit       int
	transcript  transcript.Options
}

func (c *command) showSessionCmd() *cobra.Command {
	var o showSessionOptions
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show what an agent session did and spent, and how to stop it", Args: cobra.ExactArgs(1),
		Long: `Show the steps, the spend and the tool calls of an agent session, and all sessions that it started.
This summary has the names of tools and the built-in rules that matched, but not the arguments.
Requests in a row with the same tool calls share one line, except with -o json.

` + transcript.Help,
		Example: `  andon agents show run-17
  andon agents show run-17 --matched --limit 100
  andon agents show run-17 --transcript --incident i-1 --reason "deleted a bucket"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.showSession(cmd, args[0], &o) },
	}
	cmd.Flags().StringVar(&o.org, "org", "", "look for the session only in this organization")
	cmd.Flags().BoolVar(&o.onlyMatched, "matched", false, "list only the requests with a tool call that matched a built-in rule")
	cmd.Flags().IntVar(&o.limit, "limit", shownSteps, "maximum number of requests to list, up to 500")
	o.transcript.AddFlags(cmd, "show what the session and its subagents sent and received")
	return cmd
}

func (c *command) showSession(cmd *cobra.Command, id string, o *showSessionOptions) error {
	if err := o.transcript.Check(cmd); err != nil {
		return err
	}
	hasLimit := cmd.Flags().Changed("limit")
	if o.transcript.IsWanted {
		if hasLimit || o.onlyMatched {
			return term.Usagef("Remove them, or remove --transcript.", "The flags --matched and --limit do not apply to a transcript.")
		}
		return o.transcript.Show(c.Command, cmd, api.TranscriptRead{Session: id, Org: o.org})
	}
	request := ops.Call(ops.GetAgentSession, id).With("org", o.org).WithFlag("matched", o.onlyMatched)
	if hasLimit {
		request = request.With("limit", strconv.Itoa(o.limit))
	}
	printTree := func(t *api.AgentTree) error {
		c.printSessionTree(cmd.Context(), t, o.limit)
		return nil
	}
	return term.Run(c.Command, cmd, request.WithFlag("fold", c.Output != "json"), printTree)
}

func (c *command) printSessionTree(ctx context.Context, t *api.AgentTree, limit int) {
	holds := c.fetchHolds(ctx)
	c.printPauses(holds, t.Sessions)
	tops := slicesx.Filter(t.Sessions, func(s api.Agent) bool { return s.Depth == 0 })
	if len(tops) != 1 {
		c.printAgents(t.Sessions, holds)
		c.Printf("Several organizations use this session ID.\n")
		for _, s := range tops {
			c.PrintHint("To see the session of %s: %s", term.Dash(s.Org), s.ShowAction())
		}
		return
	}
	top := &tops[0]
	c.printSessionFacts(top, holds, len(t.Missing) > 0)
	c.printRuleTotals(top)
	c.printToolTotals(top)
	c.printTimeline(t, limit)
	if len(t.Sessions) > 1 {
		c.Printf("\n")
		c.printAgents(t.Sessions, holds)
	}
	if t.More > 0 {
		c.Printf("The list omits %s.\n", words.Plural(int64(t.More), "more session"))
	}
	c.printUnknown(t.Unknown)
	c.printMissing(t.Missing, 0)
	c.Printf("\n")
	c.suggestRestrictions(top, holds)
	if t.Recorded {
		c.suggestTranscript(ctx, top)
	}
}

func (c *command) printSessionFacts(s *api.Agent, holds []order.Hold, lacksRecords bool) {
	c.Printf("%s  Agent session\n", term.Tidy(s.ID))
	term.Row(c.Command, "Status", term.Status(words.Capital(describeRestriction(s, isPaused(s, holds)))))
	term.Row(c.Command, "Application", s.App)
	term.Row(c.Command, "Organization", s.Org)
	term.Row(c.Command, "API key", s.Key)
	term.Row(c.Command, "Model", s.Model)
	term.Row(c.Command, "Started by", term.Tidy(strings.Join(s.Parents, ", ")))
	term.Row(c.Command, "Last active", words.Until(s.Last, c.Now()))
	if s.Checks > 0 {
		term.Row(c.Command, "Hook checks", words.Number(s.Checks))
	}
	if s.Steps == 0 && lacksRecords {
		term.Row(c.Command, "Steps", "Unknown, because some gateways' records are missing")
		return
	}
	if s.HasOnlyChecks() {
		term.Row(c.Command, "Steps", "Unknown, because Andon sees only this session's hooks")
		return
	}
	term.Row(c.Command, "Steps", words.Number(s.Steps))
	if s.HasOnlyTokens() {
		term.Row(c.Command, "Tokens", words.Number(s.Tokens)+" (no price is known)")
		return
	}
	spend := formatSpend(s.Spend)
	if s.Unpriced > 0 {
		spend += ", plus the unknown cost of " + words.Plural(s.Unpriced, "step")
	}
	term.Row(c.Command, "Spend", spend)
	if s.Unpriced > 0 && s.Tokens > 0 {
		term.Row(c.Command, "Tokens", words.Number(s.Tokens))
	}
}

func (c *command) printRuleTotals(s *api.Agent) {
	if len(s.Rules) == 0 {
		return
	}
	c.Printf("\n")
	_, unnamed := s.CountCalls()
	for _, rule := range s.Rules {
		c.Printf("The agent %s.\n", term.Tidy(rule.Describe()))
		unnamed -= rule.Calls
	}
	if unnamed > 0 { // The records of early releases have no rules.
		c.Printf("These counts omit at least %s whose rule was not recorded.\n", words.Plural(unnamed, "matching call"))
	}
	if s.HasPassedCalls() {
		c.Printf("Andon let at least one of these calls through, but cannot know whether it ran.\n")
	}
}

func (c *command) printToolTotals(s *api.Agent) {
	if len(s.Tools) == 0 {
		return
	}
	rows := [][]string{{"TOOL", "CALLS", "MATCHED", "RULES"}}
	var unchecked int64
	for _, tool := range s.Tools {
		rows = append(rows, []string{term.Tidy(tool.Name), words.Number(tool.Calls), words.Number(tool.Matched), term.Dash(c.describeRules(tool.ListRules()))})
		unchecked += tool.Unchecked
	}
	c.Printf("\n")
	term.Table(c.Stdout, rows)
	if unchecked > 0 {
		c.PrintWarning("The arguments of %s were not checked, because they were too large or too complex, or a gateway was too busy.", words.Plural(unchecked, "call"))
	}
	if s.Incomplete > 0 {
		c.PrintWarning("The table lacks some tool calls of %s, because there were too many to record.", words.Plural(s.Incomplete, "step"))
	}
}

func (c *command) printTimeline(t *api.AgentTree, limit int) {
	shown := t.Timeline[:min(len(t.Timeline), max(limit, 0))]
	if len(shown) == 0 {
		return
	}
	rows := [][]string{{"TIME", "OUTCOME", "REQUEST", "TOOL CALLS"}}
	for i := range shown {
		r := &shown[i]
		calls := words.Join(": ", c.Cut(describeTools(r.Tools, r.ToolsIncomplete), 100), api.DescribeRepeats(len(r.Tools), r.Folded))
		rows = append(rows, []string{r.At.Local().Format("2006-01-02 15:04:05"), describeStepOutcome(r), r.ID, calls})
	}
	addOptionalColumn(rows, "HOOK", shown, func(r order.RecordedRequest) string { return r.Hook })
	c.Printf("\n")
	term.Table(c.Stdout, rows, term.StatusColumn("OUTCOME"))
	if count := api.CountRequests(shown); t.TimelineTotal > count {
		c.Printf("Showing the latest %s of %s requests with tool calls. Use --limit or --matched to see others.\n", words.Number(count), words.Number(t.TimelineTotal))
	}
}

// describeStepOutcome leaves out the status of a stream that was cut, because 200 would suggest that it was served.
func describeStepOutcome(r *order.RecordedRequest) string {
	if r.Outcome == order.OutcomeCut {
		return r.Outcome
	}
	return ended(r)
}

// describeTools lists the tool calls of one response on one line.
func describeTools(tools []order.CalledTool, isIncomplete bool) string {
	parts := slicesx.Map(tools, order.CalledTool.Describe)
	if isIncomplete {
		parts = append(parts, "(some calls were not recorded)")
	}
	return term.Tidy(strings.Join(parts, ", "))
}

// suggestRestrictions says how to stop a session, and how to keep the other sessions of its API key from doing the same.
func (c *command) suggestRestrictions(s *api.Agent, holds []order.Hold) {
	if s.Key != "" {
		key := words.Condition("key", s.Key)
		if areMatchesHeld(s, holds) {
			c.PrintHint("A filter has already held such calls. To check that it is still active: %s", words.ListCorrections.With())
		} else if len(s.Tools) > 0 && s.Tools[0].Matched > 0 {
			c.suggestHolds(&s.Tools[0], key)
		}
		if s.Spend > 0 {
			c.PrintDetailHint("To see what all sessions of this API key have spent: %s", words.ListAgents.With("--key", s.Key))
		}
	}
	if s.CanCap() {
		c.PrintDetailHint("To cap this session instead of stopping it: %s", s.CapAction())
	}
	switch {
	case s.Stopped:
	case needsStop(s):
		c.PrintNext(s.StopAction())
	default:
		c.PrintHint("To stop this session: %s", s.StopAction())
	}
}

// areMatchesHeld reports whether filters hold, or have always held, the kinds of dangerous calls that the session made.
// Another filter would then ask for a second approval.
func areMatchesHeld(s *api.Agent, holds []order.Hold) bool {
	for _, rule := range s.Rules {
		holdsRule := func(h order.Hold) bool { return h.Key == s.Key && slices.Contains(h.Rules, rule.Name) }
		if rule.Held+rule.Allowed < rule.Calls && !slices.ContainsFunc(holds, holdsRule) {
			return false
		}
	}
	return len(s.Rules) > 0
}

func (c *command) suggestHolds(tool *order.ToolTotal, key string) {
	const reason = "an agent ran dangerous commands"
	dangerous := words.Filter.With(key, "--ready", strings.Join(tool.Patterns, ","), "--action", "hold", "--reason", reason)
	c.PrintHint("To hold such calls of this API key for your decision: %s", dangerous)
	if api.CanHoldTool(tool.Name) {
		args := slices.Concat([]string{key}, words.Flag("tool", tool.Name), []string{"--action", "hold", "--reason", reason})
		c.PrintDetailHint("To hold every call to the tool: %s", words.Filter.With(args...))
	}
}

func (c *command) printUnknown(what []string) {
	for _, text := range what {
		c.PrintWarning("%s", term.Prose(term.Tidy(text)))
	}
}
