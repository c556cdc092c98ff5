package gemini

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/route"
)

// The routes below /v1, /v1beta and /v1alpha are those of the Gemini API's public reference,
// and those that google.golang.org/genai v1.77.0 and Python's google-genai 3.12.0 call. The
// routes of models and tuned models with a method after the model are in methods.

var table = route.NewTable(
	route.On(wire.Route{API: Models, Op: wire.OpListModels}, `GET /models`),

	route.On(wire.Route{API: "gemini.files", Op: wire.OpFile, Features: correction.Files}, `
		POST:json /files
		POST:json /files:register
	`),
	route.On(wire.StoredRoute("gemini.files", 0), `
		GET        /files
		GET,DELETE /files/{file}
	`),
	route.On(wire.StoredOutputRoute("gemini.files", correction.Files), `
		GET /files/{file}:download
		GET /generatedFiles
		GET /generatedFiles/{generated_file}
		GET /generatedFiles/{generated_file}/operations/{operation}
	`),

	route.On(wire.Route{API: "gemini.cachedContents", Op: wire.OpStored, ModelIn: wire.ModelInBody, Named: true, Features: correction.StoredConversations}, `
		POST:json /cachedContents
	`),
	route.On(wire.StoredRoute("gemini.cachedContents", 0), `
		GET                   /cachedContents
		GET,PATCH:json,DELETE /cachedContents/{cached_content}
	`),

	route.On(wire.StoredOutputRoute(Batches, 0), `
		GET        /batches
		GET,DELETE /batches/{batch}
	`),
	route.On(wire.StoredRoute(Batches, 0), `
		POST:none  /batches/{batch}:cancel
		PATCH:json /batches/{batch}:updateGenerateContentBatch
		PATCH:json /batches/{batch}:updateEmbedContentBatch
	`),

	route.On(wire.Route{API: "gemini.tunedModels", Op: wire.OpFineTune, ModelIn: wire.ModelInBody, Features: correction.FineTuneCreate}, `
		POST:json /tunedModels
	`),
	route.On(wire.StoredRoute("gemini.tunedModels", 0), `
		GET                   /tunedModels
		GET,PATCH:json,DELETE /tunedModels/{model}
		POST:none             /tunedModels/{model}:cancel
		GET                   /tunedModels/{model}/operations
		GET                   /tunedModels/{model}/operations/{operation}
		POST:none             /tunedModels/{model}/operations/{operation}:cancel
		GET                   /tunedModels/{model}/permissions
		GET,PATCH:json,DELETE /tunedModels/{model}/permissions/{permission}
	`),
	route.On(wire.Route{API: "gemini.tunedModels", Op: wire.OpAccount, Features: correction.FineTuneServe}, `
		POST:json /tunedModels/{model}/permissions
		POST:json /tunedModels/{model}:transferOwnership
	`),
	route.On(wire.StoredOutputRoute("gemini.operations", 0), `
		GET        /models/{model}/operations
		GET        /models/{model}/operations/{operation}
		GET        /operations
		GET,DELETE /operations/{operation}
	`),
	route.On(wire.StoredRoute("gemini.operations", 0), `POST:none /operations/{operation}:cancel`),

	route.On(wire.StoredRoute("gemini.fileSearchStores", correction.FileSearch), `
		POST:json /fileSearchStores
		POST:json /fileSearchStores/{file_search_store}:importFile
	`),
	route.On(wire.StoredRoute("gemini.fileSearchStores", 0), `
		GET        /fileSearchStores
		GET,DELETE /fileSearchStores/{file_search_store}
		GET        /fileSearchStores/{file_search_store}/documents
		GET,DELETE /fileSearchStores/{file_search_store}/documents/{document}
		GET        /fileSearchStores/{file_search_store}/operations/{operation}
		GET        /fileSearchStores/{file_search_store}/upload/operations/{operation}
	`),
	route.On(wire.StoredRoute("gemini.corpora", correction.FileSearch), `
		POST:json /corpora
		POST:json /corpora/{corpus}/permissions
	`),
	route.On(wire.StoredRoute("gemini.corpora", 0), `
		GET                   /corpora
		GET,DELETE            /corpora/{corpus}
		GET                   /corpora/{corpus}/operations/{operation}
		GET                   /corpora/{corpus}/permissions
		GET,PATCH:json,DELETE /corpora/{corpus}/permissions/{permission}
	`),

	route.On(wire.Route{API: interactions.API, Op: wire.OpGenerate, ModelIn: wire.ModelInBody, SSE: true, Breaks: true}, `POST:json /interactions`),
	route.On(wire.Route{API: interactions.API, Op: wire.OpStored, Answers: true, SSE: true, Breaks: true, Features: correction.StoredConversations}, `
		GET,DELETE /interactions/{interaction}
	`),
	route.On(wire.StoredOutputRoute(interactions.API, 0), `POST:none /interactions/{interaction}/cancel`),
	route.On(wire.Route{API: "gemini.live", Op: wire.OpRealtime, Upgrade: true, Features: correction.Realtime}, `GET /interactions/live`),
	route.On(wire.Route{API: Decisions, Op: wire.OpGenerate, ModelIn: wire.ModelInBody, Named: true}, `POST:json /decisions`),
	route.On(wire.Route{API: "gemini.agents", Op: wire.OpRun}, `
		POST:json            /agents
		PATCH:json           /agents/{agent}
		POST:json            /agents/templates
		PATCH:json           /agents/templates/{template}
		POST:json            /triggers
		PATCH:json           /triggers/{trigger}
		POST:json            /triggers/{trigger}/executions
	`),
	route.On(wire.StoredRoute("gemini.agents", 0), `
		GET        /agents
		GET,DELETE /agents/{agent}
		GET        /agents/templates
		GET,DELETE /agents/templates/{template}
		GET        /triggers
		GET,DELETE /triggers/{trigger}
		GET        /triggers/{trigger}/executions
	`),
	route.On(wire.StoredRoute("gemini.environments", correction.CodeExecution), `POST:json /environments`),
	route.On(wire.StoredRoute("gemini.environments", 0), `
		GET        /environments
		GET,DELETE /environments/{environment}
	`),
	route.On(wire.StoredOutputRoute("gemini.environments", correction.Files), `GET /environments/{environment}/files/{file}`),
	route.On(wire.StoredRoute("gemini.voices", correction.AudioOutput), `POST:json /voices`),
	route.On(wire.StoredRoute("gemini.voices", 0), `
		GET        /voices
		GET,DELETE /voices/{voice}
	`),
	route.On(wire.Route{API: "gemini.account", Op: wire.OpAccount}, `
		GET,POST:json         /credentials
		GET,PATCH:json,DELETE /credentials/{credential}
		GET,POST:json         /webhooks
		GET,PATCH:json,DELETE /webhooks/{webhook}
		POST:json             /webhooks/{webhook}:ping
		POST:json             /webhooks/{webhook}:rotateSigningSecret
	`),
	route.On(wire.Route{API: "gemini.auth_tokens", Op: wire.OpRealtime, Features: correction.Realtime | wire.StoredPrompt}, `
		POST:json /auth_tokens
		POST:json /interactions/{interaction}/auth_tokens
	`),
	route.On(wire.StoredRoute("gemini.auth_tokens", 0), `DELETE /interactions/{interaction}/auth_tokens/{auth_token}`),
)

// uploads are the routes below /upload and the version. Their bodies are a file or a part of
// one, in any of Google's upload protocols.
var uploads = route.NewTable(
	route.On(wire.Route{API: "gemini.files", Op: wire.OpFile, Features: correction.Files}, `
		POST:any,PUT:any /files
	`),
	route.On(wire.Route{API: "gemini.environments", Op: wire.OpFile, Features: correction.Files | correction.CodeExecution}, `
		POST:any,PUT:any /environments/{environment}/files/{file}
	`),
	route.On(wire.Route{API: "gemini.fileSearchStores", Op: wire.OpFile, Features: correction.Files | correction.FileSearch}, `
		POST:any,PUT:any /fileSearchStores/{file_search_store}:uploadToFileSearchStore
	`),
)

// methods are the methods of models and of tuned models. Those that begin with predict are for
// Google's own media models.
var methods = map[string]wire.Route{
	"generateContent":        {API: Generate, Op: wire.OpGenerate},
	"streamGenerateContent":  {API: Stream, Op: wire.OpGenerate, Stream: true, Features: correction.Streaming},
	"countTokens":            {API: CountTokens, Op: wire.OpCountTokens},
	"embedContent":           {API: Embed, Op: wire.OpEmbed, Features: correction.Embeddings},
	"batchEmbedContents":     {API: BatchEmbed, Op: wire.OpEmbed, Features: correction.Embeddings},
	"batchGenerateContent":   {API: Batches, Op: wire.OpBatch, Features: correction.Batch},
	"asyncBatchEmbedContent": {API: Batches, Op: wire.OpBatch, Features: correction.Batch | correction.Embeddings},
	"predict":                {API: "gemini.predict", Op: wire.OpImage, Features: correction.ImageOutput},
	"predictLongRunning":     {API: "gemini.predict", Op: wire.OpImage, Features: correction.ImageOutput},
}

// sockets open realtime sessions, in which the first message names the model.
var sockets = [...]string{
	"/ws/google.ai.generativelanguage.v1beta.GenerativeService.BidiGenerateContent",
	"/ws/google.ai.generativelanguage.v1alpha.GenerativeService.BidiGenerateContent",
	"/ws/google.ai.generativelanguage.v1alpha.GenerativeService.BidiGenerateContentConstrained",
}
