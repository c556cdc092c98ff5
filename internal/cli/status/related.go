package status

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/order"
)

// likeFlags are the flags of andon requests that search for related callers.
type likeFlags struct {
	api.Like
	textFile, list, reason string
}

func (l *likeFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&l.Like.Like, "like", "", "list the callers that have something in common with this request, signal, case, incident, correction, key or pseudonym")
	f.StringVar(&l.textFile, "text-file", "", "list the callers that have sent a prompt like the text in this file, or - for standard input; needs --incident")
	f.StringSliceVar(&l.By, "by", nil, "with --like: what to compare, of "+strings.Join(order.TraitKinds, ", ")+" (default: all)")
	f.BoolVar(&l.Common, "common", false, "with --like: also list callers who share only what many have")
	f.StringVar(&l.Incident, "incident", "", "the open incident for which prompts are searched")
	f.StringVar(&l.list, "make-list", "", "make a named list of all callers that are found; it restricts none of them by itself")
	f.StringVar(&l.reason, "reason", "", "why the list is made")
}

// asked reports whether the command searches for related callers, and refuses flags that do not
// fit.
func (l *likeFlags) asked(cmd *cobra.Command, args []string) (bool, error) {
	like := l.Like.Like != "" || l.textFile != ""
	wrong, why := []string{"by", "common", "incident", "make-list", "reason"}, "needs --like or --text-file"
	if like {
		wrong, why = []string{"model", "answered", "outcome", "correction", "trace", "oldest"}, "is for requests, and a search for related callers lists callers"
	}
	for _, name := range wrong {
		if cmd.Flags().Changed(name) {
			return like, term.Usagef("", "--%s %s", name, why)
		}
	}
	if like && (len(args) > 0 || l.Like.Like != "" && l.textFile != "") {
		return like, term.Usagef("", "give only one of WHO, --like and --text-file")
	}
	return like, nil
}

// command returns the same search as a command, with more arguments.
func (l *likeFlags) command(since string, more ...string) string {
	args := []string{"requests"}
	for _, f := range [][2]string{{"--like", l.Like.Like}, {"--text-file", l.textFile}, {"--by", strings.Join(l.By, ",")}, {"--since", since}, {"--org", l.Org}, {"--incident", l.Incident}} {
		if f[1] != "" {
			args = append(args, f[0], f[1])
		}
	}
	if l.Common {
		args = append(args, "--common")
	}
	return term.QuoteAll(append(args, more...))
}

// about returns what the search is about, for a reason and the name of a list.
func (l *likeFlags) about() string { return cmp.Or(l.Like.Like, l.Incident) }

var unfitForName = regexp.MustCompile(`[^A-Za-z0-9.-]`)

// searchLike lists related callers, or makes a list of them. since is the flag as it was written.
func (c *command) searchLike(cmd *cobra.Command, l *likeFlags, since string) (err error) {
	if l.textFile != "" {
		if l.Text, err = c.readText(l.textFile); err != nil {
			return err
		}
	}
	if l.list == "" {
		return term.Send(c.Command, cmd, http.MethodPost, "/requests/like", l.Like, func(v *api.RequestList) error {
			c.printRelated(v)
			c.printAfterRelated(v, l, since)
			return nil
		})
	}
	if err := c.Need(&l.reason, "--reason", "accounts of one campaign"); err != nil {
		return err
	}
	return term.Send(c.Command, cmd, http.MethodPost, "/requests/like/list", api.NewLikeList{Like: l.Like, Name: l.list, Reason: l.reason}, func(v *api.LikeLists) error {
		c.printLists(v, l)
		return c.awaitLists(cmd.Context(), v.Lists)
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
		var now api.List
		if err := cl.Do(ctx, http.MethodGet, "/lists/"+url.PathEscape(lists[0].Name), nil, nil, &now); err != nil {
			return fmt.Errorf("the list was made, but its state could not be read: %w", err)
		}
		i := slices.IndexFunc(now.Points, func(p api.ListPoint) bool { return p.State != "held" && !p.Stale })
		switch {
		case i < 0:
			lists = lists[1:]
		case time.Now().After(deadline):
			c.Printf("note: %s has not loaded %s yet; until it has, a preview leaves out its requests\n", now.Points[i].Name, now.Name)
			return nil
		default:
			time.Sleep(20 * time.Millisecond)
		}
	}
	return nil
}

func (c *command) readText(name string) (string, error) {
	var from io.Reader = c.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return "", fmt.Errorf("read text: %w", err)
		}
		defer f.Close()
		from = f
	}
	data, err := io.ReadAll(io.LimitReader(textfile.NewReader(from), order.MaxLikeText+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("read text: %s: %w", name, err)
	case len(data) == 0:
		return "", term.Usagef("", "%s is empty", name)
	case len(data) > order.MaxLikeText:
		return "", term.Usagef("", "%s has more than %d bytes; give the part that matters", name, order.MaxLikeText)
	}
	return string(data), nil
}

// shownTraits limits the traits that are printed.
const shownTraits = 12

func (c *command) printRelated(v *api.RequestList) {
	like := v.Like
	c.Printf("%s like %s since %s, among at least %s\n", term.Plural(like.Others, "other caller"), cmp.Or(like.Like, "the text"), c.Clock(like.Since), term.Plural(like.Known, "caller"))
	if len(like.Traits) > 0 {
		rows := [][]string{{"CALLERS", "LINKS", "TRAIT"}}
		for _, t := range like.Traits[:min(len(like.Traits), shownTraits)] {
			rows = append(rows, []string{holders(&t), map[bool]string{true: "yes", false: "no"}[t.Links], c.Cut(t.Words(), 90)})
		}
		c.Printf("\n")
		term.Table(c.Stdout, rows)
		if more := len(like.Traits) - shownTraits; more > 0 {
			c.Printf("and %s; all are in: -o json\n", term.Plural(int64(more), "other trait"))
		}
	}
	if len(v.Callers) == 0 {
		return
	}
	rows := [][]string{{"USER", "ORG", "KEY", "FIRST", "LAST", "REQUESTS", "NOT SERVED", "IN FORCE", "SHARES"}}
	for i := range like.Callers {
		r := &like.Callers[i]
		rows = append(rows, []string{term.Dash(r.User), c.Cut(term.Dash(r.Org), 30), term.Dash(r.Key), c.Clock(r.First), c.Clock(r.Last),
			term.Number(r.Requests), term.Number(r.NotServed), term.Dash(strings.Join(r.InForce, " ")), c.Cut(shares(r), 90)})
	}
	c.Printf("\n")
	term.Table(c.Stdout, rows)
	if more := v.CallerCount - int64(len(v.Callers)); more > 0 {
		c.Printf("and %s; --limit N shows up to 500, and a list takes all\n", term.Plural(more, "other caller"))
	}
}

func holders(t *api.Shared) string {
	if t.AtLeast {
		return term.Number(t.Callers) + "+"
	}
	return term.Number(t.Callers)
}

// shares says why a caller is listed.
func shares(r *api.RelatedCaller) string {
	if r.Subject {
		return "(the subject)"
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
			c.Printf("and %s; all are in: -o json\n", term.Plural(int64(len(v.Like.Gateways)-i), "other gateway"))
			break
		}
		prompts := ""
		if !g.PromptsSince.IsZero() {
			prompts = ", and prompts since " + c.Clock(g.PromptsSince)
		}
		c.Printf("%s knows callers since %s%s\n", g.Gateway, c.Clock(g.Since), prompts)
	}
	c.printNotes(v.Like.Notes, v.Missing, v.Lost)
	if slices.ContainsFunc(v.Like.Traits, func(t api.Shared) bool { return !t.Links && t.Callers > v.Like.Subjects }) {
		c.Printf("to include callers who share only what does not link: %s\n", l.command(since, "--common"))
	}
	if v.Like.Others > 0 && l.textFile != "-" {
		c.PrintNext(l.command(since, "--make-list", "like-"+unfitForName.ReplaceAllString(l.about(), ""), "--reason", "related to "+l.about()))
	} else if v.Like.Others > 0 {
		c.Printf("to make a list of them, add --make-list and --reason\n")
	}
}

func (c *command) printNotes(notes []string, missing []api.MissingRecord, lost int64) {
	for _, note := range notes {
		c.Printf("! %s\n", note)
	}
	c.printMissing(missing, lost)
}

func (c *command) printLists(v *api.LikeLists, l *likeFlags) {
	block := []string{"block"}
	for _, list := range v.Lists {
		c.Printf("made the list %s: %s of %s; it restricts none of them yet\n", list.Name, term.Plural(list.Entries, "entry"), list.Dimension)
		block = append(block, "--list", list.Name)
	}
	for _, org := range v.Orgs {
		block = append(block, words.Condition("org", org))
	}
	c.printNotes(v.Notes, v.Missing, 0)
	c.PrintNext(term.QuoteAll(append(slices.Clip(block), "--preview")))
	if l.Incident != "" {
		block = append(block, "--incident", l.Incident)
	}
	c.Printf("then: %s\n", term.QuoteAll(append(block, "--reason", l.reason)))
}
