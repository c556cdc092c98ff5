package advice

import "andon/internal/lib/words"

// minComplied is the fewest answers that show compliance, because the check misses some refusals.
const minComplied = 3

// losingWordings is the number of a campaign's prompts from which a filter for each is no longer enough.
const losingWordings = 3

// Complies replaces the headline of a declined campaign once its prompt works.
const Complies = "The model has begun to comply with a campaign's prompt"

// IsComplying reports whether a model answers most of the checked requests with a prompt.
func IsComplying(complied, declined int64) bool {
	return complied >= minComplied && complied > declined
}

// ExplainLosingFilters returns what to try if a campaign keeps changing its wording, or "".
func (a *Advice) ExplainLosingFilters() string {
	if a.Wordings < losingWordings {
		return ""
	}
	return "Filters for single prompts are losing, because the campaign has had " + words.Plural(int64(a.Wordings), "wording") + ". " +
		"Use a guard model or filter the output (andon filter --help), or set a limit for each user: andon limit --requests 10/1m --per user --all --preview"
}
