package conversation

import (
	"bytes"
	"regexp"

	"andon/internal/wire/jsonedit"
)

// Providers that copy OpenAI's chat API disagree about earlier turns. DeepSeek and Moonshot require reasoning_content,
// and Groq, Mistral and Cerebras reject it. In other APIs too, they disagree about the IDs of tool calls (callids.go).
// Andon keeps no list of providers, and learns a provider's rules from its errors.

// dialect is what a provider's errors have said about the form of earlier turns. Unlike the removal of signed state,
// it applies to all turns, including later ones.
type dialect struct {
	reasoning reasoningRule
	ids       idRule
}

// reasoningRule is what a provider wants of reasoning_content.
type reasoningRule uint8

const (
	reasoningUnknown reasoningRule = iota
	reasoningRejected
	reasoningRequired
)

// blankReasoning is sent for a turn whose model returned no reasoning. DeepSeek rejects an empty string.
const blankReasoning = `" "`

// These patterns match the same form of text as signedSubject.
var (
	reasoningSubject = regexp.MustCompile(`reasoning ?content`)
	reasoningMissing = regexp.MustCompile(`missing reasoning ?content|reasoning ?content (\w+ ){0,5}(is missing|is required|must be passed)`)
)

func readDialect(text string) dialect {
	d := dialect{ids: readIDRule(text)}
	switch {
	case reasoningMissing.MatchString(text):
		d.reasoning = reasoningRequired
	case reasoningSubject.MatchString(text):
		d.reasoning = reasoningRejected
	}
	return d
}

// addEarlier adds what an earlier error has shown. A provider that still names reasoning_content after its removal
// requires it, whatever its wording.
func (d dialect) addEarlier(earlier dialect) dialect {
	d.ids = max(d.ids, earlier.ids)
	switch {
	case d.reasoning == reasoningUnknown:
		d.reasoning = earlier.reasoning
	case earlier.reasoning == reasoningRejected:
		d.reasoning = reasoningRequired
	}
	return d
}

// fitRequest corrects the reading of an error by the request that caused it. A provider cannot reject a member that
// the request does not have.
func (d dialect) fitRequest(q Request) dialect {
	if findFormat(q.Route) != chatFormat {
		return dialect{ids: d.ids}
	}
	if d.ids != anyIDs {
		d.ids = shortIDs // Chat providers have too many different rules to keep any longer ID.
	}
	if d.reasoning == reasoningRejected && !bytes.Contains(q.Body, []byte(`"reasoning_content"`)) {
		d.reasoning = reasoningRequired
	}
	return d
}

// editReasoningContent removes or adds that member of an assistant's message.
func (r *remover) editReasoningContent(message []byte) []byte {
	const name = "reasoning_content"
	switch r.reasoning {
	case reasoningRejected:
		return jsonedit.RemoveMember(message, name)
	case reasoningRequired:
		if jsonedit.ReadText(message, name) == "" {
			return setMember(message, name, blankReasoning)
		}
		return message
	}
	return r.removeMember(message, name)
}

// removeResponseMembers removes what clients copy from OpenAI's responses, and strict providers reject in requests.
func (r *remover) removeResponseMembers(message []byte) []byte {
	for _, name := range []string{"refusal", "audio", "function_call"} {
		if jsonedit.ReadKind(jsonedit.ReadMember(message, name)) == 'n' {
			message = r.removeMember(message, name)
		}
	}
	return r.removeMember(message, "annotations")
}
