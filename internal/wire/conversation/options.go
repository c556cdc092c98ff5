package conversation

import (
	"bytes"

	"andon/internal/wire/anthropic"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/jsonedit"
)

// BindingBeta is the beta of Anthropic's API that a body from AskToDropStale needs.
const BindingBeta = "thinking-binding-controls-2026-08-01"

// WantsError reports whether the client has asked for an error if its thinking blocks are stale. Such a request must
// not be repaired. The option has another name on Bedrock.
func (q Request) WantsError() bool {
	binding := q.readOption("thinking", "block_binding")
	return jsonedit.ReadText(binding, "prefix_mismatch_behavior") == "error" || jsonedit.ReadText(binding, "mismatch_behavior") == "error"
}

// AskToDropStale returns a body that asks Anthropic to drop stale thinking blocks itself. ok is false if the request
// has no such blocks, cannot take the option, or has its own choice.
func (q Request) AskToDropStale() (body []byte, ok bool) {
	if q.Route.API != anthropic.Messages {
		return q.Body, false
	}
	thinking := q.readOption("thinking")
	mode := jsonedit.ReadText(thinking, "type")
	if mode != "adaptive" && mode != "enabled" || jsonedit.ReadKind(jsonedit.ReadMember(thinking, "block_binding")) != 'n' {
		return q.Body, false
	}
	if !bytes.Contains(q.Body, []byte(`"signature"`)) && !bytes.Contains(q.Body, []byte(`"redacted_thinking"`)) {
		return q.Body, false
	}
	thinking = setMember(thinking, "block_binding", `{"prefix_mismatch_behavior":"drop_block"}`)
	return setMember(q.Body, "thinking", string(thinking)), true
}

// DefaultFallbacks is the value of Anthropic's option "fallbacks" that lets the provider choose another model after
// a refusal.
const DefaultFallbacks = "default"

// HasDefaultFallbacks reports whether the request has that value.
func (q Request) HasDefaultFallbacks() bool {
	format := findFormat(q.Route)
	return (format == messagesFormat || format == converseFormat) && string(q.readOption("fallbacks")) == `"`+DefaultFallbacks+`"`
}

// RemoveFallbacks returns the body without that option.
func (q Request) RemoveFallbacks() []byte {
	remove := func(options []byte) []byte { return jsonedit.RemoveMember(options, "fallbacks") }
	if q.Route.API == bedrock.Converse {
		return jsonedit.EditMember(q.Body, converseExtras, remove)
	}
	return remove(q.Body)
}
