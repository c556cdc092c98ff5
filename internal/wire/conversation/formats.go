package conversation

import (
	"bytes"
	"slices"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/gemini"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/jsonedit"
	"andon/internal/wire/openai"
)

// format is the form of a request's conversation. A cloud's route has the format of the model's maker.
type format uint8

const (
	noFormat format = iota // The API has no signed state.
	messagesFormat
	converseFormat
	responsesFormat
	chatFormat
	geminiFormat
	interactionsFormat
)

func findFormat(rt wire.Route) format {
	switch bedrock.FormatOf(rt) {
	case anthropic.Messages, anthropic.CountTokens:
		return messagesFormat
	case bedrock.Converse:
		return converseFormat
	case openai.Responses, openai.Compact, openai.InputTokens:
		return responsesFormat
	case openai.Chat:
		return chatFormat
	case gemini.Generate, gemini.Stream, gemini.CountTokens:
		return geminiFormat
	case interactions.API:
		return interactionsFormat
	}
	return noFormat
}

// unverified is what Gemini accepts as the signature of a function call that it has not made itself.
const unverified = `"skip_thought_signature_validator"`

// editBody returns a body without the state that r takes.
func (r *remover) editBody(rt wire.Route, body []byte) []byte {
	switch findFormat(rt) {
	case messagesFormat:
		return editTurns(body, "messages", "content", wire.Unthought, r.editMessagesBlock)
	case converseFormat:
		return editTurns(body, "messages", "content", wire.UnthoughtBlock, r.editConverseBlock)
	case responsesFormat:
		return editList(body, "input", r.editResponsesItem)
	case chatFormat:
		return editList(body, "messages", r.editChatMessage)
	case geminiFormat:
		return editTurns(body, "contents", "parts", wire.UnthoughtBlock, r.editGeminiPart)
	case interactionsFormat:
		return editList(body, "input", r.editInteractionStep)
	}
	return body
}

// editList changes each element of a member that is a list, and removes those for which edit returns nil.
func editList(object []byte, name string, edit func([]byte) []byte) []byte {
	return jsonedit.EditMember(object, name, func(list []byte) []byte {
		if jsonedit.ReadKind(list) != '[' {
			return list
		}
		return jsonedit.EditElements(list, edit)
	})
}

// editTurns changes each block of each turn. A turn that loses all its blocks gets the filler, because providers
// reject empty turns, and some require that roles alternate.
func editTurns(body []byte, turns, blocks, filler string, edit func([]byte) []byte) []byte {
	return editList(body, turns, func(turn []byte) []byte {
		edited := editList(turn, blocks, edit)
		if len(edited) < len(turn) && string(jsonedit.ReadMember(edited, blocks)) == "[]" {
			return setMember(edited, blocks, "["+filler+"]")
		}
		return edited
	})
}

func setMember(object []byte, name, value string) []byte {
	return jsonedit.EditMember(object, name, func([]byte) []byte { return []byte(value) })
}

// removeMember removes a member that holds state, if r takes it.
func (r *remover) removeMember(object []byte, name string) []byte {
	if r.markForRemoval(jsonedit.ReadMember(object, name)) {
		return jsonedit.RemoveMember(object, name)
	}
	return object
}

// identify returns the type of a block, followed by those of the named members that it has.
func identify(block []byte, names ...string) []byte {
	identity := slices.Clone(jsonedit.ReadMember(block, "type"))
	for _, name := range names {
		identity = append(identity, jsonedit.ReadMember(block, name)...)
	}
	return identity
}

// editMessagesBlock repairs a block of Anthropic's Messages API.
func (r *remover) editMessagesBlock(block []byte) []byte {
	switch jsonedit.ReadText(block, "type") {
	case "tool_use":
		return r.replaceID(block, "id")
	case "tool_result":
		return r.replaceID(block, "tool_use_id")
	}
	return r.editSignedBlock(block)
}

// editSignedBlock removes or replaces Anthropic's signed blocks, which routers also put into chat messages.
func (r *remover) editSignedBlock(block []byte) []byte {
	switch jsonedit.ReadText(block, "type") {
	case "thinking", "redacted_thinking":
		if r.markForRemoval(identify(block, "signature", "data")) {
			return nil
		}
	case "compaction": // Unlike OpenAI's, it has its summary as plain text, which every provider can read.
		summary := jsonedit.ReadMember(block, "content")
		if r.compaction && jsonedit.ReadKind(summary) == '"' && r.markForRemoval(identify(block, "signature")) {
			return slices.Concat([]byte(`{"type":"text","text":`), summary, []byte("}"))
		}
	}
	return block
}

func (r *remover) editConverseBlock(block []byte) []byte {
	if r.markForRemoval(jsonedit.ReadMember(block, "reasoningContent")) {
		return nil
	}
	return r.replaceConverseID(block)
}

// editResponsesItem removes reasoning, and the IDs of other items. By such an ID, the provider looks for the item
// and for the reasoning that preceded it.
func (r *remover) editResponsesItem(item []byte) []byte {
	switch jsonedit.ReadText(item, "type") {
	case "reasoning":
		if r.markForRemoval(identify(item, "id", "encrypted_content")) {
			return nil
		}
		return item
	case "item_reference", "compaction", "mcp_approval_request": // These need their IDs.
		return item
	case "":
		if jsonedit.ReadText(item, "role") == "" { // A reference may lack its type.
			return item
		}
	}
	item = r.replaceResponsesID(item)
	return r.removeMember(item, "id")
}

// editChatMessage removes the state that routers and Google add to OpenAI's chat format, and applies the dialect.
func (r *remover) editChatMessage(message []byte) []byte {
	if jsonedit.ReadText(message, "role") != "assistant" {
		return r.replaceID(message, "tool_call_id")
	}
	for _, name := range []string{"reasoning", "reasoning_details", "thinking_blocks", "reasoning_items", "provider_specific_fields", "extra_content"} {
		message = r.removeMember(message, name)
	}
	message = r.editReasoningContent(message)
	message = r.removeResponseMembers(message)
	message = editList(message, "content", r.editSignedBlock)
	return editList(message, "tool_calls", func(call []byte) []byte {
		call = r.replaceID(call, "id")
		call = r.removeMember(call, "provider_specific_fields")
		if !r.fromGemini {
			return r.removeMember(call, "extra_content")
		}
		signature := jsonedit.ReadMember(call, "extra_content", "google", "thought_signature")
		if string(signature) != unverified && r.markForRemoval(identify(call, "id", "extra_content")) {
			return setMember(call, "extra_content", `{"google":{"thought_signature":`+unverified+`}}`)
		}
		return call
	})
}

// editGeminiPart removes a part's signature. A function call gets the placeholder instead, even if it had no
// signature because another model made it.
func (r *remover) editGeminiPart(part []byte) []byte {
	name := "thoughtSignature"
	if len(jsonedit.ReadMember(part, "thought_signature")) > 0 {
		name = "thought_signature"
	}
	signature := jsonedit.ReadMember(part, name)
	call := slices.Concat(jsonedit.ReadMember(part, "functionCall"), jsonedit.ReadMember(part, "function_call"))
	if len(call) > 0 {
		needsPlaceholder := string(signature) != unverified && (len(signature) > 0 || r.fromGemini)
		if needsPlaceholder && r.markForRemoval(slices.Concat(signature, call)) {
			return setMember(part, name, unverified)
		}
		return part
	}
	if !r.markForRemoval(signature) {
		return part
	}
	part = jsonedit.RemoveMember(part, name)
	isEmpty := bytes.Equal(jsonedit.RemoveMember(part, "thought"), []byte("{}"))
	if isEmpty {
		return nil
	}
	return part
}

func (r *remover) editInteractionStep(step []byte) []byte {
	if jsonedit.ReadText(step, "type") == "thought" {
		if r.markForRemoval(identify(step, "signature")) {
			return nil
		}
		return step
	}
	step = r.removeMember(step, "signature")
	if jsonedit.ReadText(step, "role") == "model" { // The first version of this API has turns instead of steps.
		return editList(step, "content", r.editInteractionStep)
	}
	return step
}
