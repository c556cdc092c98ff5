// Package conversation knows the state in a request that is tied to a provider or to the earlier prompt. A correction
// or a fallback makes such state invalid, both when it begins and when it ends, and clients resend it with every turn.
//
// There are two kinds:
//
//   - Signed reasoning can be left out: Anthropic's thinking blocks, OpenAI's reasoning items and the IDs of other
//     items, and Gemini's thought signatures. [Request.PlanRepair] and [Request.Apply] remove it. They also adapt
//     earlier turns to a provider that has its own rules for reasoning_content or for the IDs of tool calls.
//   - Stored history stands for earlier turns: the ID of a response or an interaction, a reference to an item, or a
//     compaction. Removing it would make the model forget the conversation, so the request has to go to the provider
//     that made it.
//
// A gateway cannot know which state is stale, because another gateway may have served the earlier turns. It therefore
// sends the request as it is, and acts on the provider's error, which [ReadRejection] classifies. A [Memory] only
// saves that first attempt in later turns.
//
// A repair never changes the system prompt, the tools, a limit or the visible text of a turn, so it cannot undo a
// correction. The package does no I/O.
package conversation

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/jsonedit"
)

// Request is a JSON body that its wire has accepted.
type Request struct {
	Wire  wire.Wire
	Route wire.Route
	Body  []byte
}

// converseExtras is the member in which Bedrock's Converse API takes the fields of the model's maker.
const converseExtras = "additionalModelRequestFields"

// readOption returns an option of Anthropic's API, wherever the route keeps it.
func (q Request) readOption(path ...string) []byte {
	options := q.Body
	if q.Route.API == bedrock.Converse {
		options = jsonedit.ReadMember(options, converseExtras)
	}
	return jsonedit.ReadMember(options, path...)
}

// FindPreviousID returns the ID of the stored response or interaction that a request continues, or "".
func FindPreviousID(e *wire.Envelope) string {
	for _, link := range e.Session {
		if id, isResponse := strings.CutPrefix(link, "response:"); isResponse {
			return id
		}
	}
	return ""
}
