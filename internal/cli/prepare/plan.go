package prepare

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

func (c *command) planCmd() *cobra.Command {
	cmd := term.Group("plan", "Write, check and apply your incident response plan", c.planInitCmd(), c.planDiffCmd(), c.planApplyCmd(),
		c.planShowCmd(), c.planVersionsCmd(), c.planSchemaCmd(), c.planCheckCmd(), c.planReportCmd(), c.planWaiveCmd(), c.planUnwaiveCmd(), c.planWaiversCmd())
	cmd.Long = `Write, check and apply your plan, which records what you decide before an incident: your models,
threats, triggers, playbooks, approval rules, on-call rosters and contacts. The plan is a folder of
YAML files that you review like code.

Andon reads every .yaml and .yml file in the folder, up to 8 levels deep. It skips names that start
with a dot and refuses symbolic links. A plan can have up to 200 files of 256 KiB each, and 4 MiB in
total. Every field is described in docs/reference/plan.md.`
	cmd.Example = "  andon plan init --from-installation plan\n  andon plan check plan\n  andon plan apply plan --reason \"first plan\""
	return cmd
}

// loadPlan reads the plan in a folder. It prints the faults of the plan with their positions;
// the error then only sets the exit code.
func (c *command) loadPlan(dir string) (*plan.Plan, error) {
	createHint := term.Textf("To write a plan there, run: %s", words.InitPlan.With("--from-installation", dir))
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, term.Usagef(createHint, "Cannot open the plan's folder: %v.", err)
	}
	defer root.Close()
	p, err := plan.Load(root.FS())
	if err == nil {
		err = p.ValidateNew()
	}
	// With JSON output, standard error has only the error object.
	if unread := plan.UnreadFiles(root.FS()); len(unread) > 0 && (err == nil || c.Output != "json") {
		c.Eprintf("%s Only files that end in .yaml or .yml are part of the plan, so these files in %s were not read: %s.\n",
			term.Warning, dir, words.Few(unread, 10))
	}
	var faults plan.Faults
	switch {
	case err == nil:
		return p, nil
	case !errors.As(err, &faults):
		return nil, term.Usagef(createHint, "The folder %s has no usable plan: %v.", dir, err)
	}
	for i := range faults { // relative to the current folder, as editors expect
		if faults[i].File != "" {
			faults[i].File = filepath.Join(dir, filepath.FromSlash(faults[i].File))
		}
	}
	n := words.Plural(int64(len(faults)), "error")
	summary := fmt.Sprintf("The plan in %s has %s. Fix the plan and try again.", dir, n)
	if c.Output == "json" {
		b, err := json.Marshal(map[string]any{"error": map[string]any{"code": "plan_faulty", "detail": summary}, "faults": faults, "exit": term.ExitUsage}, json.Deterministic(true))
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(c.Stderr, "%s\n", b)
		return nil, term.Exits(term.ExitUsage, n)
	}
	for i := range faults {
		c.Eprintf("%s\n", term.Lines(faults[i].Error()))
	}
	c.Eprintf("%s %s\n", term.Error, summary)
	return nil, term.Exits(term.ExitUsage, n)
}

// planInForce returns the plan version in force; nil if there is none.
func (c *command) planInForce(cmd *cobra.Command, cl *term.Client) (*api.PlanVersion, error) {
	v, err := term.Do(cmd.Context(), cl, ops.Call(ops.GetPlan))
	if p, ok := errors.AsType[*term.Problem](err); ok && p.Code == "no_plan" {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &v, nil
}

// compared returns the changes from the plan in force to p, and the version in force. It
// ignores addresses if the caller may not see those of the plan in force.
func compared(old *api.PlanVersion, p *plan.Plan) (changes []plan.Change, replaces int) {
	if old == nil {
		return plan.Diff(nil, p), 0
	}
	if old.Addresses != "shown" {
		p = p.WithoutAddresses()
	}
	return plan.Diff(old.Plan, p), old.Version
}

func (c *command) planDiffCmd() *cobra.Command {
	return &cobra.Command{
		Use: "diff [DIR]", Short: "Compare a plan folder with the active plan", Args: cobra.MaximumNArgs(1),
		Long: `Show what would change if you applied the plan in a folder (default: plan). The comparison ignores
formatting and which file an entry is in. Each line starts with + (added), - (removed) or ~ (changed).

Changes that weaken a safeguard, such as requiring fewer approvals, are marked LOOSENS. Lines that
start with "acts" show the combined effect of all approval rules.`,
		Example: "  andon plan diff plan",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.diffPlan(cmd, args) },
	}
}

func (c *command) diffPlan(cmd *cobra.Command, args []string) error {
	dir := "plan"
	if len(args) == 1 {
		dir = args[0]
	}
	p, err := c.loadPlan(dir)
	if err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	old, err := c.planInForce(cmd, cl)
	if err != nil {
		return err
	}
	changes, replaces := compared(old, p)
	proposesOnly := old != nil && old.ProposesOnly
	if c.Output == "json" {
		if changes == nil {
			changes = []plan.Change{}
		}
		return c.JSON(map[string]any{"replaces": replaces, "changes": changes, "automatic": p.Automatic(), "proposes_only": proposesOnly})
	}
	c.printChanges(changes, replaces, proposesOnly)
	if c.printAutomatic(old, p) || len(changes) > 0 {
		c.Printf("\n")
		c.PrintNext(term.ApplyPlan.With(dir, "--replaces", strconv.Itoa(replaces), "--reason", "TEXT"))
	}
	return nil
}

// printChanges prints the changes to the version in force; see api.PlanVersion for proposesOnly.
func (c *command) printChanges(changes []plan.Change, replaces int, proposesOnly bool) {
	switch {
	case replaces == 0:
		c.Printf("No plan is active yet, so everything in this plan is new:\n")
	case len(changes) > 0:
	case proposesOnly:
		c.Printf("Version %d of the plan has the same content, but was applied by an earlier Andon release, so its triggers only suggest corrections. Apply the plan again to let them act automatically.\n", replaces)
		return
	default:
		c.Printf("No changes. This plan is the same as the active version %d.\n", replaces)
		return
	}
	loosens := 0
	for i := range changes {
		c.printChange(&changes[i])
		if changes[i].Loosens != "" {
			loosens++
		}
	}
	if replaces > 0 {
		c.Printf("\nThis plan makes %s to version %d, of which %d would loosen a safeguard.\n", words.Plural(int64(len(changes)), "change"), replaces, loosens)
	}
}

func (c *command) printChange(ch *plan.Change) {
	sign := map[string]string{plan.Added: "+", plan.Removed: "-", plan.Changed: "~"}[ch.What]
	what := ch.Section
	if ch.Name != "" {
		what += " " + ch.Name
	}
	if ch.Field != "" {
		what += ": " + plan.RespellField(ch.Field)
	}
	switch {
	case ch.Old != "" && ch.New != "":
		what += "  " + ch.Old + " → " + ch.New
	case ch.New != "":
		what += "  " + ch.New
	case ch.Old != "":
		what += "  was " + ch.Old
	}
	c.Printf("%s %s\n", sign, what)
	if ch.Loosens != "" {
		c.Printf("    LOOSENS: %s\n", ch.Loosens)
	}
}

// applyOptions are the flags of andon plan apply.
type applyOptions struct {
	reason     string
	replaces   int
	version    int
	yes        bool
	breakGlass bool
}

func (c *command) planApplyCmd() *cobra.Command {
	var o applyOptions
	cmd := &cobra.Command{
		Use: "apply DIR --reason TEXT", Short: "Make a plan the active plan",
		Long: `Activate the plan in a folder. Andon stores it in the audit log as a new signed version, with your
name and reason. If the active plan's rules require approval, the new plan waits for it. Active
corrections do not change. If the plan is not ready, Andon warns you but still applies it.

Create the operators that the plan lists first. Andon refuses a plan under which nobody could assign
roles. Before a first plan, Andon says what you will no longer be able to do alone. Without a
terminal, it prints that warning and goes ahead.

Use --replaces to apply the plan only if the version that you compared it with is still active. Use
--version to return to an earlier version.`,
		Example: "  andon plan apply plan --reason \"quarterly review\"\n  andon plan apply --version 3 --reason \"version 4 left out the night roster\"",
		Args:    cobra.MaximumNArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.applyPlan(cmd, args, o) },
	}
	f := cmd.Flags()
	term.RequireReason(f, &o.reason, "reason for applying the plan, recorded in the audit log")
	f.IntVar(&o.replaces, "replaces", 0, "apply the plan only if this version is still active (default: the active version)")
	f.IntVar(&o.version, "version", 0, "number of an earlier plan version to apply again")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.AddBreakGlass(cmd, &o.breakGlass)
	return cmd
}

func (c *command) applyPlan(cmd *cobra.Command, args []string, o applyOptions) error {
	again := cmd.Flags().Changed("version")
	if again == (len(args) == 1) {
		return term.Misusef(cmd, "Specify either a plan folder or an earlier version, such as --version 3.")
	}
	if err := c.Need(&o.reason, "--reason", "quarterly review"); err != nil {
		return err
	}
	p, err := c.loadPlanToApply(cmd.Context(), args, o.version)
	if err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	old, err := c.planInForce(cmd, cl)
	if err != nil {
		return err
	}
	changes, seen := compared(old, p)
	if !cmd.Flags().Changed("replaces") {
		o.replaces = seen
	}
	var restrictions []string
	if old == nil {
		restrictions, err = fetchRestrictions(cmd.Context(), cl, p)
		if err != nil {
			return err
		}
	}
	if c.Output != "json" {
		c.printChanges(changes, seen, old != nil && old.ProposesOnly)
		differs := c.printAutomatic(old, p) || len(changes) > 0
		if old != nil && len(old.ReviewDue) > 0 {
			c.Printf("Applying the plan completes the review that is due because %s.\n", old.ReviewDue[0].Text)
			differs = true
		}
		c.warnIfNotReady(cmd.Context(), cl, p, args)
		if len(restrictions) > 0 {
			c.Printf("\n")
		}
		for _, sentence := range restrictions {
			c.PrintWarning("%s", sentence)
		}
		if c.Interactive && !o.yes && differs && !c.Confirm("Apply this plan?") {
			c.Printf("Canceled. The plan was not applied.\n")
			return term.Exits(term.ExitFailed, "not confirmed")
		}
	}
	if err := c.sendPlan(cmd, p, o.replaces, o.reason, o.breakGlass); err != nil {
		return err
	}
	if c.Output == "json" { // After a failure, standard error must have only the error object.
		for _, sentence := range restrictions {
			c.Eprintf("%s %s\n", term.Warning, sentence)
		}
	}
	return nil
}

// fetchRestrictions returns sentences about what the operator could no longer do alone under a plan.
func fetchRestrictions(ctx context.Context, cl *term.Client, p *plan.Plan) ([]string, error) {
	canonical, err := p.Canonical()
	if err != nil {
		return nil, err
	}
	preview, err := term.Do(ctx, cl, ops.Send(ops.PreviewPlan, api.NewPlan{Plan: canonical}))
	return preview.Restrictions, err
}

// loadPlanToApply returns the plan in the folder that args names, or else an earlier version.
func (c *command) loadPlanToApply(ctx context.Context, args []string, version int) (*plan.Plan, error) {
	if len(args) == 1 {
		return c.loadPlan(args[0])
	}
	v, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetPlanVersion, strconv.Itoa(version)))
	if err != nil {
		return nil, err
	}
	if v.Addresses != "shown" && v.Addresses != "none" {
		return nil, fmt.Errorf("cannot reapply version %d of the plan, because its contact addresses are %s; apply it from its files instead", version, v.Addresses)
	}
	return v.Plan, nil
}

func (c *command) sendPlan(cmd *cobra.Command, p *plan.Plan, replaces int, reason string, glass bool) error {
	canonical, err := p.Canonical()
	if err != nil {
		return err
	}
	body := api.NewPlan{Plan: canonical, Files: p.FilesDigest(), Replaces: &replaces, Reason: reason}
	return term.Run(c.Command, cmd, ops.Send(ops.ApplyPlan, body).WithFlag("break_glass", glass), c.printAppliedPlan)
}

func (c *command) printAppliedPlan(v *api.PlanVersion) error {
	if v.Unchanged {
		c.Printf("Nothing changed, because this plan is already active as version %d.\n", v.Version)
	} else {
		c.Printf("\nVersion %d of the plan is now active (digest %s).\n", v.Version, v.Digest)
	}
	for _, w := range v.Warnings {
		c.PrintWarning("%s", term.Prose(w.Detail))
	}
	if v.Version > 1 && !v.Unchanged {
		c.PrintUndo(term.ApplyPlan.With("--version", strconv.Itoa(v.Version-1)))
	}
	if v.Version == 1 && !v.Unchanged {
		c.PrintNext(words.CheckPlan.With())
	}
	return nil
}

func (c *command) planVersionsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "versions", Aliases: []string{"list"}, Short: "List the versions of the plan, newest first", Args: cobra.NoArgs,
		Example: "  andon plan versions",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listPlanVersions(cmd) },
	}
}

func (c *command) listPlanVersions(cmd *cobra.Command) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	all, err := fetchPlanVersions(cmd.Context(), cl)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(all)
	}
	rows := [][]string{{"VERSION", "APPLIED", "BY", "DIGEST", "REASON"}}
	for _, raw := range all {
		var v api.PlanVersionRef
		if err := json.Unmarshal(raw, &v); err != nil {
			return fmt.Errorf("cannot read a plan version in the control plane's response: %w", err)
		}
		rows = append(rows, []string{strconv.Itoa(v.Version), words.Until(v.AppliedAt, c.Now()), c.Person(v.AppliedBy), c.Cut(v.Digest, 13), c.Cut(v.Reason, 60)})
	}
	term.Table(c.Stdout, rows)
	return nil
}

// fetchPlanVersions returns all versions as the control plane has sent them, for -o json.
func fetchPlanVersions(ctx context.Context, cl *term.Client) ([]jsontext.Value, error) {
	all := []jsontext.Value{}
	before := ""
	for {
		var page struct {
			Versions []jsontext.Value `json:"versions"`
			Next     int              `json:"next"`
		}
		request := ops.Call(ops.ListPlanVersions).With("limit", "200").With("before", before)
		if err := request.Message.Do(ctx, &cl.Client, &page); err != nil {
			return nil, err
		}
		all = append(all, page.Versions...)
		if page.Next == 0 {
			return all, nil
		}
		before = strconv.Itoa(page.Next)
	}
}

func (c *command) planSchemaCmd() *cobra.Command {
	return &cobra.Command{
		Use: "schema", Short: "Print the JSON Schema for plan files", Args: cobra.NoArgs,
		Example: "  andon plan schema > plan/" + plan.SchemaFile,
		Long:    "Print the JSON Schema that gives your editor completion and validation for plan files. Editors with\nthe YAML language server use the schema if a file starts with this line:\n\n  # yaml-language-server: $schema=" + plan.SchemaFile,
		RunE: func(*cobra.Command, []string) error {
			_, err := c.Stdout.Write(plan.Schema())
			return err
		},
	}
}
