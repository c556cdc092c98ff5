package status

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) sessionsCmd() *cobra.Command {
	return term.Noun(nil, "sessions", "Inspect agent sessions and the sessions that they started", c.listSessionsCmd(), c.showSessionCmd())
}

func (c *command) listSessionsCmd() *cobra.Command {
	var org, key string
	limit := 50
	cmd := &cobra.Command{
		Use: "list", Short: "List top-level agent sessions, most recently active first", Args: cobra.NoArgs,
		Long: `List the agent sessions that no other session started, so that you can find an agent to stop.
Callers name their session in the andon-session header. Sessions are kept for 7 days, and activity
times can be up to a minute behind.`,
		Example: "  andon callers sessions list --org acme",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listSessions(cmd, org, key, limit) },
	}
	cmd.Flags().StringVar(&org, "org", "", "show only sessions of this organization")
	cmd.Flags().StringVar(&key, "key", "", "show only sessions of the API key with this ID")
	cmd.Flags().IntVar(&limit, "limit", limit, "maximum number of sessions to show, up to 500")
	return cmd
}

func (c *command) listSessions(cmd *cobra.Command, org, key string, limit int) error {
	request := ops.Call(ops.ListAgentSessions).With("org", org).With("key", key).With("limit", strconv.Itoa(limit))
	return term.Run(c.Command, cmd, request, c.printSessionList)
}

func (c *command) printSessionList(l *api.AgentList) error {
	if len(l.Agents) == 0 {
		c.Printf("No agent sessions found. Callers identify a session by sending the andon-session header.\n")
	} else {
		c.printAgents(l.Agents)
	}
	if l.Total > len(l.Agents) {
		c.Printf("Showing %d of %s sessions. Use --limit to show up to 500.\n", len(l.Agents), words.Number(int64(l.Total)))
	}
	c.printUnknown(l.Unknown)
	return nil
}

func (c *command) showSessionCmd() *cobra.Command {
	var org string
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show an agent session and all sessions that it started", Args: cobra.ExactArgs(1),
		Example: "  andon callers sessions show run-17",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetAgentSession, args[0]).With("org", org), c.printSessionTree)
		},
	}
	cmd.Flags().StringVar(&org, "org", "", "look for the session only in this organization")
	return cmd
}

func (c *command) printSessionTree(t *api.AgentTree) error {
	c.printAgents(t.Sessions)
	if t.More > 0 {
		c.Printf("The list omits %s.\n", words.Plural(int64(t.More), "more session"))
	}
	c.printUnknown(t.Unknown)
	for _, s := range t.Sessions {
		if s.Depth == 0 {
			c.printTop(&s)
		}
	}
	return nil
}

func (c *command) printAgents(all []api.Agent) {
	const deepest = 20
	rows := [][]string{{"SESSION", "ORG", "KEY", "MODEL", "LAST ACTIVE", "SUBSESSIONS", "RESPONSES", "CORRECTIONS"}}
	for _, s := range all {
		name := term.Tidy(s.ID)
		if s.Depth > 0 {
			name = strings.Repeat("| ", min(s.Depth, deepest)-1) + "+ " + name
		}
		rows = append(rows, []string{name, c.Cut(term.Dash(s.Org), 40), c.Cut(term.Dash(s.Key), 40), c.Cut(term.Dash(s.Model), 40), words.Until(s.Last, c.Now()),
			strconv.Itoa(s.Started), strconv.Itoa(s.Responses), strings.Join(s.Corrections, " ")})
	}
	term.Table(c.Stdout, rows)
	c.Printf("Activity times and the sort order can be up to a minute behind.\n")
}

// printTop says who started the session at the top of a tree, and how to stop it.
func (c *command) printTop(s *api.Agent) {
	if len(s.Parents) > 0 {
		c.Printf("This session was started by %s.\n", term.Tidy(strings.Join(s.Parents, ", ")))
	}
	if len(s.Corrections) > 0 {
		return
	}
	stop := words.Flag("session", s.ID)
	if s.Org != "" {
		stop = append(stop, words.Flag("org", s.Org)...)
	}
	c.Printf("To stop this session and all sessions that it started, run: %s\n", words.Stop.With(append(stop, "--reason", "stop the agent")...))
}

func (c *command) printUnknown(what []string) {
	for _, text := range what {
		c.PrintWarning("%s", term.Prose(term.Tidy(text)))
	}
}
