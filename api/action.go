package api

import "andon/internal/lib/words"

// Action is something that an operator can do: a stable verb, the record that it acts on, and named
// values. Answers have it beside the text of a command, so that clients need not parse that text.
type Action = words.Action

// Verb says what an action does, such as "correction.lift".
type Verb = words.Verb

// Step is an action with its purpose, and with who can take it.
type Step = words.Step

// NamedValue is one value of an action, such as the model to stop. Several values can have the same name.
type NamedValue = words.NamedValue
