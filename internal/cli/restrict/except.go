package restrict

import (
	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) exceptCmd() *cobra.Command {
	var o changeOptions
	var body api.NewExcept
	cmd := &cobra.Command{
		Use: "except ID org=NAME…", Short: "Exempt callers from an active correction",
		Long: `Exempt callers from a correction, which stays active for everyone else. A caller must match all the
conditions that you give. An exception needs the same approvals as a lift. With model=NAME, it leaves
out one of the entries that the correction covers.

An exception applies only to users whom an API key, a token or a proxy verifies. If the correction
names several users, use --from-scope to remove a user from its scope instead. That also works for
users who are named only in the request body.`,
		Example: `  andon corrections except c-12 org=acme --reason "their key was replaced"
  andon corrections except c-13 user=u-17 --from-scope --reason "appeal accepted"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.except(cmd, args, body, &o) },
	}
	cmd.Flags().BoolVar(&body.FromScope, "from-scope", false, "remove the users from a scope that names several users, instead of adding an exception")
	cmd.Flags().BoolVar(&body.OverrideCriteria, "override-criteria", false, "exempt the callers even if binding restoration criteria are not met")
	term.AddReason(cmd, &o.reason)
	term.AddBreakGlass(cmd, &o.glass)
	o.evidence.Add(cmd)
	addPreview(cmd, &o.preview)
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) except(cmd *cobra.Command, args []string, body api.NewExcept, o *changeOptions) error {
	if len(args) < 2 {
		return term.Misusef(cmd, "Specify a correction ID and the callers to exempt from it.")
	}
	var exempt correction.Scope
	conditions := args[1:]
	for i, condition := range conditions {
		ok, err := term.Pair(condition, &exempt)
		if err != nil {
			return err
		}
		if !ok {
			return term.Unnamed(conditions, i, "org", "user", "key")
		}
	}
	if o.preview {
		ask := api.ChangeAsk{Do: "except", Except: &exempt, FromScope: body.FromScope, OverrideCriteria: body.OverrideCriteria}
		return c.previewChange(cmd, args[:1], ask, o.glass)
	}
	body.Except = exempt
	body.Reason = o.reason
	return c.changeOne(cmd.Context(), words.Except, args[0], ops.Send(ops.ExceptFromCorrection, body, args[0]), o)
}
