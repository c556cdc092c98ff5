package fault

import (
	"regexp"
	"slices"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/eventstream"
	"andon/internal/wire/scan"
)

// Limits on what is read of an error.
const (
	maxText  = 4096 // bytes of its messages
	maxCodes = 16
	maxDepth = 8
)

// report is what an error says about itself.
type report struct {
	codes []string // its codes and types, in lower case and without punctuation
	text  string   // its messages in lower case, one on each line

	isDisabled bool // A code or a finish reason says that the provider has disabled the account.

	name      string // see noteName
	parameter string // the JSON that says where in the request the mistake is
}

var punctuation = strings.NewReplacer("_", "", "-", "", " ", "")

func readReport(response Response) *report {
	r := new(report)
	name, _, _ := strings.Cut(response.Exception, ":")
	r.addCode(name)
	s := scan.New(response.Data)
	defer s.Free()
	r.readValue(s, 0)
	return r
}

func readExceptionName(frame []byte) string {
	headers, _, _ := eventstream.Split(frame)
	if name := eventstream.FindHeader(headers, eventstream.ExceptionType); len(name) > 0 {
		return string(name)
	}
	return string(eventstream.FindHeader(headers, ":error-code"))
}

// readValue reads a message, an error, or something that contains one. It skips what a response repeats of the request.
func (r *report) readValue(s *scan.Scanner, depth int) {
	switch kind := s.Kind(); {
	case depth > maxDepth:
		s.Skip()
	case kind == '"':
		r.addMessage(s.Word())
	case kind == '[':
		s.Elements(func() { r.readValue(s, depth+1) })
	default:
		s.Members(func(name []byte) { r.readMember(s, string(name), depth+1) })
	}
}

func (r *report) readMember(s *scan.Scanner, name string, depth int) {
	switch name {
	case "code", "type", "status", "status_code", "http_status_code", "originalStatusCode":
		if s.Kind() == 0 {
			r.addCode(string(s.Bytes(s.Skip())))
		} else {
			code := s.Word()
			r.addCode(code)
			r.noteName(name, code)
			r.isDisabled = r.isDisabled || wire.ClassifyErrorCode(code) == wire.FinishDisabled
		}
	case "finishReason", "finish_reason", "blockReason":
		r.addFinish(s.Word())
	case "param", "loc":
		value := s.Bytes(s.Skip())
		r.parameter += string(value[:min(len(value), maxText-len(r.parameter))])
	case "error", "errors", "last_error", "message", "Message", "msg", "detail", "choices", "candidates", "promptFeedback":
		r.readValue(s, depth)
	case "response", "interaction":
		s.Members(func(member []byte) { r.readMember(s, string(member), depth+1) })
	default:
		s.Skip()
	}
}

func (r *report) addCode(code string) {
	if code != "" && len(r.codes) < maxCodes {
		r.codes = append(r.codes, punctuation.Replace(strings.ToLower(code)))
	}
}

// addFinish notes a finish reason if it is the error of the response.
func (r *report) addFinish(reason string) {
	finish := wire.ClassifyFinish(reason)
	if finish == wire.FinishInvalid || finish == wire.FinishFailed || finish == wire.FinishDisabled {
		r.noteName("finish_reason", reason)
	}
	r.isDisabled = r.isDisabled || finish == wire.FinishDisabled
}

func (r *report) addMessage(message string) {
	if room := maxText - len(r.text); room > 0 {
		r.text += strings.ToLower(message[:min(len(message), room)]) + "\n"
	}
}

// hasCode reports whether one of the codes is this HTTP status, or contains one of the parts.
func (r *report) hasCode(status string, parts ...string) bool {
	return slices.ContainsFunc(r.codes, func(code string) bool { return code == status || containsAny(code, parts...) })
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// isLimit reports whether the error is about the account at the provider: its rate, its quota or its key.
func (r *report) isLimit() bool {
	return r.hasCode("429", "ratelimit", "toomanyrequests", "throttl", "resourceexhausted") ||
		r.hasCode("402", "quota", "billing", "usagelimit") ||
		r.hasCode("401", "authenticat", "apikey") ||
		r.hasCode("403", "permission", "accessdenied") ||
		containsAny(r.text, "rate limit", "ratelimit", "too many requests")
}

// isUnsupported reports whether the model exists, but not with the request's route, tools or routing options.
// OpenAI and OpenRouter give such errors the status and the code of a missing model.
func (r *report) isUnsupported() bool {
	return containsAny(r.text, "that support", "that can handle", "matching your", "allowed providers", "providers have been ignored",
		"only supported in", "not supported in", "not a chat model", "does not support")
}

// missingModel matches the sentences in which providers say that they do not have a model.
var missingModel = regexp.MustCompile(`(?m)` + strings.Join([]string{
	`\b(?:models?|deployment)[ :/]+(?:\S+ )?(?:is |was |has been |has )?(?:not found|(?:does )?not exist|doesn't exist|` +
		`no longer (?:available|offered|supported|served|exists)|deprecated|decommissioned|retired|discontinued|archived|reached (?:the|its) end)`,
	`\b(?:invalid|unknown|no such|not a valid|non-serverless) model(?:$|[:.]| name| id| ['"\x60])`,
	`\bmodel (?:identifier|id|name) is invalid`,
	`\bsupported (?:api )?model names are`,
	`\bno endpoints found for `,
	`^model: \S+$`,
}, "|"))

// isWithdrawal reports whether the error says that the provider does not have the model.
func (r *report) isWithdrawal() bool {
	if strings.Contains(r.text, "for api version") {
		return false // Gemini says the same about a model that only another version of its API has.
	}
	return slices.Contains(r.codes, "410") || slices.ContainsFunc(r.codes, isWithdrawalCode) || missingModel.MatchString(r.text)
}

func isWithdrawalCode(code string) bool {
	if code == "invalidmodel" || code == "unknownmodel" {
		return true
	}
	return containsAny(code, "model", "deployment") && containsAny(code, "notfound", "notexist", "notavailable", "decommission",
		"deprecat", "retire", "archive", "terminat", "discontinu", "sunset", "removed", "withdrawn")
}
