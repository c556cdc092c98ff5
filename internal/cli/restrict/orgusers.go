package restrict

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/commandline"
	"andon/internal/lib/words"
)

var orgUsersExample = words.Block.New().UsersByOrg(map[string][]string{"acme": {"u-1"}, "globex": {"u-2"}})

// takeFirstOrg turns the first value of --org-users into arguments, unless the command names users in another way.
func takeFirstOrg(cmd *cobra.Command, o *options, args []string) ([]string, error) {
	namesUsers := cmd.Flags().Changed("user") || slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "user=") })
	if len(o.orgUsers) == 0 || namesUsers {
		return args, nil
	}
	first, err := commandline.ReplaceCallers(correction.Scope{}, o.orgUsers[0])
	if err != nil {
		return nil, term.Usagef(orgUsersExample, "The value of --org-users is invalid: %v.", err)
	}
	if cmd.Flags().Changed("org") || slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "org=") }) {
		return nil, term.Usagef(orgUsersExample, "The command names an organization without users. Give its users with --org-users too.")
	}
	o.orgUsers = o.orgUsers[1:]
	return append(slices.Clip(args), words.Condition("org", first.Orgs...), words.Condition("user", first.Users...)), nil
}

// runForEachOrg previews or applies a block, and then the same block for each value of --org-users. One that fails
// does not keep the others from being applied.
func (c *command) runForEachOrg(cmd *cobra.Command, v *verb, o *options, first *term.Draft) error {
	if len(first.Scope.Users) == 0 || len(first.Scope.Orgs) == 0 {
		return term.Usagef(orgUsersExample, "The flag --org-users adds to a block of one organization's users. Name that organization and its users too.")
	}
	drafts := []*term.Draft{first}
	for _, orgUsers := range o.orgUsers {
		next := *first
		var err error
		next.Scope, err = commandline.ReplaceCallers(first.Scope, orgUsers)
		if err != nil {
			return term.Usagef(orgUsersExample, "The value of --org-users is invalid: %v.", err)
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
