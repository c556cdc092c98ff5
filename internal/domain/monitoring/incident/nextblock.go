package incident

import "andon/internal/lib/words"

// BlockUsers returns the step that previews a block of an incident's users. The block names them, so a restoration can
// return them a few at a time.
func BlockUsers(in *Incident, callers Subject) NextStep {
	args := with([]string{words.Condition("user", callers.Users...)}, "org", callers.Orgs)
	args = append(args, "--incident", in.ID, "--reason", in.suggestedReason(), "--preview")
	if in.Kind == Exercise {
		args = append(args, "--shadow")
	}
	says := "block the " + words.Plural(int64(len(callers.Users)), "user") + " behind this incident"
	return newStep("correction.create", says, words.Block.With(args...))
}
