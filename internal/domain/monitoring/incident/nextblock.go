package incident

import "andon/internal/lib/words"

// BlockUsers returns the step that previews a block of an incident's users. The block names them, so a restoration can
// return them a few at a time.
func BlockUsers(in *Incident, callers Subject) NextStep {
	block := words.Block.New().Condition("user", callers.Users...).Conditions("org", callers.Orgs...)
	block = in.addAsCause(block).Switch("preview")
	if in.Kind == Exercise {
		block = block.Switch("shadow")
	}
	says := "block the " + words.Plural(int64(len(callers.Users)), "user") + " behind this incident"
	return newStep("correction.create", says, block)
}
