package restrict

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

func (c *command) listCmd() *cobra.Command {
	return term.Noun(nil, "lists", "Manage named lists of callers for use with --list",
		c.listLoadCmd(), c.listLsCmd(), c.listShowCmd(), c.listHasCmd(), c.listEditCmd("add"), c.listEditCmd("remove"), c.listRmCmd())
}

func pointWords(p *api.ListPoint) string {
	text := map[string]string{
		"held":    "has the current list",
		"old":     "still uses the previous version of the list",
		"loading": "is still loading the list, and does not yet enforce corrections that use it",
		"lost":    "cannot read the list, and treats every caller as listed until it downloads the list again",
		"unknown": "has not reported yet",
	}[p.State]
	text = cmp.Or(text, p.State)
	if p.State != "held" && p.Percent > 0 {
		text += fmt.Sprintf(", %d%% downloaded", p.Percent)
	}
	if p.Stale {
		text += " (as last reported before the gateway disconnected)"
	}
	if p.Error != "" {
		text += ": " + p.Error
	}
	return text
}

// pending names the gateways that do not hold the list yet. One whose lease has
// run out is not waited for.
func pendingPoints(v *api.List) (points []string) {
	for _, p := range v.Points {
		if p.State != "held" && !p.Stale {
			points = append(points, p.Name+" "+pointWords(&p))
		}
	}
	return points
}

const listWait = "1m"

func addListFlags(cmd *cobra.Command, reason, wait *string) {
	term.AddReason(cmd, reason)
	cmd.Flags().StringVar(wait, "wait", listWait, "how long to wait until every gateway has the list (0 does not wait)")
}

func listPath(name string) string { return "/lists/" + url.PathEscape(name) }

// AwaitList waits until every gateway holds a list as it is now, and prints where it stands.
func AwaitList(ctx context.Context, t *term.Command, cl *term.Client, name string, wait time.Duration) error {
	var v api.List
	if err := cl.Do(ctx, http.MethodGet, listPath(name), nil, nil, &v); err != nil {
		return fmt.Errorf("the list was saved, but Andon cannot check which gateways have it: %w", err)
	}
	return (&command{t}).listSettle(ctx, cl, &v, wait)
}

// listSettle waits until every gateway decides by the list as it is now, and
// says where it stands.
func (c *command) listSettle(ctx context.Context, cl *term.Client, v *api.List, wait time.Duration) error {
	deadline := time.Now().Add(wait)
	digest, changed, load, warnings := v.Digest, v.Changed, v.Load, v.Warnings
	ticker := &ticker{c: c, began: time.Now(), what: v.Name}
	pause := 5 * time.Millisecond
	for len(pendingPoints(v)) > 0 && time.Now().Before(deadline) {
		ticker.tick(strings.Join(pendingPoints(v), ", "))
		if err := timex.Sleep(ctx, min(pause, time.Until(deadline))); err != nil {
			ticker.end()
			return fmt.Errorf("the list was saved, but waiting for the gateways to load it was interrupted: %w", err)
		}
		pause = min(2*pause, 200*time.Millisecond)
		var now api.List
		if err := cl.Do(ctx, http.MethodGet, listPath(v.Name), nil, nil, &now); err != nil {
			ticker.end()
			return fmt.Errorf("the list was saved, but Andon cannot check which gateways have it: %w", err)
		}
		if now.Digest != digest {
			ticker.end()
			return fmt.Errorf("another operator changed list %s while the gateways were loading your version: entries %s by %s (%s)", v.Name, now.Action, c.Person(now.By), now.Reason)
		}
		*v = now
	}
	ticker.end()
	v.Changed, v.Load, v.Warnings = changed, load, warnings
	pending := pendingPoints(v)
	var result error
	if wait > 0 && (len(pending) > 0 || len(v.Points) == 0) {
		result = term.Exits(term.ExitPending, "not every gateway has the list yet")
	}
	if c.Output == "json" {
		if err := c.JSON(struct {
			*api.List
			Pending []string `json:"pending,omitempty"`
		}{v, pending}); err != nil {
			return err
		}
		return result
	}
	c.Printf("List %s now has %s (%s, policy revision %d).\n", v.Name, term.Entries(uint64(v.Entries)), v.Dimension, v.Revision)
	c.loaded(v)
	if changed != nil && *changed == 0 { // the action is that of an earlier change
		c.Printf("The entries of the list have not changed.\n")
	} else if changed != nil {
		c.Printf("%s %s.\n", term.Entries(uint64(*changed)), v.Action)
	}
	for i := range v.Points {
		c.Printf("  %s  %s\n", v.Points[i].Name, pointWords(&v.Points[i]))
	}
	switch {
	case len(v.Points) == 0:
		c.Printf("warning: No gateway is connected, so no gateway has the list yet.\n")
	case len(pending) > 0 && wait > 0:
		c.Printf("warning: Not every gateway has loaded the list after %s.\n", words.Span(wait))
	case len(pending) > 0:
		c.Printf("Did not wait for the gateways to load the list.\n")
	}
	return result
}

func (c *command) listLsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Show all lists and how many gateways have loaded each", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.ListPath(c.Command, cmd, "/lists", "lists", "There are no lists of callers. To create one, see: andon callers lists load --help", []string{"NAME", "TYPE", "ENTRIES", "BYTES", "GATEWAYS", "CHANGED", "CORRECTIONS"}, func(v *api.List) []string {
				held := slicesx.Count(v.Points, func(p api.ListPoint) bool { return p.State == "held" })
				text := fmt.Sprintf("%d/%d", held, len(v.Points))
				if v.Lost != "" {
					text += " LOST"
				}
				return []string{v.Name, v.Dimension, fmt.Sprint(v.Entries), fmt.Sprint(v.Bytes), text, words.Until(v.Since, c.Now()), term.Dash(strings.Join(v.Corrections, " "))}
			})
		},
	}
}

func (c *command) listShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "Show a list's size, last change and state on each gateway", Args: term.Exactly(1),
		Example: "  andon callers lists show banned",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, listPath(args[0]), func(v *api.List) error {
				c.Printf("%s  %s (%s), %d bytes\n", v.Name, term.Entries(uint64(v.Entries)), v.Dimension, v.Bytes)
				if v.Lost != "" {
					term.Row(c.Command, "Status", "LOST: "+v.Lost)
				}
				term.Row(c.Command, "Digest", v.Digest.String())
				if v.Source != "" {
					term.Row(c.Command, "Source", v.Source+" (SHA-256 of the loaded file)")
				}
				action := v.Action
				if action != "loaded" {
					action = "entries " + action
				}
				term.Row(c.Command, "Last change", fmt.Sprintf("%s %s by %s, revision %d, audit log entry %d%s", action, words.Until(v.Since, c.Now()), c.Person(v.By), v.Revision, v.Entry, term.Because(v.Reason)))
				term.Row(c.Command, "Corrections", term.Dash(strings.Join(v.Corrections, " ")))
				for i := range v.Points {
					c.Printf("  %s  %s\n", v.Points[i].Name, pointWords(&v.Points[i]))
				}
				for _, w := range v.Warnings {
					c.Printf("warning: %s\n", w.Detail)
				}
				return nil
			})
		},
	}
}

func (c *command) listEditCmd(verb string) *cobra.Command {
	var reason, wait string
	var stayOff bool
	short, long := "Add entries to a list", `Add individual entries to a list. They stay on the list when you later load a file that lacks them,
unless you load it with --drop-added. This applies to commands with up to 1,000 entries.`
	example := `  andon callers lists add banned u-17 u-18 --reason "abuse report 7"`
	if verb == "remove" {
		example = `  andon callers lists remove banned u-17 --stay-off --reason "cleared by hand"`
		short, long = "Remove entries from a list", `Remove individual entries from a list. If nothing is removed, the exit code is 1.

A file that you load later adds the entries again, unless you give --stay-off. That flag also works
for entries that are not listed yet, and takes up to 1,000 entries at a time and 10,000 per list.

Lists store only hashes, so an unusual spelling of a user's name can stay listed without a
warning. Remove the name exactly as your file spells it. If a user is listed only by pseudonym,
remove the pseudonym. To check the result, run "andon explain user=NAME".`
	}
	cmd := &cobra.Command{
		Use: verb + " NAME ENTRY…", Short: short, Long: long, Example: example,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return term.Misusef(cmd, "Specify the name of the list and the entries to %s.", verb)
			}
			d, err := term.Waiting(wait)
			if err != nil {
				return err
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			warnOfFiles(term.Clean(c.Stderr), args[0], args[1:])
			var v api.List
			in := api.ListEdit{Entries: args[1:], Reason: reason, StayOff: stayOff}
			if err := cl.Do(cmd.Context(), http.MethodPost, listPath(args[0])+"/"+verb, nil, in, &v); err != nil {
				return err
			}
			err = c.listSettle(cmd.Context(), cl, &v, d)
			if verb != "remove" || v.Changed == nil || *v.Changed > 0 {
				return err
			}
			if !stayOff {
				return fmt.Errorf("nothing was removed from list %s, for the reason in the warning above", v.Name)
			}
			if c.Output != "json" {
				c.Printf("warning: Nothing was removed from list %s. These entries will only be ignored in files that you load later.\n", v.Name)
			}
			return err
		},
	}
	if verb == "remove" {
		cmd.Flags().BoolVar(&stayOff, "stay-off", false, "keep the entries off the list even if a file that you load later contains them")
	}
	addListFlags(cmd, &reason, &wait)
	return cmd
}

// warnOfFiles warns of entries that are the names of files, whose content the operator may have meant.
func warnOfFiles(w io.Writer, list string, entries []string) {
	for _, entry := range entries {
		if info, err := os.Stat(entry); err == nil && info.Mode().IsRegular() {
			fmt.Fprintf(w, "warning: %q is a file, but this command uses its name as a list entry and does not read it. To replace the list with the contents of the file, run: %s\n",
				entry, words.Command("callers", "lists", "load", list, entry, "--reason", "TEXT"))
		}
	}
}

func (c *command) listRmCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete a list that no correction uses", Args: term.Exactly(1),
		Example: `  andon callers lists delete banned --reason "no longer used"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			q := url.Values{"reason": {reason}}
			return c.DonePath(cmd, http.MethodDelete, listPath(args[0])+"?"+q.Encode(), nil, map[string]any{"name": args[0], "removed": true}, "Deleted list "+args[0]+".")
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}
