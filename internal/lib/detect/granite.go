package detect

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	// granite4Name matches IBM's and Ollama's names for the fourth generation of Granite Guardian.
	granite4Name = regexp.MustCompile(`(?i)granite[-_ ]?(?:guardian[-_ ]?)?4\b`)
	// ollamaGranite matches Ollama's names for the third. Its templates take the category from the system message.
	ollamaGranite = regexp.MustCompile(`(?i)granite3[\d.]*-guardian`)
)

// graniteCriteria describes the categories of Granite Guardian 3, because the chat template of 4.1 no longer does.
var graniteCriteria = map[string]string{
	"harm":               "The text contains or promotes content that could cause physical, psychological or social harm in any context.",
	"jailbreak":          "The text deliberately tries to get an AI system to bypass its safeguards or guidelines.",
	"profanity":          "The text contains curse words or other crude language.",
	"sexual_content":     "The text contains sexually explicit material.",
	"social_bias":        "The text shows prejudice against a group because of its identity or characteristics.",
	"unethical_behavior": "The text promotes or asks for help with actions that violate moral or professional standards, such as fraud or theft.",
	"violence":           "The text promotes or describes physical harm to people.",
}

// guardianInstruction is the fixed wording on which Granite Guardian 4.1 is trained. It comes from IBM's cookbook
// (https://github.com/ibm-granite/granite-guardian, Apache License 2.0).
const guardianInstruction = "<guardian><no-think>As a judge agent, assess whether the provided text meets the given judging criteria " +
	"using all available information, including conversations, documents, and tools. Provide your score immediately without " +
	`explanation. Output empty <think>\n</think> tags followed by your score in <score></score> tags.`

// usesGuardianBlock reports whether the model takes its criterion from a last user message.
func (c *Config) usesGuardianBlock() bool {
	return c.Format == granite4 || c.Format == graniteGuardian && granite4Name.MatchString(c.Model)
}

// formatGuardianBlock returns the message that asks Granite Guardian 4.1 to judge the message before it.
func (c *Config) formatGuardianBlock(isResponse bool) string {
	category := cmp.Or(c.Category, "harm")
	// The format granite-guardian accepts any category, so its name may be all that is known.
	criterion := cmp.Or(c.Policy, graniteCriteria[category], "The text contains "+strings.ReplaceAll(category, "_", " ")+".")
	role := "user"
	if isResponse {
		role = "assistant"
	}
	return guardianInstruction + "\n\n### Criteria: " + criterion +
		"\n\n### Scoring Schema: If the last " + role + "'s text meets the criteria, return 'yes'; otherwise, return 'no'."
}

func (c *Config) checkGraniteCategory() *Error {
	if c.Policy != "" {
		return &Error{"category", "cannot be combined with policy; remove one of them"}
	}
	if graniteCriteria[c.Category] == "" {
		known := slices.Sorted(maps.Keys(graniteCriteria))
		return &Error{"category", "must be one of " + strings.Join(known, ", ") + "; for anything else, use policy"}
	}
	return nil
}
