package status

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/words"
	"andon/order"
)

// The flags that select requests.
const (
	commonFilterFlags = "since model org key user outcome correction change"
	filterFlags       = commonFilterFlags + " until tool version mark declined answered trace"
	listFlags         = filterFlags + " callers oldest limit budget"
)

// requestsOptions are the flags of andon requests and its subcommands.
type requestsOptions struct {
	model, org, outcome, correction, trace, since, until, export string
	change, version, key, user, tool, mark                       string
	oldest, callers, answered, declined                          bool
	budget                                                       time.Duration
	like                                                         likeFlags
	limit                                                        int
	search                                                       api.TranscriptSearch
}

func (c *command) requestsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "requests [WHO]", Short: "List recent requests, find related callers, or search transcripts",
		Long:    "List or export recent requests, find related callers, or search transcripts.\nWithout a command, this is the same as \"andon requests list\".",
		Example: "  andon requests list --key k-17 --outcome not_served\n  andon requests related i-7",
		Args:    cobra.ArbitraryArgs,
	}
	o := addRequestFlags(cmd, listFlags)
	term.SetCommonFlags(cmd, commonFilterFlags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && args[0] == "show" {
			if len(args) != 2 {
				return term.Usagef(words.ListRequests.With("k-17"), "This command needs 1 argument, but you gave %d.", len(args)-1)
			}
			args = args[1:]
		}
		return c.listRequests(cmd, args, o)
	}
	// term.MarkNoun would take a caller such as "lisa" for a misspelling of "list".
	cmd.AddCommand(c.listRequestsCmd(), c.exportRequestsCmd(), c.relatedCmd(), c.searchCmd(), c.rateCmd())
	return cmd
}

func (c *command) listRequestsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [WHO]", Short: "List finished requests, newest first", Args: cobra.ArbitraryArgs,
		Long: `List finished requests, newest first, without their prompts or responses. Users appear as pseudonyms.
WHO is an API key ID, a user or a request ID. Looking up a user by name is recorded in the audit log.`,
		Example: "  andon requests list --key k-17 --outcome not_served\n  andon requests list --correction c-1 --callers",
	}
	o := addRequestFlags(cmd, listFlags)
	term.SetCommonFlags(cmd, commonFilterFlags+" version")
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return c.listRequests(cmd, args, o) }
	return cmd
}

func (c *command) exportRequestsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "export FILE", Short: "Write every matching request to a file", Args: cobra.ArbitraryArgs,
		Long: `Write every matching request to a new file as JSON Lines, with the provider's response ID.
If a gateway's records are missing, the command names the gap and exits with 1.`,
		Example: "  andon requests export requests.jsonl --since 18h --until 2h --model sim-large",
	}
	o := addRequestFlags(cmd, filterFlags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at := slices.IndexFunc(args, func(arg string) bool { return !isFilter(arg) })
		if at < 0 || args[at] == "" {
			return term.Misusef(cmd, "The argument FILE is missing.")
		}
		o.export = args[at]
		return c.listRequests(cmd, slices.Concat(args[:at], args[at+1:]), o)
	}
	term.SetCommonFlags(cmd, commonFilterFlags+" until")
	return cmd
}

func (c *command) relatedCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "related ID", Short: "Find callers with a similar prompt, network or tools", Args: cobra.ArbitraryArgs,
		Long: `Find the callers who share a trait with a request, signal, case, incident, correction, API key or
user=NAME. A trait is a filter match, part of a prompt, tools, a network, an account attribute or a use case.
For a public report, the search starts from the request that the reporter named.`,
		Example: `  andon requests related i-7 --by prompt,network --since 24h
  andon requests related user=a-901
  andon requests related i-7 --make-list campaign --reason "accounts of one campaign"`,
	}
	o := addRequestFlags(cmd, "since org by common common-text text-file incident make-list reason limit")
	cmd.Flags().Lookup("since").Usage += " (default: 7d)"
	cmd.Flags().Lookup("org").Usage = "only callers of this organization"
	cmd.Flags().Lookup("limit").DefValue = "100" // Without the flag, a search uses the control plane's limit.
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return c.findRelated(cmd, args, o) }
	return cmd
}

func (c *command) searchCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "search TEXT", Short: "Find the agent sessions whose transcripts contain a text", Args: cobra.ArbitraryArgs,
		Long: `Find the agent sessions whose transcripts contain a text, ignoring case. You need an open incident and a
reason. If the transcripts have a gap, such as a silent gateway or a lost disk, the command exits with 1.

With --ask, a chat detector reads each session, and a score of 0.5 is a match. A match names the last
request that the detector read, so look in the transcript for the step itself.`,
		Example: `  andon requests search files.globex.example --since 2d --incident i-1 --reason "find other agents"
  andon requests search --ask "Did the agent delete data?" --detector reviewer --incident i-1 --reason review`,
	}
	o := addRequestFlags(cmd, "since ask detector preview incident make-list reason limit")
	cmd.Flags().Lookup("since").Usage = "only sessions that were active since then, such as 2h (default: all)"
	limit := cmd.Flags().Lookup("limit")
	limit.Usage = "maximum number of matches, up to 10000"
	limit.DefValue = "500" // Without the flag, a search uses the control plane's limit.
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := readSearch(cmd, args, o); err != nil {
			return err
		}
		return c.searchTranscripts(cmd, o)
	}
	return cmd
}

// addRequestFlags gives a command some of the flags, whose names are separated by spaces.
func addRequestFlags(cmd *cobra.Command, names string) *requestsOptions {
	o := &requestsOptions{}
	f := pflag.NewFlagSet("requests", pflag.ContinueOnError)
	f.StringVar(&o.model, "model", "", "only requests for this model")
	f.BoolVar(&o.answered, "answered", false, "with --model: match the serving model, including fallbacks and fine-tunes")
	f.StringVar(&o.org, "org", "", "only requests from this organization")
	f.StringVar(&o.key, "key", "", "only requests from the API key with this ID")
	f.StringVar(&o.user, "user", "", "only requests from the user with this name or pseudonym")
	f.StringVar(&o.outcome, "outcome", "", "only requests with this outcome: "+words.Either(slices.Concat(order.Outcomes, []string{"not_served"}))+" (refused, cut or failed)")
	f.StringVar(&o.correction, "correction", "", "only requests that this correction affected, or would have in shadow mode")
	f.StringVar(&o.change, "change", "", "only requests that got this change of a prompt or version")
	f.StringVar(&o.version, "version", "", "only requests with this model version, as configured or as served")
	f.StringVar(&o.mark, "mark", "", "only responses with this mark: "+words.Either(append(mark.Names(), "rated_bad:NAME")))
	f.BoolVar(&o.declined, "declined", false, "only requests that the model declined to answer")
	f.StringVar(&o.tool, "tool", "", "only requests that called this tool; a final * matches a prefix, as in 'mcp__github__*'")
	f.StringVar(&o.trace, "trace", "", "only requests with this trace ID or traceparent header")
	f.StringVar(&o.since, "since", "", "start of the period, such as 2h or \"yesterday 18:00\"")
	f.StringVar(&o.until, "until", "", "end of the period, such as 1h (default: now)")
	f.BoolVar(&o.oldest, "oldest", false, "list the oldest requests first")
	f.BoolVar(&o.callers, "callers", false, "list the callers instead of their requests")
	f.IntVar(&o.limit, "limit", 50, "maximum number of results, up to 500")
	f.DurationVar(&o.budget, "budget", time.Second, "how long the search may take, up to 30s")
	o.like.addFlags(f)
	addSearchFlags(f, &o.search)
	for name := range strings.FieldsSeq(names) {
		cmd.Flags().AddFlag(f.Lookup(name))
	}
	term.MustNotBeEmpty(cmd, "change", "version", "key", "user", "tool", "mark", "ask")
	term.CheckIDsIn(cmd, "incident", "correction")
	return o
}
