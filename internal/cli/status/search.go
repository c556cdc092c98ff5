package status

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/api"
	"andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// addSearchFlags adds the flags that only andon requests search has.
func addSearchFlags(f *pflag.FlagSet, search *api.TranscriptSearch) {
	f.StringVar(&search.Question, "ask", "", "instead of TEXT: a `QUESTION` about each session; needs --detector")
	f.StringVar(&search.Detector, "detector", "", "with --ask: the `NAME` of a chat detector")
	f.BoolVar(&search.Preview, "preview", false, "only count the sessions and estimate the tokens")
}

// readSearch takes the text to search for from the arguments, and refuses flags that do not fit together.
func readSearch(cmd *cobra.Command, args []string, o *requestsOptions) error {
	search := &o.search
	search.Pattern = strings.Join(args, "")
	switch {
	case len(args) > 1:
		return term.Usagef("", "A search of transcripts covers all callers, and takes only one text. If your text has spaces, put it in quotes.")
	case search.Pattern == "" && search.Question == "":
		return term.Misusef(cmd, "The argument TEXT is missing.")
	case search.Pattern != "" && search.Question != "":
		return term.Usagef("", "Pass either a text to search for or --ask, but not both.")
	case search.Question == "" && search.Detector != "":
		return term.Usagef("", "--detector applies only to a question. Add --ask.")
	case search.Question != "" && search.Detector == "":
		return term.Usagef("--detector reviewer", "--ask needs --detector, with the name of a chat detector in your gateways' configuration.")
	case search.Preview && o.like.list != "":
		return term.Usagef("", "A preview finds no callers, so you cannot use it with --make-list.")
	}
	return nil
}

// completeSearch fills in the search from the flags that it shares with other forms of the command.
func (c *command) completeSearch(cmd *cobra.Command, o *requestsOptions) error {
	canAsk := c.Interactive && c.Output != "json"
	if !canAsk && strings.TrimSpace(o.like.Incident+o.like.reason) == "" {
		return term.Usagef(`--incident i-1 --reason "find other agents that did this"`, "The flags --incident and --reason are required.")
	}
	if err := c.Need(&o.like.Incident, "--incident", "i-1"); err != nil {
		return err
	}
	if err := c.Need(&o.like.reason, "--reason", "find other agents that did this"); err != nil {
		return err
	}
	o.search.Incident = o.like.Incident
	o.search.Reason = o.like.reason
	if o.since != "" {
		since, err := term.Past("--since", o.since, c.Now())
		if err != nil {
			return err
		}
		o.search.Since = since.UTC().Format(time.RFC3339Nano)
	}
	if o.like.list != "" {
		o.search.Limit = order.MaxSearchMatches
	}
	if cmd.Flags().Changed("limit") {
		if o.limit < 1 || o.limit > order.MaxSearchMatches {
			return term.Usagef("--limit 100", "In a search of transcripts, --limit must be from 1 to %s.", words.Number(order.MaxSearchMatches))
		}
		o.search.Limit = o.limit
	}
	return nil
}

// searchTranscripts prints the sessions that match. With a gap, it exits with 1.
func (c *command) searchTranscripts(cmd *cobra.Command, o *requestsOptions) error {
	if err := c.completeSearch(cmd, o); err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if o.like.list != "" { // A search can take long and cost money, so a taken name must not be noticed only afterwards.
		_, err := term.Do(cmd.Context(), cl, ops.Call(ops.GetList, o.like.list))
		if err == nil {
			return term.Usagef("", "The list %s already exists. Pass another name to --make-list.", o.like.list)
		}
		if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != http.StatusNotFound {
			return err
		}
	}
	cl.HTTP.Timeout = 0
	if cl.Late != nil {
		cl.Late = func(<-chan struct{}) {
			c.Eprintf("Waiting for the search, which can take minutes. Press Ctrl-C to end it.\n")
		}
	}
	result, raw, err := term.DoWithJSON(cmd.Context(), cl, ops.Send(ops.SearchTranscripts, o.search))
	if waiting, ok := errors.AsType[*client.Waiting](err); ok && c.Output != "json" {
		err = c.Waited(waiting)
		c.Printf("After the request is approved, run the search again: %s\n", repeatSearch(o))
	}
	if err != nil {
		return err
	}
	switch {
	case c.Output == "json":
		err = c.JSON(raw)
	case o.search.Preview:
		c.printSearchPreview(&result, o)
	default:
		c.printMatches(&result, o)
	}
	if err == nil && o.like.list != "" && len(result.Matches) > 0 {
		err = c.saveMatchingCallers(cmd, result.Matches, o)
	}
	if err == nil && len(result.Missing) > 0 {
		return term.Exits(term.ExitFailed, "the search has gaps")
	}
	return err
}

// repeatSearch returns the same search as a command.
func repeatSearch(o *requestsOptions) *words.Action {
	limit := ""
	if o.search.Limit > 0 {
		limit = strconv.Itoa(o.search.Limit)
	}
	flags := [][2]string{
		{"--ask", o.search.Question}, {"--detector", o.search.Detector}, {"--since", o.since},
		{"--limit", limit}, {"--make-list", o.like.list}, {"--incident", o.search.Incident}, {"--reason", o.search.Reason},
	}
	var args []string
	for _, flag := range flags {
		if flag[1] != "" {
			args = append(args, flag[0], flag[1])
		}
	}
	if o.search.Preview {
		args = append(args, "--preview")
	}
	if o.search.Pattern != "" {
		args = words.Operands([]string{o.search.Pattern}, args...)
	}
	return searchRequests.With(args...)
}

func (c *command) printSearchPreview(result *api.TranscriptMatches, o *requestsOptions) {
	c.Printf("The search would cover %s. Nothing was searched.\n", words.Plural(int64(result.Total), "session"))
	if o.search.Question != "" {
		c.Printf("Detector %s would get about %s input tokens.\n", o.search.Detector, words.Number(result.Tokens))
	}
	c.printSearchScope(result)
	c.printSearchGaps(result.Missing)
	search := *o
	search.search.Preview = false
	c.PrintNext(repeatSearch(&search))
}

func (c *command) printSearchScope(result *api.TranscriptMatches) {
	for _, sentence := range result.DescribeScope(c.Clock) {
		c.Printf("%s\n", words.EscapeLine(sentence))
	}
}

func (c *command) printSearchGaps(gaps []api.MissingRecord) {
	for i, gap := range gaps {
		if i == 2*mostMissing {
			c.PrintWarning("To see %s, add -o json.", words.Plural(int64(len(gaps)-i), "other gap"))
			return
		}
		switch {
		case gap.Gateway == "":
			c.PrintWarning("%s.", words.Capital(gap.Why))
		case gap.Until.IsZero():
			c.PrintWarning("Gap on gateway %s: %s.", gap.Gateway, gap.Why)
		default:
			c.PrintWarning("Gap on gateway %s before %s: %s.", gap.Gateway, c.Clock(gap.Until), gap.Why)
		}
	}
}

func (c *command) printMatches(result *api.TranscriptMatches, o *requestsOptions) {
	c.Printf("%s\n", result.DescribeCoverage())
	c.printSearchScope(result)
	c.printSearchGaps(result.Missing)
	c.Printf("%s\n", result.DescribeFindings())
	if len(result.Matches) == 0 {
		if o.like.list != "" {
			c.Printf("No list was created.\n")
		}
		return
	}
	c.printMatchTable(result.Matches, o.search.Question != "")
	read := readMatch(&result.Matches[0], &o.search)
	if o.like.list != "" {
		c.PrintHint("To read the first match: %s", read)
		return
	}
	c.PrintHint("To save these callers as a list, add --make-list NAME.")
	c.PrintNext(read)
}

// maxUngroupedMatches is the number of matching sessions up to which each has its own row.
const maxUngroupedMatches = 20

// matchGroup is a row of the table of matches: one session, which stands for count sessions of its caller.
type matchGroup struct {
	order.TranscriptMatch
	count int64
}

// groupMatches returns a group for each caller, or for each session if there are few.
func groupMatches(matches []order.TranscriptMatch) (groups []matchGroup) {
	positions := map[api.ListedCaller]int{}
	for _, m := range matches {
		caller := api.ListedCaller{Org: m.Org, Key: m.Key, User: m.User}
		at, isKnown := positions[caller]
		if isKnown && len(matches) > maxUngroupedMatches {
			groups[at].count++
			continue
		}
		positions[caller] = len(groups)
		groups = append(groups, matchGroup{TranscriptMatch: m, count: 1})
	}
	return groups
}

// printMatchTable prints the sessions that a text or a question has found.
func (c *command) printMatchTable(matches []order.TranscriptMatch, isQuestion bool) {
	groups := groupMatches(matches)
	rows := [][]string{{"MATCHES", "TIME", "SESSION", "ORG", "KEY", "USER", "REQUEST", "EXCERPT"}}
	if isQuestion {
		rows[0][len(rows[0])-1] = "DETECTOR'S REASON"
	}
	for _, g := range groups {
		row := []string{words.Number(g.count), c.Clock(g.At), g.Session, g.Org, g.Key, g.User, g.Request, g.Excerpt}
		for i := range row {
			row[i] = term.Dash(words.EscapeLine(row[i]))
		}
		rows = append(rows, row)
	}
	if len(groups) < len(matches) {
		c.Printf("They belong to %s. Each row shows one session of a caller. To list all sessions, add -o json.\n", words.Plural(int64(len(groups)), "caller"))
	} else {
		rows = slicesx.Map(rows, func(row []string) []string { return row[1:] })
	}
	c.Printf("\n")
	term.Table(c.Stdout, rows)
	c.Printf("\n")
}

// readMatch returns the command that shows a match's transcript.
func readMatch(m *order.TranscriptMatch, search *api.TranscriptSearch) *words.Action {
	flags := []string{"--transcript"}
	if m.Org != "" {
		flags = append(flags, "--org", m.Org)
	}
	flags = append(flags, "--incident", search.Incident, "--reason", search.Reason)
	return words.ShowAgent.With(words.Operands([]string{m.Session}, flags...)...)
}

// saveMatchingCallers makes the list of --make-list.
func (c *command) saveMatchingCallers(cmd *cobra.Command, matches []order.TranscriptMatch, o *requestsOptions) error {
	list := api.NewLikeList{Name: o.like.list, Reason: o.search.Reason,
		Incident: o.search.Incident}
	seen := map[api.ListedCaller]bool{}
	for _, m := range matches {
		caller := api.ListedCaller{Org: m.Org, Key: m.Key, User: m.User}
		if !seen[caller] {
			seen[caller] = true
			list.Callers = append(list.Callers, caller)
		}
	}
	made, err := term.Fetch(cmd.Context(), c.Command, ops.Send(ops.ListRelatedCallers, list))
	if err != nil || c.Output == "json" {
		return err
	}
	return c.printLists(cmd.Context(), &made, &o.like, o.since)
}
