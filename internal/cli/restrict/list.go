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
	return term.Group("list", "Named lists of users, addresses and others, which corrections reach with --list NAME",
		c.listLoadCmd(), c.listLsCmd(), c.listShowCmd(), c.listHasCmd(), c.listEditCmd("add"), c.listEditCmd("remove"), c.listRmCmd())
}

func pointWords(p *api.ListPoint) string {
	text := map[string]string{
		"held":    "holds it",
		"old":     "still uses the version before",
		"loading": "does not have it yet: corrections that name it are not in force there",
		"lost":    "has lost it: every caller counts as listed until it is fetched again",
		"unknown": "has not reported yet",
	}[p.State]
	text = cmp.Or(text, p.State)
	if p.State != "held" && p.Percent > 0 {
		text += fmt.Sprintf(", %d %% fetched", p.Percent)
	}
	if p.Stale {
		text += " (last report; its lease has run out)"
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
	cmd.Flags().StringVar(wait, "wait", listWait, "how long to wait until every gateway holds it; 0 does not wait")
}

func listPath(name string) string { return "/lists/" + url.PathEscape(name) }

// AwaitList waits until every gateway holds a list as it is now, and prints where it stands.
func AwaitList(ctx context.Context, t *term.Command, cl *term.Client, name string, wait time.Duration) error {
	var v api.List
	if err := cl.Do(ctx, http.MethodGet, listPath(name), nil, nil, &v); err != nil {
		return fmt.Errorf("the list was accepted, but its state could not be read: %w", err)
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
			return fmt.Errorf("wait for the gateways (the list was taken): %w", err)
		}
		pause = min(2*pause, 200*time.Millisecond)
		var now api.List
		if err := cl.Do(ctx, http.MethodGet, listPath(v.Name), nil, nil, &now); err != nil {
			ticker.end()
			return fmt.Errorf("the list was accepted, but its state could not be read: %w", err)
		}
		if now.Digest != digest {
			ticker.end()
			return fmt.Errorf("%s has been changed by another operator since: %s by %s (%s)", v.Name, now.Action, c.Person(now.By), now.Reason)
		}
		*v = now
	}
	ticker.end()
	v.Changed, v.Load, v.Warnings = changed, load, warnings
	pending := pendingPoints(v)
	var result error
	if wait > 0 && (len(pending) > 0 || len(v.Points) == 0) {
		result = term.Exits(term.ExitPending, "not yet held everywhere")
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
	c.Printf("%s  %s of %s  revision %d\n", v.Name, term.Entries(uint64(v.Entries)), v.Dimension, v.Revision)
	c.loaded(v)
	if changed != nil && *changed == 0 { // the action is that of an earlier change
		c.Printf("its entries are unchanged\n")
	} else if changed != nil {
		c.Printf("%s %s\n", term.Entries(uint64(*changed)), v.Action)
	}
	for i := range v.Points {
		c.Printf("  %s  %s\n", v.Points[i].Name, pointWords(&v.Points[i]))
	}
	switch {
	case len(v.Points) == 0:
		c.Printf("no gateway is connected\n")
	case len(pending) > 0 && wait > 0:
		c.Printf("not yet everywhere after %s\n", term.Span(wait))
	case len(pending) > 0:
		c.Printf("not waited for\n")
	}
	return result
}

func (c *command) listLsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "The lists, and on how many gateways each is held", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/lists", "lists", "no list is loaded", []string{"NAME", "DIMENSION", "ENTRIES", "BYTES", "HELD", "CHANGED", "CORRECTIONS"}, func(v *api.List) []string {
				held := slicesx.Count(v.Points, func(p api.ListPoint) bool { return p.State == "held" })
				text := fmt.Sprintf("%d/%d", held, len(v.Points))
				if v.Lost != "" {
					text += " LOST"
				}
				return []string{v.Name, v.Dimension, fmt.Sprint(v.Entries), fmt.Sprint(v.Bytes), text, term.Until(v.Since, c.Now()), term.Dash(strings.Join(v.Corrections, " "))}
			})
		},
	}
}

func (c *command) listShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "One list: its version, who changed it last and why, and the state on each gateway", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, listPath(args[0]), func(v *api.List) error {
				c.Printf("%s  %s of %s, %d bytes\n", v.Name, term.Entries(uint64(v.Entries)), v.Dimension, v.Bytes)
				if v.Lost != "" {
					c.Printf("LOST: %s\n", v.Lost)
				}
				c.Printf("digest   %s\n", v.Digest)
				if v.Source != "" {
					c.Printf("source   %s (SHA-256 of the text)\n", v.Source)
				}
				action := v.Action
				if action != "loaded" {
					action = "entries " + action
				}
				c.Printf("last change: %s %s by %s, revision %d, ledger entry %d%s\n", action, term.Until(v.Since, c.Now()), c.Person(v.By), v.Revision, v.Entry, term.Because(v.Reason))
				c.Printf("named by %s\n", term.Dash(strings.Join(v.Corrections, " ")))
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
	short := "Add single entries to a list"
	if verb == "remove" {
		short = "Remove single entries from a list"
	}
	cmd := &cobra.Command{
		Use: verb + " NAME ENTRY…", Short: short,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return term.Misusef(cmd, "give the entries to %s", verb)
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
				return fmt.Errorf("nothing was removed from %s; the warning says why", v.Name)
			}
			if c.Output != "json" {
				c.Printf("NOTHING WAS REMOVED from %s; what you gave only stays off later files\n", v.Name)
			}
			return err
		},
	}
	if verb == "remove" {
		cmd.Flags().BoolVar(&stayOff, "stay-off", false, "texts that are loaded later do not bring the entries back")
	}
	addListFlags(cmd, &reason, &wait)
	return cmd
}

// warnOfFiles warns of entries that are the names of files, whose content the operator may have meant.
func warnOfFiles(w io.Writer, list string, entries []string) {
	for _, entry := range entries {
		if info, err := os.Stat(entry); err == nil && info.Mode().IsRegular() {
			fmt.Fprintf(w, "warning: %q is a file, but its name is taken as the entry; the file is not read. To replace all entries of the list with those of the file: %s\n",
				entry, words.Command("callers", "lists", "load", list, entry, "--reason", "TEXT"))
		}
	}
}

func (c *command) listRmCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "rm NAME", Short: "Remove a list that no correction names", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := url.Values{"reason": {reason}}
			return c.Done(cmd, http.MethodDelete, listPath(args[0])+"?"+q.Encode(), nil, map[string]any{"name": args[0], "removed": true}, args[0]+"  removed")
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}
