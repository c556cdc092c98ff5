package restrict

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) listsCmd() *cobra.Command {
	return term.Noun(nil, "lists", "Manage named lists of callers for use with --list",
		c.listLoadCmd(), c.listListsCmd(), c.listShowCmd(), c.listHasCmd(), c.listEditCmd("add"), c.listEditCmd("remove"), c.listDeleteCmd())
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

func fetchList(ctx context.Context, cl *term.Client, name string) (api.List, error) {
	return term.Do(ctx, cl, ops.Call(ops.GetList, name))
}

// AwaitList waits until every gateway holds a list as it is now, and prints where it stands.
func AwaitList(ctx context.Context, t *term.Command, cl *term.Client, name string, wait time.Duration) error {
	v, err := fetchList(ctx, cl, name)
	if err != nil {
		return fmt.Errorf("the list was saved, but Andon cannot check which gateways have it: %w", err)
	}
	return (&command{t}).listSettle(ctx, cl, &v, wait)
}

// listSettle waits until every gateway decides by the list as it is now, and
// says where it stands.
func (c *command) listSettle(ctx context.Context, cl *term.Client, v *api.List, wait time.Duration) error {
	deadline := time.Now().Add(wait)
	digest, changed, load, warnings := v.Digest, v.Changed, v.Load, v.Warnings
	ticker := c.NewTicker(v.Name)
	pause := 5 * time.Millisecond
	for len(pendingPoints(v)) > 0 && time.Now().Before(deadline) {
		ticker.Tick(strings.Join(pendingPoints(v), ", "))
		if err := timex.Sleep(ctx, min(pause, time.Until(deadline))); err != nil {
			ticker.End()
			return fmt.Errorf("the list was saved, but waiting for the gateways to load it was interrupted: %w", err)
		}
		pause = min(2*pause, 200*time.Millisecond)
		now, err := fetchList(ctx, cl, v.Name)
		if err != nil {
			ticker.End()
			return fmt.Errorf("the list was saved, but Andon cannot check which gateways have it: %w", err)
		}
		if now.Digest != digest {
			ticker.End()
			return fmt.Errorf("another operator changed list %s while the gateways were loading your version: entries %s by %s (%s)", v.Name, now.Action, c.Person(now.By), now.Reason)
		}
		*v = now
	}
	ticker.End()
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
		c.PrintWarning("No gateway is connected, so no gateway has the list yet.")
	case len(pending) > 0 && wait > 0:
		c.PrintWarning("Not every gateway has loaded the list after %s.", words.Span(wait))
	case len(pending) > 0:
		c.Printf("Did not wait for the gateways to load the list.\n")
	}
	return result
}

func (c *command) listListsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Show all lists and how many gateways have loaded each", Args: cobra.NoArgs,
		RunE: c.listLists,
	}
}

func (c *command) listLists(cmd *cobra.Command, _ []string) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListLists), term.Listing[api.ListList, api.List]{
		Items: func(page *api.ListList) *[]api.List { return &page.Lists },
		Empty: term.Textf("There are no lists of callers. To create one, see: %s", loadList.With("--help")),
		Head:  []string{"NAME", "TYPE", "ENTRIES", "BYTES", "GATEWAYS", "CHANGED", "CORRECTIONS"},
		Row:   c.formatListRow,
	})
}

func (c *command) formatListRow(v *api.List) []string {
	loaded := slicesx.Count(v.Points, func(p api.ListPoint) bool { return p.State == "held" })
	gateways := fmt.Sprintf("%d/%d", loaded, len(v.Points))
	if v.Lost != "" {
		gateways += " LOST"
	}
	corrections := term.Dash(strings.Join(v.Corrections, " "))
	return []string{v.Name, v.Dimension, fmt.Sprint(v.Entries), fmt.Sprint(v.Bytes), gateways, words.Until(v.Since, c.Now()), corrections}
}

func (c *command) listShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "Show a list's size, last change and state on each gateway", Args: term.Exactly(1),
		Example: "  andon callers lists show banned",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetList, args[0]), c.printList)
		},
	}
}

func (c *command) printList(v *api.List) error {
	c.Printf("%s  %s (%s), %d bytes\n", v.Name, term.Entries(uint64(v.Entries)), v.Dimension, v.Bytes)
	if v.Lost != "" {
		term.Row(c.Command, "Status", term.Prose("LOST: "+v.Lost))
	}
	term.Row(c.Command, "Digest", v.Digest.String())
	if v.Source != "" {
		term.Row(c.Command, "Source", v.Source+" (SHA-256 of the loaded file)")
	}
	action := v.Action
	if action != "loaded" {
		action = "entries " + action
	}
	term.Row(c.Command, "Last change", term.Textf("%s %s by %s, revision %d, audit log entry %d%s",
		action, words.Until(v.Since, c.Now()), c.Person(v.By), v.Revision, v.Entry, term.Because(v.Reason)))
	term.Row(c.Command, "Corrections", term.Dash(strings.Join(v.Corrections, " ")))
	for i := range v.Points {
		c.Printf("  %s  %s\n", v.Points[i].Name, pointWords(&v.Points[i]))
	}
	c.printWarnings(v.Warnings)
	return nil
}

func (c *command) listEditCmd(verb string) *cobra.Command {
	var body api.ListEdit
	var wait string
	short, long := "Add entries to a list", `Add individual entries to a list. They stay on the list when you later load a file that lacks them,
unless you load it with --drop-added. This applies to commands with up to 1,000 entries.
To add a user of one organization only, write "u-17 (org acme)".`
	example := `  andon callers lists add banned u-17 u-18 --reason "abuse report 7"`
	if verb == "remove" {
		example = `  andon callers lists remove banned u-17 --stay-off --reason "cleared by hand"`
		short, long = "Remove entries from a list", `Remove individual entries from a list. If nothing is removed, the exit code is 1.
If a user is listed with an organization, write "u-17 (org acme)".

A file that you load later adds the entries again, unless you give --stay-off. That flag also works
for entries that are not listed yet, and takes up to 1,000 entries at a time and 10,000 per list.

Lists store only hashes, so an unusual spelling of a user's name can stay listed without a
warning. Remove the name exactly as your file spells it. If a user is listed only by pseudonym,
remove the pseudonym. To check the result, run "andon explain user=NAME".`
	}
	cmd := &cobra.Command{
		Use: verb + " NAME ENTRY…", Short: short, Long: long, Example: example,
		RunE: func(cmd *cobra.Command, args []string) error { return c.editList(cmd, args, body, wait) },
	}
	if verb == "remove" {
		cmd.Flags().BoolVar(&body.StayOff, "stay-off", false, "keep the entries off the list even if a file that you load later contains them")
	}
	addListFlags(cmd, &body.Reason, &wait)
	return cmd
}

// editList runs the commands add and remove.
func (c *command) editList(cmd *cobra.Command, args []string, body api.ListEdit, wait string) error {
	if len(args) < 2 {
		return term.Misusef(cmd, "Specify the name of the list and the entries to %s.", cmd.Name())
	}
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	name := args[0]
	body.Entries = args[1:]
	c.warnOfFiles(name, body.Entries)
	removes := cmd.Name() == "remove"
	op := ops.AddListEntries
	if removes {
		op = ops.RemoveListEntries
	}
	v, err := term.Do(cmd.Context(), cl, ops.Send(op, body, name))
	if err != nil {
		return err
	}
	err = c.listSettle(cmd.Context(), cl, &v, limit)
	if !removes || v.Changed == nil || *v.Changed > 0 {
		return err
	}
	if !body.StayOff {
		return fmt.Errorf("nothing was removed from list %s, for the reason in the warning above", v.Name)
	}
	if c.Output != "json" {
		c.PrintWarning("Nothing was removed from list %s. These entries will only be ignored in files that you load later.", v.Name)
	}
	return err
}

// warnOfFiles warns of entries that are the names of files, whose content the operator may have meant.
func (c *command) warnOfFiles(list string, entries []string) {
	for _, entry := range entries {
		if info, err := os.Stat(entry); err == nil && info.Mode().IsRegular() {
			c.Eprintf("%s %q is a file, but this command uses its name as a list entry and does not read it. "+
				"To replace the list with the contents of the file, run: %s\n",
				term.Warning, entry, loadList.On(list, entry, "--reason", "TEXT"))
		}
	}
}

func (c *command) listDeleteCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete a list that no correction uses", Args: term.Exactly(1),
		Example: `  andon callers lists delete banned --reason "no longer used"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Call(ops.RemoveList, args[0]).With("reason", reason)
			result := map[string]any{"name": args[0], "removed": true}
			return term.Done(c.Command, cmd, request, result, term.Textf("Deleted list %s.", args[0]))
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}
