package restrict

import (
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) shareCmd() *cobra.Command {
	var o changeOptions
	cmd := &cobra.Command{
		Use: "share ID SHARE", Short: "Change the percentage of callers that a correction affects",
		Long: `Roll a correction out to more or fewer of the callers in its scope. SHARE is a fraction above 0 and
up to 1, or a percentage such as 60%.

Andon samples callers by user, or else by API key, organization or IP address. A larger share always
includes the callers of a smaller one. An increase applies immediately, and a decrease needs the
same approvals as a lift.`,
		Example: `  andon corrections share c-12 0.6 --reason "no complaints so far"`,
		Args:    term.Exactly(2),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.setShare(cmd, args[0], args[1], &o) },
	}
	term.AddReason(cmd, &o.reason)
	term.AddBreakGlass(cmd, &o.glass)
	o.evidence.Add(cmd)
	addPreview(cmd, &o.preview)
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) setShare(cmd *cobra.Command, id, text string, o *changeOptions) error {
	share, err := term.ReadShare("", text)
	if err != nil {
		return explainInvalidShare(id, text)
	}
	if o.preview {
		return c.previewChange(cmd, []string{id}, api.ChangeAsk{Do: "share", Share: share}, o.glass)
	}
	request := ops.Send(ops.ShareCorrection, api.NewShare{Share: share, Reason: o.reason}, id)
	return c.changeOne(cmd.Context(), term.ShareCorrection, id, request, o)
}

func explainInvalidShare(id, text string) error {
	if _, err := term.ReadShare("", id); err == nil {
		return term.Usagef(term.ShareCorrection.On(text, id), "Put the correction ID before the share of callers.")
	}
	hint := term.Textf("Use a value such as 0.6 or 60%%. To end %s for all callers, run: %s", id, words.Lift.On(id))
	return term.Usagef(hint, "%q is not a valid share of callers (%s).", text, term.ShareBounds)
}
