package restrict

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// adviceOptions are the flags of andon peers apply.
type adviceOptions struct {
	reason string
	scope  ScopeFlags
	shadow bool
	glass  bool
	wait   string
}

// ApplyAdviceCmd returns the command that makes a correction from a peer's advice.
func ApplyAdviceCmd(t *term.Command) *cobra.Command {
	c := &command{t}
	var o adviceOptions
	cmd := &cobra.Command{
		Use: "apply ID [SCOPE…] --reason TEXT", Short: "Apply the correction that a peer advises", Args: cobra.MinimumNArgs(1),
		Long:    "Apply the correction that a peer's warning advises, to the models or callers that you name, such as\norg=acme. The result is an ordinary correction under your approval rules. To decline the advice,\nclose the bundle's case.",
		Example: `  andon peers apply x-1 sim-large --shadow --reason "trying the advice of acme"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.applyAdvice(cmd.Context(), args[0], args[1:], &o)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.scope.reach.Models, "model", nil, "match these models")
	f.BoolVar(&o.scope.reach.All, "all", false, "match every request")
	f.BoolVar(&o.shadow, "shadow", false, "only count what the correction would do")
	term.AddReason(cmd, &o.reason)
	term.AddBreakGlass(cmd, &o.glass)
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) applyAdvice(ctx context.Context, bundle string, scopeArgs []string, o *adviceOptions) error {
	for _, arg := range scopeArgs {
		isCondition, err := term.Pair(arg, &o.scope.reach)
		if err != nil {
			return err
		}
		if !isCondition {
			o.scope.reach.Models = append(o.scope.reach.Models, words.SplitList(arg)...)
		}
	}
	scope, _, err := o.scope.Scopes()
	if err != nil {
		return err
	}
	if err := c.Need(&o.reason, "--reason", "why you are applying the advice"); err != nil {
		return err
	}
	body := api.PeerApplication{Scope: scope, Reason: o.reason}
	if o.shadow {
		body.Mode = correction.Shadow
	}
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	request := ops.Send(ops.ApplyPeerBundle, body, bundle).WithFlag("break_glass", o.glass).WithHeader(apiclient.Once(rand.Text()))
	sent := time.Now()
	v, err := term.Do(ctx, cl, request)
	if err != nil {
		return err
	}
	return c.settleApplied(ctx, cl, &v, sent, limit, term.Outcome{
		Result: describeApplied(&v, false),
		What:   v.Title(),
		Undo:   term.TextOf(words.Lift.On(v.ID)),
		Warn:   v.Warnings,
		Named:  v.Named,
	})
}
