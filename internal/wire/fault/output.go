package fault

import (
	"bytes"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Output says whether a response, or a stream so far, has given its caller anything. A later value outranks an earlier
// one, so the maximum of a stream's events describes the stream.
type Output uint8

// The values of Output.
const (
	OutputPending Output = iota // There is no output, and nothing says that the response is over.
	OutputMissing               // The response says that it is over, and has no output.
	OutputPresent               // It has text, reasoning, media or a tool call, or a token limit explains why it has none.
)

// FindOutput reads a whole response or the data of one event, up to its first output. Any text under an unknown name is
// output, and so is anything that it cannot parse. A new kind of output is therefore never taken for an empty response.
func FindOutput(data []byte) Output {
	if marker := bytes.TrimSpace(data); string(marker) == "[DONE]" || string(marker) == "]" { // These end a stream.
		return OutputMissing
	}
	s := scan.New(data)
	defer s.Free()
	search := outputSearch{s: s}
	hasOutput := search.readValue(nil, 0)
	switch {
	case hasOutput, search.needsNone, s.End() != nil:
		return OutputPresent
	case search.hasEnded:
		return OutputMissing
	}
	return OutputPending
}

type outputSearch struct {
	s         *scan.Scanner
	hasEnded  bool
	needsNone bool // The response has reached its token limit, or its request asked for no output.
	isInList  bool // The scanner is inside a list of outputs.
	isSettled bool // Output was found in such a list, so the rest is not read.
}

// readValue reads the value of a member, and reports whether it has output. The elements of a list have the list's name.
func (o *outputSearch) readValue(name []byte, depth int) (hasOutput bool) {
	s := o.s
	switch kind := s.Kind(); {
	case depth > maxDepth:
		s.Skip()
		return true
	case isMetadata(name), isAssessment(name):
		s.Skip()
	case kind == '"':
		return o.readText(name)
	case kind == '[':
		s.Array()
		for !o.isSettled && s.Element() {
			hasOutput = o.readValue(name, depth+1) || hasOutput
		}
	case kind == '{':
		return o.readObject(depth)
	case kind == 't' && string(name) == "done":
		o.hasEnded = true
		s.Skip()
	default:
		s.Skip()
	}
	return hasOutput
}

// readObject reports whether an object has output. If it has a list of outputs, only that list counts, because the
// other members can repeat the request.
func (o *outputSearch) readObject(depth int) bool {
	s := o.s
	s.Object()
	isInList := o.isInList
	var hasList, hasOtherText bool
	for !o.isSettled {
		name, exists := s.Member()
		if !exists {
			return hasOtherText && !hasList
		}
		isList := isOutputList(name) && s.Kind() == '['
		o.isInList = isInList || isList
		hasOutput := o.readValue(name, depth+1)
		o.isInList = isInList
		hasList = hasList || isList
		hasOtherText = hasOtherText || hasOutput
		if hasOutput && (isInList || isList) {
			o.isSettled = true
		}
	}
	return true
}

func (o *outputSearch) readText(name []byte) (isOutput bool) {
	switch {
	case string(name) == "type" || string(name) == "event_type":
		kind := o.s.Word()
		o.hasEnded = o.hasEnded || kind == "message_stop" || strings.HasSuffix(kind, "complete") || strings.HasSuffix(kind, ".completed")
		return strings.Contains(kind, "call") || strings.Contains(kind, "tool")
	case string(name) == "status":
		status := o.s.Word()
		o.needsNone = o.needsNone || explainsMissingOutput(status)
		return false
	case bytes.HasSuffix(name, []byte("reason")) || bytes.HasSuffix(name, []byte("Reason")):
		reason := o.s.Word()
		o.hasEnded = o.hasEnded || reason != ""
		o.needsNone = o.needsNone || explainsMissingOutput(reason)
		return false
	}
	isEmpty := bytes.HasPrefix(o.s.Rest(), []byte(`""`))
	isOutput = !isEmpty && !isLabel(name) && !isSignature(name)
	if isOutput && o.isInList {
		o.isSettled = true // The text can be most of the response, so it is not read.
		return true
	}
	o.s.Skip()
	return isOutput
}

// explainsMissingOutput reports whether a finish reason or a status is a token limit, or answers a request that only
// loads or unloads a model at Ollama.
func explainsMissingOutput(reason string) bool {
	return wire.ClassifyFinish(reason) == wire.FinishLimit || reason == "load" || reason == "unload"
}

// isOutputList reports whether APIs put all of a model's output into a list of this name.
func isOutputList(name []byte) bool {
	switch string(name) {
	case "choices", "candidates", "output", "outputs", "steps":
		return true
	}
	return false
}

// isAssessment reports whether a member only says something about the output.
func isAssessment(name []byte) bool {
	switch string(name) {
	case "safetyRatings", "safety_ratings", "finishMessage", "finish_message", "blockReasonMessage", "block_reason_message",
		"citationMetadata", "citation_metadata", "groundingMetadata", "grounding_metadata", "urlContextMetadata", "url_context_metadata",
		"logprobsResult", "logprobs_result", "modelStatus", "model_status": // Gemini
		return true
	case "stop_sequence", "stop_details", "container", "context_management", "diagnostics": // Anthropic
		return true
	case "logprobs", "metrics", "performanceConfig", "serviceTier", "trace":
		return true
	}
	return false
}

func isSignature(name []byte) bool {
	return string(name) == "signature" || bytes.HasSuffix(name, []byte("Signature"))
}
