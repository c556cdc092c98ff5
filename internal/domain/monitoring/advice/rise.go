package advice

import (
	"cmp"
	"slices"

	"andon/internal/lib/words"
)

// Rise is a rise of a mark for one API key, with its cause as far as that is known.
type Rise struct {
	Mark, Model, Org, Key string
	Rates                 string // a clause
	IsShared              bool   // It justifies an action for every organization.

	Change      string
	CanRollBack bool
	IsUndone    bool
	IsOwnChange bool // Only this key has made it.

	GoodVersion, Deployment string // what is clearly better at the same time
	GoodRate                string
	Fallback                string

	Correction              string
	HasEnded                bool
	HasHelped, HasNotHelped bool
}

// rank is lower for the rises that need an operator more.
func (r *Rise) rank() int {
	switch {
	case r.HasEnded && r.HasHelped, r.IsUndone: // If it returns, that is another rise.
		return 5
	case r.HasEnded:
		return 0
	case r.HasHelped:
		return 4
	case r.HasNotHelped:
		return 1
	case r.Correction != "":
		return 3
	case r.Change != "", r.GoodVersion != "", r.Deployment != "":
		return 0
	}
	return 2
}

// ChooseForRises returns the next step of a case. One organization's responses justify an action only for that
// organization, so that no customer can choose what the others get.
func ChooseForRises(caseID string, rises []Rise) words.Step {
	r := slices.MinFunc(rises, func(a, b Rise) int { return cmp.Compare(a.rank(), b.rank()) })
	agrees := func(other Rise) bool {
		return other.Model == r.Model && other.Change == r.Change && (other.IsShared || other.Org != r.Org)
	}
	org, only := r.Org, " for "+r.Org+", the only organization whose responses show this so far"
	if r.IsOwnChange || slices.ContainsFunc(rises, agrees) {
		org, only = "", ""
	}
	list := words.ListRequests.New().Flag("model", r.Model).OptionalFlag("key", r.Key).Flag("mark", r.Mark)
	remedy := func(says string, action *words.Action) words.Step {
		return words.Step{Says: says + only, Action: action.OptionalFlag("org", org).Flag("reason", r.Rates)}
	}
	closing := words.CloseCase.On(caseID).Operand("result", "true_positive")
	switch {
	case r.IsUndone:
		return words.Step{Says: "the change has been undone, so close the case if nothing is left to do", Action: closing}
	case r.HasEnded && r.HasHelped:
		return words.Step{Says: "correction " + r.Correction + " has ended, so check that the responses stay good", Action: list}
	case r.HasHelped:
		return words.Step{Says: "correction " + r.Correction + " has helped, so keep it until the cause is fixed, and close the case", Action: closing}
	case r.HasNotHelped:
		return words.Step{Says: "correction " + r.Correction + " has not helped, so look for another cause in the requests", Action: list}
	case r.Correction != "" && !r.HasEnded:
		return words.Step{Says: "look again later, because it is too early to tell whether " + r.Correction + " has helped", Action: words.ShowCase.On(caseID)}
	case r.Change != "" && r.CanRollBack:
		return remedy(r.Rates+" after "+r.Change+", so roll it back", words.Rollback.On(r.Change))
	case r.Change != "":
		return words.Step{Says: "see who got the change, and undo it in your application unless the rise is intended", Action: words.ShowChange.On(r.Change)}
	case r.GoodVersion != "":
		says := r.Rates + ", but version " + r.GoodVersion + " has " + r.GoodRate + ", so pin the model to it"
		return remedy(says, words.Pin.New().Operand("model", r.Model).Operand("version", r.GoodVersion))
	case r.Deployment != "":
		says := r.Rates + " at " + r.Model + ", but its deployment " + r.Deployment + " has " + r.GoodRate + ", so fail over to that"
		return remedy(says, words.Failover.New().Operand("model", r.Model).Flag("to", r.Deployment))
	}
	says := "Andon has found no cause, so look at the requests"
	if r.Fallback != "" {
		preview := words.Failover.New().Operand("model", r.Model).OptionalFlag("org", org).Switch("preview")
		says = "Andon has found no cause. To preview a failover to " + r.Fallback + ", run " + preview.Command() + ". Otherwise, look at the requests"
	}
	return words.Step{Says: says, Action: list}
}
