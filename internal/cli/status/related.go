package status

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
)

// likeFlags are the flags of andon requests that search for related callers.
type likeFlags struct {
	api.Like
	textFile, list, reason string
}

func (l *likeFlags) addFlags(f *pflag.FlagSet) {
	f.StringVar(&l.textFile, "text-file", "", "start from the prompt in this file (- for standard input); needs --incident")
	f.StringSliceVar(&l.By, "by", nil, "traits to compare, from "+strings.Join(order.TraitKinds, ", ")+" (default: all)")
	f.BoolVar(&l.Common, "common", false, "like --common-text if the prompt has such text; otherwise, or with --by, include all widespread traits")
	f.BoolVar(&l.CommonText, "common-text", false, "include callers who sent text that is common for the API key, and nobody else")
	f.StringVar(&l.Incident, "incident", "", "ID of the open incident that the search belongs to, which keeps its result")
	f.StringVar(&l.list, "make-list", "", "save the callers found as a list with this `name`; the list alone restricts nobody")
	f.StringVar(&l.reason, "reason", "", "reason for creating the list or searching transcripts, for the audit log")
}

// findRelated searches from one ID, from user=NAME or key=ID, or from --text-file.
func (c *command) findRelated(cmd *cobra.Command, args []string, o *requestsOptions) error {
	who, err := whoAmong(cmd, args, o)
	switch {
	case err != nil:
		return err
	case len(who) == 0 && o.like.textFile == "":
		return term.Misusef(cmd, "The argument ID is missing.")
	case len(who) > 0 && o.like.textFile != "":
		return term.Usagef("", "A search can start from only one thing. Pass one ID, or --text-file.")
	}
	start := strings.Join(who, "")
	isUser := slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "user=") })
	if isUser && !correction.IsPseudonym(start) {
		start, err = c.findPseudonym(cmd.Context(), start)
		if err != nil {
			return err
		}
	} else if slices.Contains(args, start) && kinds.Find(strings.ToLower(start)) != nil { // The name of a proxy's API key keeps its case.
		start = strings.ToLower(start)
	}
	request, err := c.selectRequests("", o)
	if err != nil {
		return err
	}
	o.like.Like.Like = start
	o.like.Org = o.org
	o.like.Since = request.Message.Query.Get("since")
	if cmd.Flags().Changed("limit") {
		o.like.Limit = o.limit
	}
	return c.searchLike(cmd, &o.like, o.since)
}

// command returns the same search as a command, with more arguments.
func (l *likeFlags) command(since string, more ...string) *words.Action {
	var args []string
	for _, f := range [][2]string{{"--like", l.Like.Like}, {"--text-file", l.textFile}, {"--by", strings.Join(l.By, ",")}, {"--since", since}, {"--org", l.Org}, {"--incident", l.Incident}} {
		if f[1] != "" {
			args = append(args, f[0], f[1])
		}
	}
	if l.Common {
		args = append(args, "--common")
	}
	if l.CommonText {
		args = append(args, "--common-text")
	}
	return words.FindRelated.With(append(args, more...)...)
}

// about returns what the search is about, for a reason and the name of a list.
func (l *likeFlags) about() string { return cmp.Or(l.Like.Like, l.Incident) }

var unfitForName = regexp.MustCompile(`[^A-Za-z0-9.-]`)

// findPseudonym returns a user's pseudonym. It lists the user's requests, so the control plane audits and limits it
// like every other lookup by name, and the name is not stored with the search.
func (c *command) findPseudonym(ctx context.Context, user string) (string, error) {
	found, err := term.Fetch(ctx, c.Command, ops.Call(ops.ListRequests).With("who", user).With("limit", "1"))
	if err != nil {
		return "", err
	}
	for _, r := range found.Requests {
		if r.User != "" && r.Key != user && r.ID != user { // The lookup also matches API keys and requests.
			return r.User, nil
		}
	}
	err = fmt.Errorf("cannot search for related callers, because no gateway has reported a request from user %q", user)
	return "", term.WithHint(err, words.ListRequests.With("--callers"))
}

// searchLike lists related callers, or makes a list of them. since is the flag as it was written.
func (c *command) searchLike(cmd *cobra.Command, l *likeFlags, since string) (err error) {
	if l.textFile != "" {
		l.Text, err = c.ReadPromptFile(l.textFile)
		if err != nil {
			return err
		}
	}
	if l.list == "" {
		return term.Run(c.Command, cmd, ops.Send(ops.FindRelatedCallers, l.Like), func(v *api.RequestList) error {
			c.printRelated(v)
			c.printAfterRelated(v, l, since)
			return nil
		})
	}
	if err := c.Need(&l.reason, "--reason", "accounts of one campaign"); err != nil {
		return err
	}
	request := ops.Send(ops.ListRelatedCallers, api.NewLikeList{Like: l.Like, Name: l.list, Reason: l.reason})
	return term.Run(c.Command, cmd, request, func(v *api.LikeLists) error {
		return c.printLists(cmd.Context(), v, l, since)
	})
}

// listWait is how long gateways may take to load a new list.
const listWait = 10 * time.Second

// awaitLists waits until the live gateways have loaded new lists, since a preview cannot count
// with a list before that.
func (c *command) awaitLists(ctx context.Context, lists []api.LikeList) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	deadline := time.Now().Add(listWait)
	for len(lists) > 0 {
		now, err := term.Do(ctx, cl, ops.Call(ops.GetList, lists[0].Name))
		if err != nil {
			return fmt.Errorf("the list was created, but checking whether the gateways have loaded it failed: %w", err)
		}
		i := slices.IndexFunc(now.Points, func(p api.ListPoint) bool { return p.State != "held" && !p.Stale })
		switch {
		case i < 0:
			lists = lists[1:]
		case time.Now().After(deadline):
			c.PrintWarning("Gateway %s has not loaded list %s yet. Until it does, previews omit that gateway's requests.", now.Points[i].Name, now.Name)
			return nil
		default:
			time.Sleep(20 * time.Millisecond)
		}
	}
	return nil
}

// shownTraits limits the traits that are printed.
const shownTraits = 12

func (c *command) printRelated(v *api.RequestList) {
	like := v.Like
	among := ""
	if like.Known > 0 {
		among = ", among at least " + words.Plural(like.Known, "caller")
	}
	if like.Others == 0 && v.CallerCount > 1 { // The next line alone would read as if the search had found nobody.
		c.Printf("The search started from the %s of %s, who are listed below.\n", words.Plural(v.CallerCount, "caller"), like.Like)
	}
	c.Printf("Found %s related to %s since %s%s.\n", words.Plural(like.Others, "other caller"), cmp.Or(like.Like, "the text"), c.Clock(like.Since), among)
	if len(like.Traits) > 0 {
		rows := [][]string{{"CALLERS", "DISTINCTIVE", "TRAIT"}}
		for _, t := range like.Traits[:min(len(like.Traits), shownTraits)] {
			rows = append(rows, []string{holders(&t), map[bool]string{true: "yes", false: "no"}[t.Links], c.Cut(t.Words(), 90)})
		}
		c.Printf("\n")
		term.Table(c.Stdout, rows)
		if more := len(like.Traits) - shownTraits; more > 0 {
			c.Printf("To see %s, add -o json.\n", words.Plural(int64(more), "other trait"))
		}
	}
	if len(v.Callers) == 0 {
		return
	}
	rows := [][]string{{"USER", "ORG", "KEY", "FIRST SEEN", "LAST SEEN", "REQUESTS", "NOT SERVED", "CORRECTIONS", "SHARED TRAITS"}}
	for i := range like.Callers {
		r := &like.Callers[i]
		rows = append(rows, []string{term.Dash(r.User), c.Cut(term.Dash(r.Org), 30), term.Dash(r.Key), c.Clock(r.First), c.Clock(r.Last),
			words.Number(r.Requests), words.Number(r.NotServed), term.Dash(strings.Join(r.InForce, " ")), c.Cut(shares(r), 90)})
	}
	c.Printf("\n")
	term.Table(c.Stdout, rows)
	if more := v.CallerCount - int64(len(v.Callers)); more > 0 {
		c.Printf("The table omits %s. Use --limit to show up to 500.\n", words.Plural(more, "other caller"))
	}
}

func holders(t *api.Shared) string {
	if t.AtLeast {
		return words.Number(t.Callers) + "+"
	}
	return words.Number(t.Callers)
}

// shares says why a caller is listed.
func shares(r *api.RelatedCaller) string {
	if r.Subject {
		return "(start of the search)"
	}
	var parts []string
	for _, t := range r.Shares {
		if t.Links {
			parts = append(parts, t.Words())
		}
	}
	if r.Displaced {
		return "NEW SINCE THE BLOCK: " + strings.Join(parts, "; ")
	}
	return strings.Join(parts, "; ")
}

// printAfterRelated says what the search could not see, and what can be done next.
func (c *command) printAfterRelated(v *api.RequestList, l *likeFlags, since string) {
	c.Printf("\n")
	for i, g := range v.Like.Gateways {
		if i == mostMissing {
			c.Printf("To see %s, add -o json.\n", words.Plural(int64(len(v.Like.Gateways)-i), "other gateway"))
			break
		}
		prompts := ""
		if !g.PromptsSince.IsZero() {
			prompts = ", and of prompts since " + c.Clock(g.PromptsSince)
		}
		c.Printf("Gateway %s has records of callers since %s%s.\n", g.Gateway, c.Clock(g.Since), prompts)
	}
	if v.Like.SavedOn != "" && v.Like.Finding != nil {
		c.Printf("Saved on %s: %s\n", v.Like.SavedOn, v.Like.Finding.Describe())
	}
	c.printNotes(v.Like.Notes, v.Missing, v.Lost)
	c.suggestAfterRelated(v, l, since)
}

// suggestAfterRelated suggests a wider search, a filter, or a way to block the callers that were found.
func (c *command) suggestAfterRelated(v *api.RequestList, l *likeFlags, since string) {
	text := v.Like.CommonText
	isWidespread := func(t api.Shared) bool { return !t.Links && t.Callers > v.Like.Subjects }
	if text != nil {
		c.Printf("%s\n", term.Tidy(text.DescribeSearch()))
	} else if slices.ContainsFunc(v.Like.Traits, isWidespread) {
		c.PrintHint("To include callers who share only widespread traits: %s", l.command(since, "--common"))
	}
	if strings.HasPrefix(l.Like.Like, "r-") && slices.ContainsFunc(v.Like.Traits, func(t api.Shared) bool { return t.Kind == order.TraitPrompt }) {
		c.PrintHint("To preview blocking this prompt: %s", words.Filter.With("--like", l.Like.Like, "--all", "--preview"))
	}
	if text != nil && text.Included && !text.Minority { // A later search must include the text even if it adds no caller now.
		l.Common = false
		l.CommonText = true
	}
	step := v.Like.Step
	if step != nil && step.Action.Is(words.FindRelated) && (len(l.By) > 0 || l.Common || since+l.Org+l.Incident != "") {
		step = nil // the list has to come from the same search, with its flags
	}
	if text != nil && !text.Included {
		wider := l.command(since, "--common-text")
		if text.Suggested {
			if step != nil && step.Who == "" {
				c.PrintHint("To continue without them: %s", step.Action)
			}
			c.PrintNext(wider)
			return
		}
		c.PrintHint("To show them, although they are most of the application's callers: %s", wider)
	}
	makeList := l.command(since, "--make-list", "like-"+unfitForName.ReplaceAllString(l.about(), ""), "--reason", "related to "+l.about())
	if step != nil && step.Action.Is(words.Filter) && v.CallerCount > advice.MaxNamedCallers {
		c.PrintHint("These callers are too many to name in a command. To block them too, save them as a list: %s", makeList)
	}
	switch {
	case v.Like.Widened && len(l.By) == 0, text != nil && text.Included && !text.Suggested && v.Like.Others > 0:
		c.PrintWarning("This result probably includes ordinary customers. Narrow the search before you block anyone.")
	case step != nil:
		c.PrintStep(step, "")
	case v.Like.Others > 0 && l.textFile != "-":
		c.PrintNext(makeList)
	case v.Like.Others > 0:
		c.PrintHint("To save these callers as a list, add --make-list and --reason.")
	}
}

func (c *command) printNotes(notes []string, missing []api.MissingRecord, lost int64) {
	for _, note := range notes {
		c.PrintWarning("%s", term.Prose(note))
	}
	c.printMissing(missing, lost)
}

func (c *command) printLists(ctx context.Context, v *api.LikeLists, l *likeFlags, since string) error {
	var lists, rest []string
	for _, list := range v.Lists {
		c.Printf("Created list %s with %s. Nobody is restricted yet.\n", list.Name, words.Plural(list.Entries, effect.NameDimension(list.Dimension)))
		lists = append(lists, "--list", list.Name)
	}
	for _, org := range v.Orgs {
		rest = append(rest, words.Condition("org", org))
	}
	if id := cmp.Or(v.Incident, l.Incident); id != "" {
		rest = append(rest, "--incident", id)
	}
	rest = append(rest, "--reason", l.reason, "--preview")
	c.printNotes(v.Notes, v.Missing, 0)
	err := c.awaitLists(ctx, v.Lists)
	block := words.Block.With(slices.Concat(lists, rest)...)
	text := v.CommonText
	if text != nil {
		c.Printf("%s\n", term.Tidy(text.DescribeSearch()))
	}
	if text != nil && !text.Included && text.Suggested {
		c.PrintHint("To continue without them: %s", block)
		c.PrintNext(l.command(since, "--common-text"))
		return err
	}
	c.PrintNext(block)
	return err
}
