package api

import "andon/internal/lib/words"

// Action is something that an operator can do: a stable verb, the record that it acts on, and further
// arguments. Answers have it beside the text of a command, so that clients need not parse that text.
type Action = words.Action

// Verb says what an action does, such as "correction.lift".
type Verb = words.Verb

// Step is an action with its purpose, and with who can take it.
type Step = words.Step
