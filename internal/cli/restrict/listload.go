package restrict

import (
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/ops"
)

const listFileHint = "Give a file with one entry per line, a CSV table, or - for standard input."

// listText is how the text of a list is to be read.
type listText struct {
	dimension, reason, column string
	lines, yes, keepRemoved   bool
	dropAdded                 bool
}

// makeRequest returns the request that loads a text into a list.
func (t *listText) makeRequest(name string, text apiclient.Upload) ops.Request[api.List] {
	format := "auto"
	if t.lines {
		format = "lines"
	}
	return ops.Upload(ops.PutList, text, name).
		With("reason", t.reason).With("format", format).With("dimension", t.dimension).With("column", t.column).
		WithFlag("confirm", t.yes).WithFlag("keep_removed", t.keepRemoved).WithFlag("drop_added", t.dropAdded)
}

func (c *command) listLoadCmd() *cobra.Command {
	var t listText
	var wait string
	cmd := &cobra.Command{
		Use: "load NAME FILE", Short: "Create or replace a list from a file", Args: term.Exactly(2),
		Long: `Create a list of up to 20 million callers, or replace its entries. Andon stores only a keyed hash of
each entry. FILE is a UTF-8 or UTF-16 file, or - for standard input, in one of these formats:

  - One entry per line. Empty lines and comments that start with # are ignored.
  - A JSON array, or a YAML or Markdown list.
  - A table separated by commas, semicolons, tabs or spaces. Andon picks the column by its header,
    such as user_id. If the header is missing or ambiguous, use --column. If a table of users
    also has a column such as org, each row matches only that organization's user.

A line that looks like an ID with other text, such as "u-1 spam", is refused unless you give
--column. Names such as "acme support" are loaded whole. If a real name is refused, use --lines.

If a correction uses the list and the file would remove half of it or more, nothing changes until
you confirm or give --yes. Entries that you added with "andon callers lists add" stay, unless you
give --drop-added. Read the warnings, because suspicious entries are still loaded.

The old entries stay active until the load is complete. If lifting a correction needs approval,
changes that restrict more callers apply immediately, and the others wait for approval. While an
approval request for the list is open, a new file's removals are refused, so load the file again
afterward. In a spreadsheet, store IDs as text, because Andon cannot tell that 00417 became 417.`,
		Example: "  andon callers lists load banned banned.txt --dimension users --reason \"abuse report 7\"\n  andon callers lists load banned export.csv --column user_id --reason \"abuse report 7\"\n  andon block --list banned --reason \"abuse report 7\"",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.loadListFile(cmd, args[0], args[1], &t, wait) },
	}
	f := cmd.Flags()
	f.StringVar(&t.dimension, "dimension", "", "type of the entries: users, orgs, keys, ips, attributes or tiers (required for a new list)")
	f.StringVar(&t.column, "column", "", "name or number of the table column that holds the entries, or all")
	f.BoolVar(&t.lines, "lines", false, "treat each whole line as one entry, even if it has commas or starts with #")
	f.BoolVar(&t.yes, "yes", false, "do not ask for confirmation, even if most of the entries would be removed")
	f.BoolVar(&t.keepRemoved, "keep-removed", false, "keep manually removed entries off the list, even if the file contains them")
	f.BoolVar(&t.dropAdded, "drop-added", false, "also remove manually added entries that the file does not contain")
	addListFlags(cmd, &t.reason, &wait)
	return cmd
}

func (c *command) loadListFile(cmd *cobra.Command, name, file string, t *listText, wait string) error {
	if t.lines && t.column != "" {
		return term.Usagef("Use either --column "+t.column+" or --lines.",
			"You cannot combine --lines with --column, because --lines treats each whole line as one entry.")
	}
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	v, err := c.sendList(cmd, cl, name, file, t)
	problem, isProblem := errors.AsType[*term.Problem](err)
	canAsk := file != "-" && c.Interactive && c.Output != "json"
	if isProblem && problem.Code == "list_shrinks" && canAsk && c.Confirm(problem.Detail+"\nRemove these entries?") {
		t.yes = true
		v, err = c.sendList(cmd, cl, name, file, t)
	}
	if err != nil {
		return err
	}
	return c.listSettle(cmd.Context(), cl, v, limit)
}

// sendList sends the text of a list.
func (c *command) sendList(cmd *cobra.Command, cl *term.Client, name, file string, t *listText) (*api.List, error) {
	in, size := c.Stdin, int64(-1)
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, term.Usagef(listFileHint, "%v", err)
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil || !info.Mode().IsRegular() {
			return nil, term.Usagef(listFileHint, "Cannot load the list, because %s is not a regular file.", file)
		}
		in, size = f, info.Size()
	}
	ticker := c.NewTicker("loading " + name)
	defer ticker.End()
	sent := &counting{r: in, size: size, tick: ticker.Tick}
	v, err := term.Do(cmd.Context(), cl, t.makeRequest(name, apiclient.Upload{Body: sent, Size: size}))
	if p, ok := err.(*term.Problem); ok && p.Field == "body" && c.Output != "json" { // people sent a file
		at := *p
		at.Field = file
		if file == "-" {
			at.Field = "standard input"
		}
		err = &at
	}
	return &v, err
}

// loaded says what a load took from its file, and what it changed.
func (c *command) loaded(v *api.List) {
	l := v.Load
	if l == nil {
		c.printWarnings(v.Warnings)
		return
	}
	c.Printf("Added %d and removed %d, for a total of %d.\n", l.Added, l.Removed, v.Entries)
	from := "the file"
	if l.Column != "" {
		from = "column " + l.Column
	}
	if l.OrgColumn != "" {
		from = "columns " + l.Column + " and " + l.OrgColumn
	}
	if l.First != "" {
		c.Printf("The first entry in %s is %s, and the last is %s.\n", from, l.First, l.Last)
	}
	c.printWarnings(v.Warnings)
}

func (c *command) listHasCmd() *cobra.Command {
	return &cobra.Command{
		Use: "has NAME ENTRY…", Short: "Check whether entries are on a list",
		Long:    "Check whether gateways treat the entries as listed. The exit code is 1 if any entry is not listed.",
		Example: "  andon callers lists has banned u-5",
		RunE:    c.checkEntries,
	}
}

func (c *command) checkEntries(cmd *cobra.Command, args []string) error {
	if len(args) < 2 {
		return term.Misusef(cmd, "Specify the name of the list and the entries to look for.")
	}
	answer, err := term.Fetch(cmd.Context(), c.Command, ops.Send(ops.HasListEntries, api.ListAsk{Entries: args[1:]}, args[0]))
	if err != nil {
		return err
	}
	if c.Output != "json" {
		c.printListAnswer(&answer)
	} else if err := c.JSON(answer); err != nil {
		return err
	}
	var missing []string
	for _, e := range answer.Entries {
		if !e.Listed {
			missing = append(missing, e.Entry)
		}
	}
	if len(missing) > 0 {
		return term.Exits(term.ExitFailed, "not on the list: "+strings.Join(missing, ", "))
	}
	return nil
}

func (c *command) printListAnswer(answer *api.ListAnswer) {
	for _, e := range answer.Entries {
		relation := "is on"
		if !e.Listed {
			relation = "is not on"
		}
		c.Printf("%s %s list %s.\n", e.Entry, relation, answer.Name)
		if e.Note != "" {
			c.Printf("  note: %s\n", term.Prose(e.Note))
		}
	}
}
