package wire

import "strings"

// Outcome is what an answer says about itself, apart from its content and usage.
type Outcome struct {
	ID           string // id of the answer
	Model        string // the model that has answered, according to the provider
	Conversation string // id of the conversation that the provider stores
	Container    string // id of the container in which code ran
	Status       string // status of a response that has one ("completed", "queued", …); else why the answer ended
	ToolCalls    int64  // tool calls that were begun: functions, custom tools, and tools that the provider runs
	Refusal      bool   // the model or the provider's filter refused to answer
}

// Keep sets one of o's strings to a copy of v, unless v is empty or the same.
func Keep(to *string, v string) {
	if v != "" && v != *to {
		*to = strings.Clone(v)
	}
}
