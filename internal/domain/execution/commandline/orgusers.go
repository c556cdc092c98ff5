package commandline

import (
	"fmt"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// ReplaceCallers returns a scope with the organization and the users of a value of --org-users instead of its own.
func ReplaceCallers(scope correction.Scope, orgUsers string) (correction.Scope, error) {
	org, list, _ := strings.Cut(orgUsers, "=")
	users, err := words.ReadList(list)
	if strings.TrimSpace(org) == "" || err != nil {
		return scope, fmt.Errorf("%s does not name an organization and its users, as globex=u-1,u-2 does", words.QuoteInput(orgUsers))
	}
	scope.Orgs = []string{strings.TrimSpace(org)}
	scope.Users = users
	return scope, nil
}

// ReadActions is ReadAction for an action that may be a block at several organizations, each of which gets a
// correction of its own.
func ReadActions(action *words.Action) (all []api.NewCorrection, ok bool) {
	first, ok := readAction(action)
	if !ok {
		return nil, false
	}
	all = append(all, first)
	for _, orgUsers := range action.List(words.OrgUsersFlag) {
		next := first
		var err error
		next.Scope, err = ReplaceCallers(first.Scope, orgUsers)
		if err != nil {
			return nil, false
		}
		all = append(all, next)
	}
	return all, true
}
