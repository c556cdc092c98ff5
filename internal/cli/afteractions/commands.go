// Package afteractions has the commands of after-action reviews.
package afteractions

import (
	"errors"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package, each in its group of andon --help.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	cmd := term.Group("after-action", "After-action reviews of incidents, drafted from the ledger",
		c.listCmd(), c.showCmd(), c.answerCmd(), c.actionCmd(), c.patchCmd(), c.discloseCmd(), c.completeCmd(), c.exportCmd(), c.actionsCmd(), c.causesCmd())
	cmd.Aliases = []string{"after-actions", "postmortem"}
	cmd.Long = `After-action reviews. A review has the id of its incident, or of a correction without one. Read the
draft with show, add what the ledger cannot know with answer, action and disclose, then complete it.`
	return term.In(term.Incidents, cmd)
}

func path(id string) string { return "/after-actions/" + url.PathEscape(id) }

func (c *command) listCmd() *cobra.Command {
	return &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the reviews that are required or were begun", Args: cobra.NoArgs,
		Example: "  andon postmortems list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/after-actions", "reviews", "no after-action review is required", []string{"ID", "STATE", "DUE", "OWNER", "OPEN ACTIONS", "TITLE"}, func(v *api.AfterActionRow) []string {
				state := v.State
				if v.HasChanged {
					state += ", CHANGED SINCE"
				}
				if v.Late {
					state = "OVERDUE"
				}
				return []string{v.ID, state, term.Until(v.Due, c.Now()), term.Dash(v.Owner), strconv.Itoa(v.OpenActions), c.Titled(v.Title, 60, v.Exercise)}
			})
		},
	}
}

func (c *command) showCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a review, and what it still lacks", Args: term.Exactly(1),
		Example: "  andon postmortems show i-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, path(args[0]), func(v *api.AfterAction) error {
				c.Printf("After-action review: %s\n%s\n", document.Plain(v.Title), term.Lines(strings.Join(slicesx.Map(document.Head(v), term.Tidy), "\n")))
				for _, s := range document.Sections(v) {
					c.printSection(&s)
				}
				c.Printf("\n")
				return c.printNext(v)
			})
		},
	}
}

func (c *command) printSection(s *document.Section) {
	c.Printf("\n%s\n", s.Title)
	for _, l := range s.Lines {
		if !l.At.IsZero() {
			l.Text = document.Time(l.At) + "  " + l.Text
		}
		c.Printf("  %s\n", strings.TrimSpace(l.Text+"  "+document.Refs(l.Entries)))
	}
	for line := range strings.Lines(s.Code) {
		c.Printf("    %s", term.Lines(line))
	}
}

// printNext prints the state of a review, with the commands that bring it further.
func (c *command) printNext(v *api.AfterAction) error {
	c.Printf("%s: %s\n", v.ID, document.StandingOf(v))
	for _, item := range v.Missing {
		do := document.Command(v.ID, item)
		if item == "plan" && v.Plan.YAML != "" && !v.Plan.Applied {
			do = "andon postmortems patch " + v.ID + " plan"
		}
		c.Printf("  missing: %-25s %s\n", strings.ToLower(document.Titles[item]), do)
	}
	if len(v.Missing) == 0 && v.State == afteraction.Draft {
		c.Printf("next: andon postmortems complete %s\n", v.ID)
	} else if len(v.Missing) == 0 && len(v.Changed) > 0 {
		c.Printf("to complete it with these changes: andon postmortems complete %s\n", v.ID)
	}
	return nil
}

func (c *command) exportCmd() *cobra.Command {
	var format, file string
	cmd := &cobra.Command{
		Use: "export ID", Short: "Export a review as Markdown, HTML or JSON", Args: term.Exactly(1),
		Long:    "Export a review. Personal notes and entries with a need-to-know of their own are left out.",
		Example: "  andon postmortems export i-1 -f i-1.md\n  andon postmortems export i-1 --format html > i-1.html",
		RunE: func(cmd *cobra.Command, args []string) error {
			if format == "" && c.Output == "json" {
				format = "json"
			} else if format == "" {
				format = map[string]string{".html": "html", ".json": "json", ".patch": "patch", ".diff": "patch"}[strings.ToLower(filepath.Ext(file))]
			}
			query := ""
			if format != "" {
				query = "?format=" + url.QueryEscape(format)
			}
			return c.Save(file, func(w io.Writer) error { return c.Copy(cmd.Context(), path(args[0])+"/export"+query, w) })
		},
	}
	cmd.Flags().StringVar(&format, "format", "", "markdown, html, json, or patch: the change of the plan as a diff (default: by the file's name, else markdown)")
	cmd.Flags().StringVarP(&file, "file", "f", "", "write to this new `file` instead of standard output")
	return cmd
}

func (c *command) patchCmd() *cobra.Command {
	return &cobra.Command{
		Use: "patch ID FOLDER", Short: "Write the proposed change into the plan's folder", Args: term.Exactly(2),
		Long:    "Write the change that a review proposes into the plan's folder, as one more file. Nothing is in\nforce until you apply the plan.",
		Example: "  andon postmortems patch i-1 plan",
		RunE: func(cmd *cobra.Command, args []string) error {
			var v api.AfterAction
			if err := c.Fetch(cmd, path(args[0]), &v); err != nil {
				return err
			}
			file, err := writePatch(args[1], &v.Plan)
			switch {
			case err != nil:
				return err
			case c.Output == "json":
				return c.JSON(map[string]any{"file": file, "changes": v.Plan.Changes, "by_hand": v.Plan.ByHand})
			case file == "":
				c.Printf("nothing was written. %s\n", v.Plan.Says)
			default:
				c.Printf("wrote %s, which adds %s\n", file, strings.Join(v.Plan.Changes, "; "))
			}
			for _, change := range v.Plan.ByHand {
				c.Printf("by hand: %s\n", change)
			}
			if file != "" {
				c.Printf("next: edit it, then %s\nthen: %s\n", words.Command("plan", "check", args[1]), words.Command("plan", "apply", args[1], "--reason", "after-action review of "+v.ID))
			}
			return nil
		},
	}
}

// writePatch adds the file to a plan's folder and returns its name; "" if there is none. It leaves no file
// with which the plan cannot be loaded.
func writePatch(folder string, p *api.PlanPatch) (string, error) {
	if _, err := plan.Load(os.DirFS(folder)); err != nil {
		return "", term.WithHint(errors.New(folder+" is not a valid plan: "+err.Error()), words.Command("plan", "check", folder))
	}
	if p.YAML == "" {
		return "", nil
	}
	file := filepath.Join(folder, filepath.Base(p.File))
	out, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return "", term.WithHint(errors.New(file+" exists already, and was not changed"), words.Command("plan", "check", folder))
	} else if err != nil {
		return "", err
	}
	_, err = out.WriteString(p.YAML)
	if err = errors.Join(err, out.Close()); err == nil {
		_, err = plan.Load(os.DirFS(folder))
	}
	if err != nil {
		err = term.WithHint(errors.New("the change does not fit this folder, so nothing was written: "+err.Error()), words.Command("plan", "diff", folder))
		return "", errors.Join(err, os.Remove(file))
	}
	return file, nil
}

func (c *command) actionsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "actions", Short: "List the open actions of all reviews", Args: cobra.NoArgs,
		Example: "  andon postmortems actions",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/after-actions/actions", "actions", "no action is open", []string{"REVIEW", "ID", "OWNER", "DUE", "WHAT"}, func(a *api.CorrectiveAction) []string {
				due := term.Until(a.Due, c.Now())
				if a.Late {
					due += ", OVERDUE"
				}
				return []string{a.Review, a.ID, a.Owner, due, c.Cut(a.Text, 70)}
			})
		},
	}
}

func (c *command) causesCmd() *cobra.Command {
	return &cobra.Command{
		Use: "causes", Short: "Count the causes in the reviews of the last year", Args: cobra.NoArgs,
		Example: "  andon postmortems causes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/after-actions/causes", "causes", "no review names a cause", []string{"QUESTION", "CAUSE", "TIMES", "OPEN ACTIONS", "REVIEWS"}, func(n *api.CauseCount) []string {
				return []string{strings.ReplaceAll(n.Question, "_", " "), n.Cause, strconv.Itoa(len(n.Reviews)), strconv.Itoa(n.OpenActions), c.Cut(strings.Join(n.Reviews, ", "), 60)}
			})
		},
	}
}
