package wire

import "strings"

// Finish is what a finish reason means. Routers pass a provider's reasons on through other APIs, so all APIs share one
// classification. The test in test/sdktest/lists compares it with the providers' SDKs.
type Finish uint8

// The meanings of finish reasons. If a reason has several parts, the highest one applies.
const (
	FinishOther    Finish = iota // The reason is ordinary or unknown, so only the content shows whether the caller was served.
	FinishLimit                  // The response has reached a token limit, or another budget of its request.
	FinishInvalid                // The request has a mistake.
	FinishFailed                 // The provider could not complete the response.
	FinishDeclined               // The model or a content policy has declined.
	FinishDisabled               // The provider has disabled the account.
)

// finishReasons has the reasons in lower case. Some APIs also use them as the codes of errors.
var finishReasons = map[string]Finish{
	"incomplete":            FinishLimit, // the status of a response or an interaction
	"continuation":          FinishLimit, // Gemini
	"requires_continuation": FinishLimit, // Gemini's interactions
	"budget_exceeded":       FinishLimit, // Gemini's interactions

	"missing_thought_signature": FinishInvalid, // Gemini

	"error":                        FinishFailed, // OpenRouter
	"insufficient_system_resource": FinishFailed, // DeepSeek

	"refusal":                  FinishDeclined,
	"error_toxic":              FinishDeclined, // Cohere
	"sensitive":                FinishDeclined, // Z.ai
	"safety":                   FinishDeclined, // The rest are Gemini's.
	"recitation":               FinishDeclined,
	"language":                 FinishDeclined,
	"blocklist":                FinishDeclined,
	"prohibited_content":       FinishDeclined,
	"spii":                     FinishDeclined,
	"escalation":               FinishDeclined,
	"jailbreak":                FinishDeclined,
	"model_armor":              FinishDeclined,
	"content_blocked":          FinishDeclined,
	"image_safety":             FinishDeclined,
	"image_prohibited_content": FinishDeclined,
	"image_recitation":         FinishDeclined,
	"image_other":              FinishDeclined,

	"pup_limited_disabled": FinishDisabled, // Gemini, after violations of Google's Prohibited Use Policy
}

// These parts classify the reasons that finishReasons lacks.
var (
	declinedParts = []string{"content_filter", "guardrail", "safety", "prohibited", "blocklist", "recitation", "moderation", "policy"}
	limitParts    = []string{"length", "max_tokens", "output_tokens", "completion_tokens", "token_limit", "context_window"}
)

// ClassifyFinish returns the meaning of a finish reason, or of the status of a response that has no such reason.
func ClassifyFinish(reason string) Finish {
	if reason == "" || reason == "STOP" || len(reason) > maxCategory { // Converting Gemini's usual reason would allocate.
		return FinishOther
	}
	general, specific := splitFinish(strings.ToLower(reason))
	return max(classifyFinishPart(general), classifyFinishPart(specific))
}

// splitFinish splits a reason such as "content_filter: PROHIBITED_CONTENT", which Gemini's OpenAI-compatible API sends.
func splitFinish(reason string) (general, specific string) {
	general, specific, _ = strings.Cut(reason, ":")
	return general, strings.TrimSpace(specific)
}

func classifyFinishPart(part string) Finish {
	if finish, isListed := finishReasons[part]; isListed {
		return finish
	}
	switch {
	case containsAny(part, declinedParts):
		return FinishDeclined
	case containsAny(part, limitParts):
		return FinishLimit
	}
	return FinishOther
}

// ClassifyErrorCode returns the meaning of an error's code if that code is a known finish reason. It does not guess from
// parts, because a code such as "invalid_safety_settings" is no refusal.
func ClassifyErrorCode(code string) Finish { return finishReasons[strings.ToLower(code)] }

// HasUnusualFinish reports whether data may have a finish reason that needs to be classified. name is the end of the
// member's name, with its closing quote. It does not parse.
func HasUnusualFinish(data []byte, name string) bool {
	return Unusual(data, name, "null", `""`, `"stop"`, `"tool_calls"`, `"length"`,
		`"end_turn"`, `"tool_use"`, `"max_tokens"`, `"stop_sequence"`, `"STOP"`, `"MAX_TOKENS"`)
}
