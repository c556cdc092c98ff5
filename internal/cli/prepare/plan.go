package prepare

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/plan"
)

func (c *command) planCmd() *cobra.Command {
	cmd := term.Group("plan", "Write, check and apply your incident response plan", c.planInitCmd(), c.planDiffCmd(), c.planApplyCmd(),
		c.planShowCmd(), c.planVersionsCmd(), c.planSchemaCmd(), c.planCheckCmd(), c.planReportCmd(), c.planWaiveCmd(), c.planUnwaiveCmd(), c.planWaiversCmd())
	cmd.Long = `The plan records what you decide before an incident: your models, threats, triggers, playbooks,
approval rules, on-call rosters and contacts. It is a folder of YAML files that you review like code.

Andon reads every .yaml and .yml file in the folder, up to 8 levels deep. It skips names that start
with a dot and refuses symbolic links. A plan can have up to 200 files of 256 KiB each, and 4 MiB in
total. Every field is described in docs/reference/plan.md.`
	cmd.Example = "  andon plan init plan\n  andon plan check plan\n  andon plan apply plan --reason \"first plan\""
	return cmd
}

func (c *command) planInitCmd() *cobra.Command {
	var example string
	cmd := &cobra.Command{
		Use: "init DIR", Short: "Create an example plan that you can adapt", Args: term.Exactly(1),
		Long: `Write a complete example plan to a folder, along with a JSON Schema for your editor. The example
"company" is for a small company that buys access to models, and "frontier" is for a developer of
frontier models. Existing files are never overwritten.`,
		Example: "  andon plan init plan\n  andon plan init --example frontier plan",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(plan.Examples, example) {
				return term.Usagef("Use --example company or --example frontier.", "There is no example plan named %q.", example)
			}
			files, err := plan.Example(example, c.Now())
			if err != nil {
				return err
			}
			dir := args[0]
			names := slices.Sorted(maps.Keys(files))
			if err := vacant(dir); err != nil {
				return err
			}
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return fmt.Errorf("cannot create the folder %s: %w", dir, err)
			}
			for _, name := range names {
				if err := term.WriteNew(filepath.Join(dir, name), files[name]); err != nil {
					return fmt.Errorf("cannot write the example plan: %w", err)
				}
			}
			if c.Output == "json" {
				return c.JSON(map[string]any{"dir": dir, "example": example, "files": names})
			}
			c.Printf("Created an example plan in %s.\n", dir)
			for _, name := range names {
				c.Printf("  %s\n", filepath.Join(dir, name))
			}
			c.Printf("The plan is not ready until you adapt it and test its contacts and fallbacks.\nnext: andon plan diff %s\n", words.Quote(dir))
			return nil
		},
	}
	cmd.Flags().StringVar(&example, "example", "company", "example plan to write: company or frontier")
	return cmd
}

// vacant returns an error if a folder already has a plan: two plans in one folder would be
// read as one.
func vacant(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read the folder %s: %w", dir, err)
	}
	for _, e := range entries {
		if ext := strings.ToLower(filepath.Ext(e.Name())); ext == ".yaml" || ext == ".yml" || e.Name() == plan.SchemaFile {
			return term.WithHint(fmt.Errorf("cannot write the example plan, because %s already exists", filepath.Join(dir, e.Name())), "Choose a folder that has no YAML files.")
		}
	}
	return nil
}

// loadPlan reads the plan in a folder. It prints the faults of the plan with their positions;
// the error then only sets the exit code.
func (c *command) loadPlan(dir string) (*plan.Plan, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, term.Usagef("To create an example plan, run: andon plan init "+words.Quote(dir), "Cannot open the plan's folder: %v.", err)
	}
	defer root.Close()
	p, err := plan.Load(root.FS())
	if err == nil {
		err = p.ValidateNew()
	}
	// With JSON output, standard error has only the error object.
	if unread := plan.UnreadFiles(root.FS()); len(unread) > 0 && (err == nil || c.Output != "json") {
		c.Warnf("warning: Only files that end in .yaml or .yml are part of the plan, so these files in %s were not read: %s.\n",
			dir, words.Few(unread, 10))
	}
	var faults plan.Faults
	switch {
	case err == nil:
		return p, nil
	case !errors.As(err, &faults):
		return nil, term.Usagef("To create an example plan, run: andon plan init "+words.Quote(dir), "The folder %s has no usable plan: %v.", dir, err)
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
	w := term.Clean(c.Stderr)
	for i := range faults {
		fmt.Fprintf(w, "%s\n", faults[i].Error())
	}
	fmt.Fprintf(w, "error: %s\n", summary)
	return nil, term.Exits(term.ExitUsage, n)
}

// planInForce returns the plan version in force; nil if there is none.
func (c *command) planInForce(cmd *cobra.Command, cl *term.Client) (*api.PlanVersion, error) {
	var v api.PlanVersion
	err := cl.Do(cmd.Context(), http.MethodGet, "/plan", nil, nil, &v)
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
		RunE: func(cmd *cobra.Command, args []string) error {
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
				c.Printf("\nnext: andon plan apply %s --replaces %d --reason TEXT\n", words.Quote(dir), replaces)
			}
			return nil
		},
	}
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

func (c *command) planApplyCmd() *cobra.Command {
	var reason string
	var replaces, version int
	var yes, glass bool
	cmd := &cobra.Command{
		Use: "apply DIR --reason TEXT", Short: "Make a plan the active plan",
		Long: `Activate the plan in a folder. Andon stores it in the audit log as a new signed version, with your
name and reason. If the active plan's rules require approval, the new plan waits for it. Active
corrections do not change. If the plan is not ready, Andon warns you but still applies it.

Create the operators that the plan lists first. Andon refuses a plan under which nobody could assign
roles.

Use --replaces to apply the plan only if the version that you compared it with is still active. Use
--version to return to an earlier version.`,
		Example: "  andon plan apply plan --reason \"quarterly review\"\n  andon plan apply --version 3 --reason \"version 4 left out the night roster\"",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			again := cmd.Flags().Changed("version")
			if again == (len(args) == 1) {
				return term.Misusef(cmd, "Specify either a plan folder or an earlier version, such as --version 3.")
			}
			if err := c.Need(&reason, "--reason", "quarterly review"); err != nil {
				return err
			}
			var p *plan.Plan
			var err error
			if !again {
				if p, err = c.loadPlan(args[0]); err != nil {
					return err
				}
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			if again {
				var v api.PlanVersion
				if err := cl.Do(cmd.Context(), http.MethodGet, "/plan/versions/"+strconv.Itoa(version), nil, nil, &v); err != nil {
					return err
				}
				if p = v.Plan; v.Addresses != "shown" && v.Addresses != "none" {
					return fmt.Errorf("cannot reapply version %d of the plan, because its contact addresses are %s; apply it from its files instead", version, v.Addresses)
				}
			}
			old, err := c.planInForce(cmd, cl)
			if err != nil {
				return err
			}
			changes, seen := compared(old, p)
			if !cmd.Flags().Changed("replaces") {
				replaces = seen
			}
			if c.Output != "json" {
				c.printChanges(changes, seen, old != nil && old.ProposesOnly)
				differs := c.printAutomatic(old, p) || len(changes) > 0
				if old != nil && len(old.ReviewDue) > 0 {
					c.Printf("Applying the plan completes the review that is due because %s.\n", old.ReviewDue[0].Text)
					differs = true
				}
				c.warnIfNotReady(cmd.Context(), cl, p, args)
				if c.Interactive && !yes && differs && !c.Confirm("Apply this plan?") {
					c.Printf("Canceled. The plan was not applied.\n")
					return term.Exits(term.ExitFailed, "not confirmed")
				}
			}
			return c.sendPlan(cmd, cl, p, replaces, reason, glass)
		},
	}
	f := cmd.Flags()
	term.RequireReason(f, &reason, "reason for applying the plan, recorded in the audit log")
	f.IntVar(&replaces, "replaces", 0, "apply the plan only if this version is still active (default: the active version)")
	f.IntVar(&version, "version", 0, "number of an earlier plan version to apply again")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	term.AddBreakGlass(cmd, &glass)
	return cmd
}

func (c *command) sendPlan(cmd *cobra.Command, cl *term.Client, p *plan.Plan, replaces int, reason string, glass bool) error {
	canonical, err := p.Canonical()
	if err != nil {
		return err
	}
	body := map[string]any{"plan": jsontext.Value(canonical), "replaces": replaces, "reason": reason, "files": p.FilesDigest()}
	var raw jsontext.Value
	if err := cl.Do(cmd.Context(), http.MethodPost, "/plan"+term.BreakGlassQuery(glass), nil, body, &raw); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(raw)
	}
	var v api.PlanVersion
	if err := json.Unmarshal(raw, &v); err != nil {
		return fmt.Errorf("cannot read the plan version in the control plane's response: %w", err)
	}
	if v.Unchanged {
		c.Printf("Nothing changed, because this plan is already active as version %d.\n", v.Version)
	} else {
		c.Printf("\nVersion %d of the plan is now active (digest %s).\n", v.Version, v.Digest)
	}
	for _, w := range v.Warnings {
		c.Printf("warning: %s\n", w.Detail)
	}
	if v.Version > 1 && !v.Unchanged {
		c.Printf("undo: andon plan apply --version %d\n", v.Version-1)
	}
	return nil
}

func (c *command) planVersionsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "versions", Aliases: []string{"list"}, Short: "List the versions of the plan, newest first", Args: cobra.NoArgs,
		Example: "  andon plan versions",
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			all := []jsontext.Value{}
			query := url.Values{"limit": {"200"}}
			for {
				var page struct {
					Versions []jsontext.Value `json:"versions"`
					Next     int              `json:"next"`
				}
				if err := cl.Do(cmd.Context(), http.MethodGet, "/plan/versions?"+query.Encode(), nil, nil, &page); err != nil {
					return err
				}
				all = append(all, page.Versions...)
				if page.Next == 0 {
					break
				}
				query.Set("before", strconv.Itoa(page.Next))
			}
			if c.Output == "json" {
				return c.JSON(all)
			}
			rows := [][]string{{"VERSION", "APPLIED", "BY", "DIGEST", "REASON"}}
			for _, raw := range all {
				var v api.PlanVersion
				if err := json.Unmarshal(raw, &v); err != nil {
					return fmt.Errorf("cannot read a plan version in the control plane's response: %w", err)
				}
				rows = append(rows, []string{strconv.Itoa(v.Version), words.Until(v.AppliedAt, c.Now()), c.Person(v.AppliedBy), c.Cut(v.Digest, 13), c.Cut(v.Reason, 60)})
			}
			term.Table(c.Stdout, rows)
			return nil
		},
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
