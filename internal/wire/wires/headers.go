package wires

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/internal/wire"
)

// Headers that are specific to providers and their clients, in canonical form.
var (
	// KeyHeaders are the headers with which clients send a provider's key: after "Bearer " in
	// Authorization, and unchanged in those of Anthropic, Gemini and Azure.
	KeyHeaders = [...]string{"Authorization", "X-Api-Key", "X-Goog-Api-Key", "Api-Key"}

	// AccountHeaders select the account that is charged.
	AccountHeaders = [...]string{"Openai-Organization", "Openai-Project", "X-Goog-User-Project", "Ocp-Apim-Subscription-Key", "Chatgpt-Account-Id"}

	// UserHeaders name an end user outside of the body: OpenAI's for realtime sessions,
	// Anthropic's for the user of a request, and Perplexity's.
	UserHeaders = [...]string{"Openai-Safety-Identifier", "Anthropic-User-Profile-Id", "Perplexity-Safety-Identifier"}
)

const (
	// UserIDHeader and UserEmailHeader identify the user who has signed in to Open WebUI.
	UserIDHeader    = "X-Openwebui-User-Id"
	UserEmailHeader = "X-Openwebui-User-Email"

	// DisplayNameHeader has the percent-encoded name that a user has chosen in Open WebUI.
	DisplayNameHeader = "X-Openwebui-User-Name"

	// FieldsHeader selects the members of Google's responses, and may omit the usage.
	FieldsHeader = "X-Goog-Fieldmask"

	// ImageModelHeader names the model for Azure's image generation tool.
	ImageModelHeader = "X-Ms-Oai-Image-Generation-Deployment"
)

// IsKeyHeader reports whether a header is one of KeyHeaders.
func IsKeyHeader(name string) bool { return slices.Contains(KeyHeaders[:], name) }

// IsURLHeader reports whether the value of a response header is a full URL that clients use
// for further requests.
func IsURLHeader(name string) bool {
	switch name {
	case "Operation-Location", "Azure-Asyncoperation", "X-Goog-Upload-Url", "X-Goog-Upload-Control-Url":
		return true
	}
	return false
}

// IsUploadHeader reports whether a response header is about an upload that continues at a URL.
func IsUploadHeader(name string) bool { return strings.HasPrefix(name, "X-Goog-Upload") }

// GoesOnWithUpload reports whether a request to the URL of an upload continues it, by its
// headers, and does not begin another one.
func GoesOnWithUpload(header func(string) string) bool {
	if p := header("X-Goog-Upload-Protocol"); p != "" && p != "resumable" {
		return false
	}
	for command := range strings.SplitSeq(header("X-Goog-Upload-Command"), ",") {
		switch strings.TrimSpace(command) {
		case "upload", "finalize", "query", "cancel":
		default:
			return false
		}
	}
	return true
}

// repeaters are parts of the User-Agent, in lower case, of clients that retry a refused
// request whatever X-Should-Retry is: Codex up to 29 times, opencode 5 times. With Claude,
// opencode sends the name of its SDK.
var repeaters = []string{"codex", "opencode/", "ai-sdk/", "qwencode/"}

// Repeats reports whether a client retries a refused request whatever X-Should-Retry is.
func Repeats(w wire.Wire, userAgent string) bool {
	if w.Traits().RepeatsAlways {
		return true
	}
	agent := strings.ToLower(userAgent)
	return slices.ContainsFunc(repeaters, func(name string) bool { return strings.Contains(agent, name) })
}

// IsLiteLLM reports whether a request shows that LiteLLM has sent it. Where LiteLLM uses OpenAI's SDK, it shows that
// only if add_user_information_to_llm_headers is set.
func IsLiteLLM(h http.Header) bool {
	for name := range h {
		if strings.HasPrefix(name, "X-Litellm-") {
			return true
		}
	}
	return strings.HasPrefix(h.Get("User-Agent"), "litellm/")
}

// StopsAtFailedResponse reports whether a client is an agent framework that stops reading at the event response.failed
// and keeps only its text. Without that event, the OpenAI SDK below it raises an error that has all of Andon's fields.
func StopsAtFailedResponse(userAgent string) bool {
	return strings.HasPrefix(userAgent, "Agents/Python") || strings.HasPrefix(userAgent, "pydantic-ai/") ||
		strings.HasPrefix(userAgent, "langchain")
}

// ChooseStatus returns the status with which a client shows the reason for a refusal. Gemini CLI takes a 429 without a
// time to retry for a busy provider, and repeats the request for minutes. It shows the message of a 400 at once.
func ChooseStatus(p *wire.Problem, userAgent string) int {
	isHopeless := p.Status == http.StatusTooManyRequests && !p.Retry && p.RetryAfter <= 0
	if isHopeless && strings.HasPrefix(userAgent, "GeminiCLI") {
		return http.StatusBadRequest
	}
	return p.Status
}

// ShowLimit changes a refusal and its headers, so that Codex shows why a limit refuses the call. Of a 429 it
// prints only the status, unless the error is a usage limit: then it prints the text of one header. It does
// not repeat such a call, so a limit that is worth waiting for stays as it is.
func ShowLimit(p *wire.Problem, h http.Header, userAgent string, now time.Time) {
	if p.Status != http.StatusTooManyRequests || p.Retry || !strings.Contains(strings.ToLower(userAgent), "codex") {
		return
	}
	p.UsageLimit = true
	if p.RetryAfter > 0 {
		p.ResetsAt = now.Add(p.RetryAfter)
	}
	h.Set("X-Codex-Promo-Message", strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' { // a header with such a character is not read as text
			return '?'
		}
		return r
	}, strings.TrimSuffix(p.Message(), "."))) // Codex goes on with ", or try again at"
}
