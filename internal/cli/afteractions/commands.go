// Package afteractions has the commands of after-action reviews.
package afteractions

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/plan"
)

var (
	patchPlan          = words.NewVerb("postmortem.patch_plan", "postmortems", "patch")
	completePostmortem = words.NewVerb("postmortem.complete", "postmortems", "complete")
	setActionItem      = words.NewVerb("postmortem.set_action_item", "postmortems", "action")
)

// command is one command of this package.
type command struct{ *term.Command }

// New returns the command andon postmortems.
func New(t *term.Command) *cobra.Command {
	c := &command{t}
	cmd := term.Noun(kinds.Incident, "postmortems", "Write up an incident, starting from a draft that Andon prepares",
		c.listCmd(), c.showCmd(), c.updateCmd(), c.actionCmd(), c.patchCmd(), c.discloseCmd(), c.completeCmd(), c.exportCmd(), c.actionsCmd(), c.causesCmd())
	cmd.Long = postmortemsHelp
	cmd.Example = "  andon postmortems show i-1\n  andon postmortems update i-1 --origin misuse\n  andon postmortems complete i-1"
	return cmd
}

func (c *command) listCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List postmortems that are required or have been started", Args: cobra.NoArgs,
		Example: "  andon postmortems list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listPostmortems(cmd) },
	}
}

func (c *command) listPostmortems(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListAfterActions), term.Listing[api.AfterActionList, api.AfterActionRow]{
		Items:  func(list *api.AfterActionList) *[]api.AfterActionRow { return &list.Reviews },
		Empty:  term.Textf("No postmortems are required or in progress."),
		Head:   []string{"ID", "STATE", "DUE", "OWNER", "OPEN ACTIONS", "TITLE"},
		Row:    c.formatPostmortemRow,
		Colors: []term.ColoredColumn{term.StatusColumn("STATE")},
	})
}

func (c *command) formatPostmortemRow(v *api.AfterActionRow) []string {
	state := v.State
	if v.HasChanged {
		state += ", changed since completion"
	}
	if v.Late {
		state = "OVERDUE"
	}
	return []string{v.ID, state, words.Until(v.Due, c.Now()), term.Dash(v.Owner), strconv.Itoa(v.OpenActions), c.Titled(v.Title, 60, v.Exercise)}
}

func (c *command) showCmd() *cobra.Command {
	var full bool
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show a postmortem and what is left to fill in", Args: term.Exactly(1),
		Example: "  andon postmortems show i-1\n  andon postmortems show i-1 --full",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetAfterAction, args[0]), func(v *api.AfterAction) error {
				return c.printPostmortem(v, full)
			})
		},
	}
	cmd.Flags().BoolVar(&full, "full", false, "include empty sections, and all corrections, approvals, notices and audit log entries")
	return cmd
}

func (c *command) printPostmortem(v *api.AfterAction, full bool) error {
	c.Printf("Postmortem: %s\n%s\n", document.Plain(v.Title), term.Lines(strings.Join(slicesx.Map(document.Head(v), term.Tidy), "\n")))
	for _, s := range document.Sections(v) {
		if full || !s.Detail {
			c.printSection(v.ID, &s)
		}
	}
	c.Printf("\n")
	if !full {
		c.Printf("To include all corrections, approvals, notices and audit log entries: %s\n", words.ShowPostmortem.On(v.ID, "--full"))
	}
	return c.printNext(v)
}

func (c *command) printSection(id string, s *document.Section) {
	c.Printf("\n%s\n", s.Title)
	for _, l := range s.Lines {
		if !l.At.IsZero() {
			l.Text = document.Time(l.At) + "  " + l.Text
		}
		c.Printf("  %s\n", strings.TrimSpace(l.Text+"  "+document.Refs(l.Entries)))
		if l.Unknown != "" {
			c.Printf("    To record it: %s\n", term.TextOf(term.Prose(document.Command(id, l.Unknown))))
		}
	}
	for line := range strings.Lines(s.Code) {
		c.Printf("    %s", term.Lines(line))
	}
}

// printNext prints the state of a review, with the commands that bring it further.
func (c *command) printNext(v *api.AfterAction) error {
	c.Printf("Postmortem %s: %s.\n", v.ID, document.StandingOf(v))
	var next term.Text
	for _, item := range v.Missing {
		do := term.TextOf(term.Prose(document.Command(v.ID, item)))
		if item == "plan" && v.Plan.YAML != "" && !v.Plan.Applied {
			do = term.TextOf(patchPlan.On(v.ID, "plan"))
		}
		if next.IsEmpty() {
			next = do
			c.Printf("Left to fill in\n")
		}
		c.Printf("  %-20s  %s\n", document.Titles[item], do)
	}
	if slices.Contains(v.Missing, "origins") {
		c.Printf("CAUSE is one of these:\n")
		for _, origin := range afteraction.Origins {
			c.Printf("  %-20s  %s\n", origin.Name, origin.Says)
		}
	}
	if next.IsEmpty() && (v.State == afteraction.Draft || len(v.Changed) > 0) {
		next = term.TextOf(completePostmortem.On(v.ID))
	}
	c.PrintNextText(next)
	return nil
}

func (c *command) exportCmd() *cobra.Command {
	var format, file string
	var summary bool
	cmd := &cobra.Command{
		Use: "export ID", Short: "Export a postmortem as Markdown, HTML or JSON", Args: term.Exactly(1),
		Long:    "Export a postmortem to share or archive it. The export carries the strictest sharing label (TLP) of\nits content. It leaves out personal notes and entries with their own need-to-know restriction.\nMarkdown and HTML also leave out the IDs of the end users whom the incident or its corrections name.",
		Example: "  andon postmortems export i-1 -f i-1.md\n  andon postmortems export i-1 --summary -f summary.html\n  andon postmortems export i-1 --format html > i-1.html",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.exportPostmortem(cmd, args[0], format, file, summary)
		},
	}
	cmd.Flags().BoolVar(&summary, "summary", false, "export only the first page, on impact, cause and actions")
	cmd.Flags().StringVar(&format, "format", "", "markdown, html, json, or patch for the proposed plan change as a diff (default: from the file extension, or markdown)")
	cmd.Flags().StringVarP(&file, "file", "f", "", "write to this new `file` instead of standard output")
	return cmd
}

func (c *command) exportPostmortem(cmd *cobra.Command, id, format, file string, summary bool) error {
	if format == "" && c.Output == "json" {
		format = "json"
	} else if format == "" {
		format = map[string]string{".html": "html", ".json": "json", ".patch": "patch", ".diff": "patch"}[strings.ToLower(filepath.Ext(file))]
	}
	request := ops.Call(ops.ExportAfterAction, id).With("format", format).WithFlag("summary", summary)
	return c.Save(file, func(w io.Writer) error { return c.Copy(cmd.Context(), request.Message, w) })
}

func (c *command) patchCmd() *cobra.Command {
	return &cobra.Command{
		Use: "patch ID FOLDER", Short: "Write a postmortem's proposed plan change to your plan folder", Args: term.Exactly(2),
		Long:    "Add a file to your plan folder with the threat, trigger or playbook that the plan lacked during the\nincident. Callers and filter patterns become variables. Nothing takes effect until you apply the plan.",
		Example: "  andon postmortems patch i-1 plan",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.patchPlan(cmd, args[0], args[1]) },
	}
}

func (c *command) patchPlan(cmd *cobra.Command, id, folder string) error {
	v, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetAfterAction, id))
	if err != nil {
		return err
	}
	file, err := writePatch(folder, &v.Plan)
	switch {
	case err != nil:
		return err
	case c.Output == "json":
		return c.JSON(map[string]any{"file": file, "changes": v.Plan.Changes, "by_hand": v.Plan.ByHand})
	case file == "":
		c.Printf("No file was written. %s\n", term.Prose(v.Plan.Says))
	default:
		c.Printf("Wrote %s, which adds %s.\n", file, strings.Join(v.Plan.Changes, "; "))
	}
	for _, change := range v.Plan.ByHand {
		c.Printf("Manual change: %s\n", change)
	}
	if file != "" {
		c.Printf("Review and edit the file, then check the plan: %s\n", words.CheckPlan.With(folder))
		c.PrintNext(term.ApplyPlan.With(folder, "--reason", "postmortem of "+v.ID))
	}
	return nil
}

// writePatch adds the file to a plan's folder and returns its name; "" if there is none. It leaves no file
// with which the plan cannot be loaded.
func writePatch(folder string, p *api.PlanPatch) (string, error) {
	if _, err := plan.Load(os.DirFS(folder)); err != nil {
		return "", term.WithHint(errors.New("the folder "+folder+" does not contain a valid plan: "+err.Error()), words.CheckPlan.With(folder))
	}
	if p.YAML == "" {
		return "", nil
	}
	file := filepath.Join(folder, filepath.Base(p.File))
	out, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return "", term.WithHint(errors.New("the file "+file+" already exists, so nothing was written"), words.CheckPlan.With(folder))
	} else if err != nil {
		return "", err
	}
	_, err = out.WriteString(p.YAML)
	if err = errors.Join(err, out.Close()); err == nil {
		_, err = plan.Load(os.DirFS(folder))
	}
	if err != nil {
		err = term.WithHint(errors.New("the proposed change could not be added to the plan in this folder, so nothing was written: "+err.Error()), term.DiffPlan.With(folder))
		return "", errors.Join(err, os.Remove(file))
	}
	return file, nil
}

func (c *command) actionsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "actions", Short: "List the open action items of all postmortems", Args: cobra.NoArgs,
		Example: "  andon postmortems actions",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listActionItems(cmd) },
	}
}

func (c *command) listActionItems(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListCorrectiveActions), term.Listing[api.CorrectiveActionList, api.CorrectiveAction]{
		Items: func(list *api.CorrectiveActionList) *[]api.CorrectiveAction { return &list.Actions },
		Empty: term.Textf("No action items are open."),
		Head:  []string{"POSTMORTEM", "ID", "OWNER", "DUE", "ACTION"},
		Row:   c.formatActionItemRow,
	})
}

func (c *command) formatActionItemRow(a *api.CorrectiveAction) []string {
	due := words.Until(a.Due, c.Now())
	if a.Late {
		due += ", OVERDUE"
	}
	return []string{a.Review, a.ID, a.Owner, due, c.Cut(a.Text, 70)}
}

func (c *command) causesCmd() *cobra.Command {
	return &cobra.Command{
		Use: "causes", Short: "Count the causes in the past year's postmortems", Args: cobra.NoArgs,
		Example: "  andon postmortems causes",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listCauses(cmd) },
	}
}

func (c *command) listCauses(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.CountCauses), term.Listing[api.CauseList, api.CauseCount]{
		Items: func(list *api.CauseList) *[]api.CauseCount { return &list.Causes },
		Empty: term.Textf("No postmortem from the past year names a cause."),
		Head:  []string{"TYPE", "CAUSE", "COUNT", "OPEN ACTIONS", "POSTMORTEMS"},
		Row:   c.formatCauseRow,
	})
}

func (c *command) formatCauseRow(n *api.CauseCount) []string {
	kind := cmp.Or(map[string]string{"origin": "root cause", "let_through": "contributing factor"}[n.Question], n.Question)
	return []string{kind, n.Cause, strconv.Itoa(len(n.Reviews)), strconv.Itoa(n.OpenActions), c.Cut(strings.Join(n.Reviews, ", "), 60)}
}
