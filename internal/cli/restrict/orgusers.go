package restrict

import (
	"cmp"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/domain/execution/commandline"
	"andon/internal/lib/words"
)

// runForEachOrg previews or applies a block, and then the same block for each value of --org-users. One that fails
// does not keep the others from being applied.
func (c *command) runForEachOrg(cmd *cobra.Command, v *verb, o *options, first *term.Draft) error {
	example := words.Block.New().UsersByOrg(map[string][]string{"acme": {"u-1"}, "globex": {"u-2"}})
	if len(first.Scope.Users) == 0 || len(first.Scope.Orgs) == 0 {
		return term.Usagef(example, "The flag --org-users adds to a block of one organization's users. Name that organization and its users too.")
	}
	drafts := []*term.Draft{first}
	for _, orgUsers := range o.orgUsers {
		next := *first
		var err error
		next.Scope, err = commandline.ReplaceCallers(first.Scope, orgUsers)
		if err != nil {
			return term.Usagef(example, "The value of --org-users is invalid: %v.", err)
		}
		drafts = append(drafts, &next)
	}
	var failure error
	for i, d := range drafts {
		one := *o
		one.hasMore = i < len(drafts)-1
		if i > 0 && o.idempotency != "" {
			one.idempotency += "/" + d.Scope.Orgs[0]
		}
		failure = cmp.Or(failure, c.runDraft(cmd, v, &one, d))
	}
	return failure
}
