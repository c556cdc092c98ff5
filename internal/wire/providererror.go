package wire

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"andon/internal/wire/scan"
)

// ProviderError collects what an error in a response says about its cause. Routers and self-hosted
// servers use the providers' APIs but write errors in their own ways, so an error counts as a failure
// unless it is known to be a safety block or the caller's fault. The zero value is no error.
type ProviderError struct {
	present       bool
	callersFault  bool
	providerFault bool   // It outweighs callersFault: OpenAI reports a missing model as an invalid request.
	reachedLimit  bool   // OpenAI's agents report a request's own limits as errors.
	block         string // the category of a safety block
}

// Parts of error codes and types, in lower case and without underscores.
var (
	providerFaultCodes = []string{"server", "internal", "overloaded", "unavailable", "ratelimit", "quota", "timeout", "modelnotfound", "apikey"}
	callersFaultCodes  = []string{"invalid", "badrequest", "validation", "contextlength", "contextsize", "contextwindow", "toolarge", "toolong", "toosmall",
		"unsupported", "conflict", "filenotfound"}
	safetyBlockCodes = []string{"policyviolation", "contentfilter", "moderation", "datainspectionfailed",
		"sensitiveword", "sensitivecontent", "contentpolicy", "contentblocked", "contentviolation", "prohibitedcontent"}
)

// callersMistakes are whole codes, in the same form, whose parts do not show that the caller has caused the error.
var callersMistakes = []string{
	"failedtodownloadimage", "imageparseerror", "emptyimagefile", // OpenAI
	"audioinputunavailable", "sandboxerror", "executorversionincompatible", "activeturnnotsteerable", // OpenAI's agents
	"memorypreconditionfailederror", // Anthropic
}

// safetyBlockMessages identify the safety blocks that have no code of their own, in lower case.
var safetyBlockMessages = []string{
	"content filtering policy",    // Anthropic
	"violates usage guidelines",   // xAI
	"requires moderation",         // OpenRouter
	"contentpolicyviolationerror", // LiteLLM
	"content exists risk",         // DeepSeek
}

// Read reads the value of a member that holds an error, which is an object or a message.
func (e *ProviderError) Read(s *scan.Scanner) {
	if s.Kind() == '"' {
		e.addMessage(s.Word())
		return
	}
	s.Members(func(name []byte) { e.ReadMember(s, name) })
}

// ReadMember reads the value of one member of an error.
func (e *ProviderError) ReadMember(s *scan.Scanner, name []byte) {
	switch string(name) {
	case "code", "type", "status", "status_code", "http_status_code":
		if s.Kind() == 0 {
			e.AddCode(string(s.Bytes(s.Skip())))
		} else {
			e.AddCode(s.Word())
		}
	case "message", "msg", "detail":
		e.addMessage(s.Word())
	case "flagged_input": // OpenRouter
		e.block = "content_filter"
		s.Skip()
	case "error", "metadata":
		e.Read(s)
	default:
		s.Skip()
	}
}

// AddCode adds a code or a type of the error, which may be an HTTP status.
func (e *ProviderError) AddCode(code string) {
	if code == "" || code == "0" {
		return
	}
	e.present = true
	if status, err := strconv.Atoi(code); err == nil {
		// Within a response, 401 and 403 mean that a router's own key was refused.
		e.providerFault = e.providerFault || IsFailureStatus(status) || status == 401 || status == 403
		e.callersFault = e.callersFault || status/100 == 4
		return
	}
	plain := strings.ToLower(strings.ReplaceAll(code, "_", ""))
	finish := ClassifyErrorCode(code)
	if finish == FinishInvalid || slices.Contains(callersMistakes, plain) {
		e.callersFault = true
		return
	}
	e.reachedLimit = e.reachedLimit || plain == "maxoutputtokens" || plain == "sessionbudgetexceeded"
	e.providerFault = e.providerFault || finish == FinishDisabled
	e.providerFault = e.providerFault || containsAny(plain, providerFaultCodes)
	e.callersFault = e.callersFault || containsAny(plain, callersFaultCodes)
	if len(code) <= maxCategory && containsAny(plain, safetyBlockCodes) {
		e.block = code
	}
}

// AddFinish adds the finish reason of a response, if that is a refusal or an error.
func (e *ProviderError) AddFinish(reason string) {
	switch ClassifyFinish(reason) {
	case FinishDeclined:
		general, specific := splitFinish(reason)
		e.block = cmp.Or(specific, general)
	case FinishInvalid:
		e.present = true
		e.callersFault = true
	case FinishFailed:
		e.present = true
	case FinishDisabled:
		e.present = true
		e.providerFault = true
	}
}

// maxCategory is the length, in bytes, of the longest code that can name a safety block.
const maxCategory = 64

func (e *ProviderError) addMessage(message string) {
	e.present = e.present || message != ""
	if e.block == "" && containsAny(strings.ToLower(message), safetyBlockMessages) {
		e.block = "content_filter"
	}
}

// AddTo adds the error to t. A refusal that t already has takes precedence.
func (e *ProviderError) AddTo(t *Trouble) {
	if t.Refusal == "" {
		t.Refuse(e.block)
	}
	isOnlyLimit := e.reachedLimit && !e.providerFault && !e.callersFault
	if e.present && t.Refusal == "" && !isOnlyLimit {
		t.Failed = e.providerFault || !e.callersFault
		t.Invalid = !t.Failed
	}
}

// IsFailureStatus reports whether a provider that answers a request for a model with this HTTP status has failed.
// For example, 404 is the answer for a model that was withdrawn, and 402 for an account without credit.
func IsFailureStatus(status int) bool {
	return status == 402 || status == 404 || status == 408 || status == 429 || status/100 == 5
}

func containsAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// IsErrorEvent reports whether a server-sent event is named as an error. Some versions of llama.cpp write
// a field "error" instead of "data".
func IsErrorEvent(event []byte) bool {
	return len(event) > 0 && event[0] == 'e' && (bytes.HasPrefix(event, []byte("event: error")) ||
		bytes.HasPrefix(event, []byte("event:error")) || bytes.HasPrefix(event, []byte("error:")))
}

// IsUnreadable reports whether the body of a successful response cannot be a model's output, because it is empty
// or not JSON. Proxies send such texts when the server behind them has failed.
func IsUnreadable(body []byte) bool {
	body = bytes.TrimLeft(body, " \t\r\n\ufeff")
	return len(body) == 0 || body[0] != '{' && body[0] != '[' && !bytes.Contains(body, []byte("data:"))
}

// EndsEarly reports whether a stream whose last event is this one was closed in the middle of its output.
func EndsEarly(last []byte) bool {
	has := func(text string) bool { return bytes.Contains(last, []byte(text)) }
	if rest, named := bytes.CutPrefix(last, []byte("event: ")); named {
		line, _, _ := bytes.Cut(rest, []byte("\n"))
		switch name := string(bytes.TrimSpace(line)); name {
		case "response.completed", "response.incomplete", "response.failed", "response.cancelled", "response.done":
			return false
		default:
			return name == "message_start" || strings.HasPrefix(name, "content_block_") || strings.HasPrefix(name, "response.")
		}
	}
	if Unusual(last, `_reason"`, "null", `""`) || Unusual(last, `"usage"`, "null") || has(`Reason"`) {
		return false
	}
	return has(`"delta"`) || has(`"finish_reason"`) || has(`"candidates"`) || has(`"content_block_`) || has(`"done":false`) ||
		has(`"contentBlockIndex"`)
}

// IsFinalEvent reports whether clients stop reading a stream at this event, without waiting for the end of the body.
func IsFinalEvent(event []byte) bool {
	firstLine, _, _ := bytes.Cut(event, []byte("\n"))
	field, value, _ := bytes.Cut(firstLine, []byte(":"))
	switch name := string(bytes.TrimSpace(value)); string(field) {
	case "data":
		return name == "[DONE]"
	case "event":
		return name == "message_stop" || name == "response.completed" || name == "response.incomplete"
	}
	return bytes.Contains(event, []byte(`"done":true`)) // Ollama
}
