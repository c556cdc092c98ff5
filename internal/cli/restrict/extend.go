package restrict

import (
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// extendOptions are the flags of andon corrections extend.
type extendOptions struct {
	changeOptions
	duration string
	remindIn string
}

func (c *command) extendCmd() *cobra.Command {
	var o extendOptions
	cmd := &cobra.Command{
		Use: "extend ID --for 2h", Short: "Postpone the expiry or the reminder of a correction",
		Long: `Keep a correction active for longer, or postpone the reminder that asks whether it is still needed.
Both durations count from now. You cannot move the expiry earlier; lift the correction instead.`,
		Example: `  andon corrections extend c-12 --for 4h --reason "still under investigation"
  andon corrections extend c-13 --remind-in 7d --reason "the provider's fix comes next week"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.extend(cmd, args, &o) },
	}
	cmd.Flags().StringVar(&o.duration, "for", "", "time from now until the correction expires, such as 4h")
	cmd.Flags().StringVar(&o.remindIn, "remind-in", "", "time from now until Andon asks whether the correction is still needed, such as 7d, or never")
	term.AddReason(cmd, &o.reason)
	addPreview(cmd, &o.preview)
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) extend(cmd *cobra.Command, args []string, o *extendOptions) error {
	if len(args) != 1 {
		return explainExtendArguments(cmd, args, o)
	}
	if o.duration == "" && o.remindIn == "" {
		return term.Usagef("--for 2h", "Use --for to say how much longer the correction lasts, or --remind-in to postpone only its reminder.")
	}
	body := api.Extend{Reason: o.reason}
	var err error
	if o.duration != "" {
		body.For, err = term.Lasting("--for", o.duration)
		if err != nil {
			return err
		}
	}
	body.NoReminder = o.remindIn == noReminder
	if o.remindIn != "" && !body.NoReminder {
		body.ReviewIn, err = term.Lasting("--remind-in", o.remindIn)
		if err != nil {
			return err
		}
	}
	if !o.preview {
		return c.changeOne(cmd.Context(), words.Extend, args[0], ops.Send(ops.ExtendCorrection, body, args[0]), &o.changeOptions)
	}
	if body.NoReminder && body.For == 0 {
		return term.Usagef("", "--remind-in never changes nothing for callers, so it has no preview. Leave out --preview.")
	}
	ask := api.ChangeAsk{Do: "extend", For: body.For}
	if body.ReviewIn > 0 { // A preview changes nothing, so this machine's clock will do.
		ask.ReviewBy = c.Now().Add(time.Duration(body.ReviewIn))
	}
	return c.previewChange(cmd, args, ask, false)
}

// explainExtendArguments returns the error for a wrong number of arguments, of which one may be meant for --for.
func explainExtendArguments(cmd *cobra.Command, args []string, o *extendOptions) error {
	if len(args) == 2 && o.duration == "" {
		for i, arg := range args {
			if _, err := term.Lasting("--for", arg); err == nil {
				return term.Usagef(words.Extend.On(args[1-i], "--for", arg), "Specify one correction ID, and give the duration with --for.")
			}
		}
	}
	return term.Misusef(cmd, "Specify the ID of exactly one correction to extend.")
}

// noReminder is the value of --remind-in that makes a correction standing policy.
const noReminder = "never"
