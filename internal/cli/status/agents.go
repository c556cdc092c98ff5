package status

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

func (c *command) agentsCmd() *cobra.Command {
	return term.Group("agents", "Sessions of agents, and which started which", c.agentsListCmd(), c.agentsShowCmd())
}

func (c *command) agentsListCmd() *cobra.Command {
	var org, key string
	limit := 50
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the sessions that no other has started, the most recently active first (to the minute)", Args: cobra.NoArgs,
		Example: "  andon callers sessions list --org acme",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{"org": {org}, "key": {key}, "limit": {strconv.Itoa(limit)}}
			return term.Show(c.Command, cmd, "/agents?"+q.Encode(), func(l *api.AgentList) error {
				if len(l.Agents) == 0 {
					c.Printf("no gateway has reported such a session; callers name theirs with the header andon-session\n")
				} else {
					c.printAgents(l.Agents)
				}
				if l.Total > len(l.Agents) {
					c.Printf("%d of %s; --limit N shows more, up to 500\n", len(l.Agents), term.Number(int64(l.Total)))
				}
				c.printUnknown(l.Unknown)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&org, "org", "", "only of this organisation")
	cmd.Flags().StringVar(&key, "key", "", "only of this key")
	cmd.Flags().IntVar(&limit, "limit", limit, "how many, up to 500")
	return cmd
}

func (c *command) agentsShowCmd() *cobra.Command {
	var org string
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show a session with all that it started", Args: cobra.ExactArgs(1),
		Example: "  andon callers sessions show run-17",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/agents/"+url.PathEscape(args[0])+"?org="+url.QueryEscape(org), func(t *api.AgentTree) error {
				c.printAgents(t.Sessions)
				if t.More > 0 {
					c.Printf("and %s\n", term.Plural(int64(t.More), "more session"))
				}
				c.printUnknown(t.Unknown)
				for _, s := range t.Sessions {
					if s.Depth == 0 {
						c.printTop(&s)
					}
				}
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&org, "org", "", "only of this organisation")
	return cmd
}

func (c *command) printAgents(all []api.Agent) {
	const deepest = 20
	rows := [][]string{{"SESSION", "ORG", "KEY", "MODEL", "LAST", "STARTED", "RESPONSES", ""}}
	for _, s := range all {
		name := term.Tidy(s.ID)
		if s.Depth > 0 {
			name = strings.Repeat("| ", min(s.Depth, deepest)-1) + "+ " + name
		}
		rows = append(rows, []string{name, c.Cut(term.Dash(s.Org), 40), c.Cut(term.Dash(s.Key), 40), c.Cut(term.Dash(s.Model), 40), term.Until(s.Last, c.Now()),
			strconv.Itoa(s.Started), strconv.Itoa(s.Responses), strings.Join(s.Corrections, " ")})
	}
	term.Table(c.Stdout, rows)
	c.Printf("LAST and the order can be a minute behind\n")
}

// printTop says who started the session at the top of a tree, and how to stop it.
func (c *command) printTop(s *api.Agent) {
	if len(s.Parents) > 0 {
		c.Printf("started by %s\n", term.Tidy(strings.Join(s.Parents, ", ")))
	}
	if len(s.Corrections) > 0 {
		return
	}
	stop := append([]string{"stop"}, words.Flag("session", s.ID)...)
	if s.Org != "" {
		stop = append(stop, words.Flag("org", s.Org)...)
	}
	c.Printf("to end it and all below it: %s\n", words.Command(append(stop, "--reason", "stop the agent")...))
}

func (c *command) printUnknown(what []string) {
	for _, text := range what {
		c.Printf("not known: %s\n", term.Tidy(text))
	}
}
