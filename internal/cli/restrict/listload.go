package restrict

import (
	"errors"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

const listFileHint = "a file with one entry a line, a table, or - for standard input"

// listText is how the text of a list is to be read.
type listText struct {
	dimension, reason, column string
	lines, yes, keepRemoved   bool
	dropAdded                 bool
}

func (t *listText) query() url.Values {
	q := url.Values{"reason": {t.reason}, "format": {"auto"}}
	if t.lines {
		q.Set("format", "lines")
	}
	for name, value := range map[string]string{"dimension": t.dimension, "column": t.column} {
		if value != "" {
			q.Set(name, value)
		}
	}
	if t.yes {
		q.Set("confirm", "true")
	}
	if t.keepRemoved {
		q.Set("keep_removed", "true")
	}
	if t.dropAdded {
		q.Set("drop_added", "true")
	}
	return q
}

func (c *command) listLoadCmd() *cobra.Command {
	var t listText
	var wait string
	cmd := &cobra.Command{
		Use: "load NAME FILE", Short: "Load a list, or replace it whole, from a file with one entry a line or a table (- is standard input)", Args: term.Exactly(2),
		Long: `Load a list, or replace it whole. The file has one entry per line, or it is a table with
commas, semicolons or tabs, as spreadsheets save it. The header names the column with the
entries; if that is not clear, give --column. If corrections name the list and the file
lacks more than half of it, you are asked first (--yes asks nothing), and until you agree
nothing changes. Entries that were added with "andon callers lists add" stay, unless you give --drop-added.`,
		Example: "  andon callers lists load banned banned.txt --dimension users --reason \"abuse report 7\"\n  andon callers lists load banned export.csv --column user_id --reason \"abuse report 7\"\n  andon block --list banned --reason \"abuse report 7\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			if t.lines && t.column != "" {
				return term.Usagef("--column "+t.column+" alone", "--lines takes each line whole, and has no columns")
			}
			d, err := term.Waiting(wait)
			if err != nil {
				return err
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			v, err := c.sendList(cmd, cl, args[0], args[1], &t)
			var refused *term.Problem
			if errors.As(err, &refused) && refused.Code == "list_shrinks" && args[1] != "-" && c.Interactive && c.Output != "json" && c.Confirm(refused.Detail+"\nRemove them?") {
				t.yes = true
				v, err = c.sendList(cmd, cl, args[0], args[1], &t)
			}
			if err != nil {
				return err
			}
			return c.listSettle(cmd.Context(), cl, v, d)
		},
	}
	f := cmd.Flags()
	f.StringVar(&t.dimension, "dimension", "", "what it holds: users, orgs, keys, ips, attributes or tiers (required for a new list)")
	f.StringVar(&t.column, "column", "", "of a table: the column that holds the entries, by name or number, or all")
	f.BoolVar(&t.lines, "lines", false, "each line is one entry, whatever it holds; also those that begin with #")
	f.BoolVar(&t.yes, "yes", false, "ask nothing, even if most of the list goes")
	f.BoolVar(&t.keepRemoved, "keep-removed", false, "who was removed by hand stays off the list, even if the file has them")
	f.BoolVar(&t.dropAdded, "drop-added", false, "also remove entries that were added with andon callers lists add, if the file lacks them")
	addListFlags(cmd, &t.reason, &wait)
	return cmd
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
			return nil, term.Usagef(listFileHint, "%s is not a file", file)
		}
		in, size = f, info.Size()
	}
	ticker := &ticker{c: c, began: time.Now(), what: "loading " + name}
	defer ticker.end()
	sent := &counting{r: in, size: size, tick: ticker.tick}
	var v api.List
	err := cl.Upload(cmd.Context(), listPath(name)+"?"+t.query().Encode(), sent, size, &v)
	if p, ok := err.(*term.Problem); ok && p.Field == "body" && c.Output != "json" { // people sent a file
		at := *p
		if at.Field = file; file == "-" {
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
		for _, w := range v.Warnings {
			c.Printf("warning: %s\n", w.Detail)
		}
		return
	}
	c.Printf("+%d −%d, %d now\n", l.Added, l.Removed, v.Entries)
	from := "lines"
	if l.Column != "" {
		from = "column " + l.Column
	}
	if l.First != "" {
		c.Printf("%s: first %s, last %s\n", from, l.First, l.Last)
	}
	for _, w := range v.Warnings {
		c.Printf("warning: %s\n", w.Detail)
	}
}

func (c *command) listHasCmd() *cobra.Command {
	return &cobra.Command{
		Use: "has NAME ENTRY…", Short: "Whether entries are on a list, as gateways compare them; exit code 1 if one is not",
		Example: "  andon callers lists has banned u-5",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return term.Misusef(cmd, "give the entry to look for")
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var a api.ListAnswer
			if err := cl.Do(cmd.Context(), http.MethodPost, listPath(args[0])+"/has", nil, map[string]any{"entries": args[1:]}, &a); err != nil {
				return err
			}
			var missing []string
			for _, e := range a.Entries {
				if !e.Listed {
					missing = append(missing, e.Entry)
				}
			}
			if c.Output == "json" {
				err = c.JSON(a)
			} else {
				for _, e := range a.Entries {
					says := "is on"
					if !e.Listed {
						says = "is not on"
					}
					c.Printf("%s  %s %s\n", e.Entry, says, a.Name)
					if e.Note != "" {
						c.Printf("  but %s\n", e.Note)
					}
				}
			}
			if err == nil && len(missing) > 0 {
				err = term.Exits(term.ExitFailed, "not on the list: "+strings.Join(missing, ", "))
			}
			return err
		},
	}
}
