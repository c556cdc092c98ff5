package prepare

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// initOptions are the flags of andon plan init.
type initOptions struct {
	fromInstallation bool
	org              string
	example          string
}

func (c *command) planInitCmd() *cobra.Command {
	var o initOptions
	cmd := &cobra.Command{
		Use: "init [DIR]", Short: "Write a first plan for your installation, or an example", Args: cobra.MaximumNArgs(1),
		Long: `Write a new plan to a folder, along with a JSON Schema for your editor. Existing files are never
overwritten. With --from-installation or --example, the default folder is "plan".

With --from-installation, the plan has your real models, gateways and operators, an on-call roster and
approval rules. It requires approvals only if you have a second operator who can give them.

Without that flag, Andon writes a complete example with threats, triggers and playbooks. "company" is
for a small company that buys access to models, and "frontier" is for a developer of frontier models.`,
		Example: "  andon plan init --from-installation plan\n  andon plan init --example frontier example-plan",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return c.initPlan(cmd, args[0], o)
			}
			if !o.fromInstallation && !cmd.Flags().Changed("example") {
				return term.Usagef(words.FirstPlan(), "Name a folder, or choose a plan with --from-installation or --example.")
			}
			return c.initPlan(cmd, "plan", o)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.fromInstallation, "from-installation", false, "write a small plan for your real models, gateways and operators")
	f.StringVar(&o.org, "org", plan.PlaceholderOrg, "with --from-installation: your organization's `name`")
	f.StringVar(&o.example, "example", "company", "example plan to write: company or frontier")
	term.MustNotBeEmpty(cmd, "org")
	return cmd
}

func (c *command) initPlan(cmd *cobra.Command, dir string, o initOptions) error {
	switch {
	case o.fromInstallation && cmd.Flags().Changed("example"):
		return term.Usagef("Remove one of the two flags.", "You cannot use --from-installation and --example together.")
	case !o.fromInstallation && cmd.Flags().Changed("org"):
		return term.Usagef("Add --from-installation, or remove --org.", "The --org flag does not apply to an example plan.")
	case !slices.Contains(plan.Examples, o.example):
		return term.Usagef("Use --example company or --example frontier.", "There is no example plan named %q.", o.example)
	}
	if file := term.FindPlanFile(dir); file != "" { // Two plans in one folder would be read as one.
		return term.WithHint(fmt.Errorf("cannot write the plan, because %s already exists", file), "Edit the existing plan, or choose an empty folder.")
	}
	if o.fromInstallation {
		return c.writeInstallationPlan(cmd.Context(), dir, o.org)
	}
	return c.writeExamplePlan(dir, o.example)
}

func (c *command) writeInstallationPlan(ctx context.Context, dir, org string) error {
	seen, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetObserved))
	if err != nil {
		return err
	}
	files, err := plan.ForInstallation(seen, org, c.Now())
	if err != nil {
		return fmt.Errorf("cannot write a plan for this installation: %w", err)
	}
	names, err := writePlanFiles(dir, files)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"dir": dir, "from_installation": true, "files": names})
	}
	models := words.Plural(int64(len(seen.Models)), "model")
	gateways := words.Plural(int64(len(seen.Gateways)), "gateway")
	c.Printf("Created %s for your %s and %s.\n", filepath.Join(dir, "plan.yaml"), models, gateways)
	if len(seen.Models) == 0 || len(seen.Gateways) == 0 {
		c.PrintWarning("No gateway has reported its models yet, so the plan has placeholders. Replace them, or start a gateway and write the plan again.")
	}
	if org == plan.PlaceholderOrg {
		c.Printf("Set org to your organization's name, and review the on-call roster and the approval rules.\n")
	} else {
		c.Printf("Review the on-call roster and the approval rules.\n")
	}
	c.PrintNext(words.CheckPlan.With(dir))
	return nil
}

func (c *command) writeExamplePlan(dir, example string) error {
	files, err := plan.Example(example, c.Now())
	if err != nil {
		return err
	}
	names, err := writePlanFiles(dir, files)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"dir": dir, "example": example, "files": names})
	}
	c.Printf("Created an example plan in %s.\n", dir)
	for _, name := range names {
		c.Printf("  %s\n", filepath.Join(dir, name))
	}
	c.Printf("The plan is not ready until you adapt it and test its contacts and fallbacks.\n")
	c.PrintHint("For a small plan with your real models and operators, use --from-installation.")
	c.PrintNext(term.DiffPlan.With(dir))
	return nil
}

// writePlanFiles writes new files to a folder, and returns their sorted names.
func writePlanFiles(dir string, files map[string][]byte) ([]string, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("cannot create the folder %s: %w", dir, err)
	}
	names := slices.Sorted(maps.Keys(files))
	for _, name := range names {
		if err := term.WriteNew(filepath.Join(dir, name), files[name]); err != nil {
			return nil, fmt.Errorf("cannot write the plan: %w", err)
		}
	}
	return names, nil
}
