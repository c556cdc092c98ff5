// Package advice chooses the correction to recommend for a case or an incident, by what each candidate would have done
// to recorded requests.
//
// Guarantees:
//   - Only suspects are restricted. Whoever got a wrong or failed response is a victim.
//   - A candidate that stops none of the remaining requests is never recommended.
//   - A candidate that affects 1% or more of everybody else's requests, that refuses most requests, or that could not be
//     counted is recommended only as a preview.
package advice

import (
	"slices"

	"andon/internal/lib/words"
)

// MaxNamedCallers is the most users or API keys that a suggested command names. More of them need a list.
const MaxNamedCallers = 20

// minTraffic is the fewest requests of which more than half can be called most of the traffic.
const minTraffic = 20

// Candidate is a correction that could contain a subject.
type Candidate struct {
	Says   string
	Action *words.Action // without the incident and the reason
	Counts *words.Counts // nil: it was not counted

	StopsRemaining bool   // It stops a request that the active corrections let through.
	Bystanders     string // whom it can hit besides, such as "other users of API key k-1"
	IsBroad        bool   // It can refuse most of the traffic.
	NeedsPreview   bool
}

// isNarrow reports whether the candidate spares nearly everybody else.
func (c *Candidate) isNarrow() bool {
	return c.Counts == nil || c.Counts.OthersAffected == 0 || 100*c.Counts.OthersAffected < c.Counts.Others
}

func (c *Candidate) refusesMostRequests() bool {
	if c.Counts == nil || !c.IsBroad {
		return false
	}
	all := c.Counts.Matching + c.Counts.Others
	return all >= minTraffic && 2*(c.Counts.MatchingStopped+c.Counts.OthersAffected) > all
}

// Choose returns the candidate to recommend, or nil. The candidates go from narrow to wide. If whyUncounted is not
// empty, it says why their counts are incomplete.
func Choose(candidates []Candidate, whyUncounted string) *Candidate {
	useful := slices.DeleteFunc(slices.Clone(candidates), func(c Candidate) bool { return !c.StopsRemaining })
	if len(useful) == 0 {
		return nil
	}
	chosen := &useful[0]
	narrow := slices.IndexFunc(useful, func(c Candidate) bool { return c.isNarrow() })
	switch {
	case chosen.Action.Is(words.RotateKey): // It has no counts and no preview.
	case whyUncounted != "":
		chosen.Counts = nil
		chosen.NeedsPreview = true
		chosen.Says += ". Andon could not count the effect, because " + whyUncounted
	case narrow < 0:
		chosen.NeedsPreview = true
		chosen.Says += ". Nothing narrower works, but this would also refuse " + chosen.Bystanders
	default:
		chosen = &useful[narrow]
		chosen.NeedsPreview = chosen.NeedsPreview || chosen.refusesMostRequests()
	}
	return chosen
}

// Step returns the candidate as the next step of an incident, or of a case if incidentID is empty.
func (c *Candidate) Step(incidentID, reason string) words.Step {
	if c.Action.Is(words.RotateKey) {
		return words.Step{Says: c.Says, Action: c.Action.Flag("reason", reason)}
	}
	action := c.Action.OptionalFlag("incident", incidentID)
	if !action.Has("reason") && !action.Is(words.Rollback) {
		action = action.Flag("reason", reason)
	}
	if c.NeedsPreview {
		action = action.Switch("preview")
	}
	action.Counts = c.Counts
	return words.Step{Says: c.Says, Action: action}
}

// FindPermission returns the name of the permission that the candidate's action needs.
func (c *Candidate) FindPermission() string {
	if c.Action.Is(words.RotateKey) {
		return "key.create"
	}
	return "correction.create"
}

// Advice is what the recorded requests say about the containment of a case or an incident.
type Advice struct {
	Next     *Candidate // nil: no further correction is known to help
	Unlinked []string   // the active corrections that restrict its requests, but belong to no incident

	IsUncontained bool // The active corrections let some of its requests through.
	IsUrgent      bool // Its prompt or a stopped model is being served, so Next comes first in every status.
	IsPending     bool // The senders of its prompt are still being counted.

	// Reported has the requests of victims that share no change. Nothing is known to help them.
	Reported []string
	// Wordings is the number of a campaign's prompts.
	Wordings int

	// UnusablePrompt says why its prompt is no subject, as a clause. Only a search can then find the senders.
	UnusablePrompt string
}
