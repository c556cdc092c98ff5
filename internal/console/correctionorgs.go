package console

import (
	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/commandline"
)

// orgUsersField has the users of the further organizations of a recommended block, as the flag --org-users does.
const orgUsersField = "org_users"

// listFurtherBlocks returns the corrections that the form applies after its own.
func (f *correctionForm) listFurtherBlocks(first api.NewCorrection) (further []api.NewCorrection) {
	if first.Kind != correction.Access || first.Params.Mode != "block" {
		return nil
	}
	for _, orgUsers := range f.Values[orgUsersField] {
		next := first
		var err error
		next.Scope, err = commandline.ReplaceCallers(first.Scope, orgUsers)
		if err != nil {
			f.reject("user", sentence(err.Error()))
			continue
		}
		further = append(further, next)
	}
	return further
}
