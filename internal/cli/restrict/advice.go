package restrict

import (
	"crypto/rand"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/correction"
	"andon/internal/cli/term"
)

// ApplyAdviceCmd returns the command that makes a correction from a peer's advice.
func ApplyAdviceCmd(t *term.Command) *cobra.Command {
	c := &command{t}
	var in api.PeerApplication
	var scope ScopeFlags
	var shadow, glass bool
	var wait string
	cmd := &cobra.Command{
		Use: "apply ID [SCOPE…] --reason TEXT", Short: "Apply the correction that a peer advises", Args: cobra.MinimumNArgs(1),
		Long:    "The scope is your own: name models, or conditions such as org=acme. The result is an ordinary\ncorrection under your approval rules. To decline the advice, close the bundle's case.",
		Example: `  andon peers apply x-1 sim-large --shadow --reason "trying the advice of acme"`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			for _, arg := range args[1:] {
				if isCondition, err := term.Pair(arg, &scope.reach); err != nil {
					return err
				} else if !isCondition {
					scope.reach.Models = append(scope.reach.Models, term.SplitList(arg)...)
				}
			}
			if in.Scope, _, err = scope.Scopes(); err != nil {
				return err
			}
			if err := c.Need(&in.Reason, "--reason", "why you are applying the advice"); err != nil {
				return err
			}
			if shadow {
				in.Mode = correction.Shadow
			}
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			var v api.Correction
			sent, path := time.Now(), "/peers/bundles/"+url.PathEscape(args[0])+"/apply"+term.BreakGlassQuery(glass)
			if err := cl.Do(cmd.Context(), http.MethodPost, path, apiclient.Once(rand.Text()), in, &v); err != nil {
				return err
			}
			return c.settleApplied(cmd.Context(), cl, &v, sent, limit,
				term.Outcome{Result: describeApplied(&v, false), What: v.Title(), Undo: term.Unconverted("andon lift " + v.ID), Warn: v.Warnings, Named: v.Named})
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&scope.reach.Models, "model", nil, "match these models")
	f.BoolVar(&scope.reach.All, "all", false, "match every request")
	f.BoolVar(&shadow, "shadow", false, "only count what the correction would do")
	term.AddReason(cmd, &in.Reason)
	term.AddBreakGlass(cmd, &glass)
	term.AddWait(cmd, &wait)
	return cmd
}
