package detect

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// publishedLlamaCategory matches the codes of all releases of Llama Guard. The first release used the letter O.
var publishedLlamaCategory = regexp.MustCompile(`(?i)^(?:s[1-9]|s1[0-4]|o[1-7])$`)

// otherGraniteCategories are those of Granite Guardian 3 that graniteCriteria does not describe.
var otherGraniteCategories = []string{"answer_relevance", "context_relevance", "evasiveness", "function_call", "groundedness", "harm_engagement"}

// ExplainUnknownCategory returns a warning if the published guard model does not have the category, and otherwise "".
// CheckFormat accepts such a category, because a fine-tune or a changed chat template can define it.
func (c Config) ExplainUnknownCategory() string {
	const warning = "%s has no category %q, so this detector may miss what it should find. Unless your model defines that category, use one of %s"
	switch {
	case c.Category == "":
	case c.Format == llamaGuard && !publishedLlamaCategory.MatchString(c.Category):
		return fmt.Sprintf(warning, "Llama Guard", c.Category, "S1 to S14")
	case c.Format == graniteGuardian && graniteCriteria[c.Category] == "" && !slices.Contains(otherGraniteCategories, c.Category):
		known := slices.Sorted(maps.Keys(graniteCriteria))
		return fmt.Sprintf(warning, "Granite Guardian", c.Category, strings.Join(known, ", "))
	}
	return ""
}
