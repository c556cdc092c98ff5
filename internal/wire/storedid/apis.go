package storedid

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/openai"
)

// The names of the routes for stored objects.
const (
	storedResponses = "openai.responses.stored"
	containers      = "openai.containers"
	anthropicFiles  = "anthropic.files"
)

type members = map[string]*Layout

var (
	responseID      = &Layout{kind: Response}
	itemID          = &Layout{kind: Item}
	containerID     = &Layout{kind: Container}
	containerFileID = &Layout{kind: ContainerFile}
	fileID          = &Layout{kind: File}
)

// OpenAI's Responses API. A file that a search cites was uploaded earlier, so it is not the response's.
var (
	openAIAnnotation = &Layout{unlessType: "file_citation", members: members{"container_id": containerID, "file_id": containerFileID}}
	openAIPart       = &Layout{members: members{"annotations": openAIAnnotation}}
	openAISandbox    = &Layout{members: members{"container_id": containerID}}
	openAIItem       = &Layout{members: members{
		"id": itemID, "approval_request_id": itemID, "container_id": containerID, "environment": openAISandbox, "content": openAIPart,
	}}
	openAIResponse = &Layout{members: members{
		"id": responseID, "previous_response_id": responseID, "output": openAIItem,
		"tools": {members: members{"container": containerID, "environment": openAISandbox}},
	}}
	openAIResponses = extend(openAIResponse, members{
		// Events have these.
		"response": openAIResponse, "response_id": responseID, "item": openAIItem, "item_id": itemID,
		"part": openAIPart, "annotation": openAIAnnotation,
		// The list of a response's input has these.
		"data": openAIItem, "first_id": itemID, "last_id": itemID,
	})
)

// OpenAI's chats and containers.
var (
	openAISpeaker = &Layout{members: members{"audio": {members: members{"id": {kind: Audio}}}}}
	openAIChat    = &Layout{members: members{"choices": {members: members{"message": openAISpeaker, "delta": openAISpeaker}}}}

	openAIContainer     = &Layout{members: members{"id": containerID}}
	openAIContainerFile = &Layout{members: members{"id": containerFileID, "container_id": containerID}}
	openAIContainerList = extend(openAIContainerFile, members{"data": openAIContainerFile, "first_id": containerFileID, "last_id": containerFileID})
)

// Anthropic's Messages API. The result of its code execution has a list of generated files.
var (
	anthropicBlock   = &Layout{members: members{"content": {members: members{"content": {members: members{"file_id": fileID}}}}}}
	anthropicMessage = &Layout{members: members{"id": responseID, "container": {members: members{"id": containerID}}, "content": anthropicBlock}}

	anthropicMessages = extend(anthropicMessage, members{"message": anthropicMessage, "delta": anthropicMessage, "content_block": anthropicBlock})
	anthropicFile     = &Layout{members: members{"id": fileID}}
)

// Gemini's Interactions API.
var (
	geminiInteraction  = &Layout{members: members{"id": responseID, "previous_interaction_id": responseID, "environment_id": containerID}}
	geminiInteractions = extend(geminiInteraction, members{"interaction": geminiInteraction, "interaction_id": responseID})
)

// extend returns a layout with the members of base, and further ones.
func extend(base *Layout, further members) *Layout {
	for name, inner := range base.members {
		further[name] = inner
	}
	return &Layout{members: further}
}

// FindLayout returns where the responses of a route have IDs, or nil if they have none.
func FindLayout(rt *wire.Route, path string) *Layout {
	switch rt.API {
	case openai.Responses, openai.Compact, storedResponses:
		return openAIResponses
	case openai.Chat:
		return openAIChat
	case anthropic.Messages:
		return anthropicMessages
	case interactions.API:
		return geminiInteractions
	case containers, anthropicFiles:
		return findLayoutOfFiles(rt, path)
	}
	return nil
}

func findLayoutOfFiles(rt *wire.Route, path string) *Layout {
	switch {
	case rt.Answers: // This is the content of a file.
		return nil
	case rt.API == anthropicFiles:
		return anthropicFile
	case strings.Contains(path, "/files"):
		return openAIContainerList
	}
	return openAIContainer
}

// ListStored returns the kinds of objects whose IDs a response can have, and that its provider keeps.
func ListStored(rt *wire.Route, request *wire.Facts) (kinds Kinds) {
	if rt.Op == wire.OpStored {
		return History | Sandbox
	}
	if rt.API == openai.Chat { // A stored chat can be read only with the whole account.
		if request.Features&correction.AudioOutput != 0 {
			return Speech
		}
		return 0
	}
	if request.Features&correction.StoredConversations != 0 {
		kinds |= History | Sandbox
	}
	if request.Features&correction.CodeExecution != 0 || request.Runs { // A sandbox outlives a response that is not stored.
		kinds |= Sandbox
	}
	return kinds
}

// MayRefer reports whether a JSON request can have the ID of a stored object. Most chats cannot, and need no search.
func MayRefer(rt *wire.Route, request *wire.Facts) bool {
	switch rt.API {
	case openai.Chat:
		return request.Features&correction.AudioInput != 0
	case openai.Responses, openai.InputTokens, openai.Compact, interactions.API:
		return true
	}
	const media = correction.FileInput | correction.ImageInput | correction.CodeExecution
	return request.Continues || request.Features&media != 0
}

// FindOwnedKind returns the kind of object whose owner may use a route without the provider's whole account, or 0.
func FindOwnedKind(rt *wire.Route) Kind {
	if rt.Op != wire.OpStored || rt.ID == "" {
		return 0
	}
	switch rt.API {
	case storedResponses, interactions.API:
		return Response
	case containers:
		return Container
	case anthropicFiles:
		return File
	}
	return 0
}
