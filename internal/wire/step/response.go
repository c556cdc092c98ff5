package step

import (
	"bytes"
	"strings"
)

// Response assembles the steps of one response. The zero value is ready, and must not be copied after its first use.
type Response struct {
	list  builder
	calls Calls

	hasItems   bool    // a stream of the Responses API has sent items, which its last event repeats
	unfinished builder // the text of the Responses API's current item, in case the stream ends before the item does
}

// ReadResponse returns the steps of a response that is not streamed. An error has none.
func ReadResponse(body []byte) []Step {
	var r Response
	r.Add(body)
	return r.Steps()
}

// Add reads a whole response, or the data of one event. Data that is no JSON becomes a text.
func (r *Response) Add(data []byte) {
	data = bytes.TrimSpace(data)
	if len(data) == 0 || string(data) == "[DONE]" {
		return
	}
	r.list.calls = &r.calls
	r.calls.Add(data)
	root, err := parseJSON(data)
	if err != nil {
		r.list.addStep(Step{Kind: Text, Text: string(data)})
	} else {
		replaceMedia(root, nil)
	}
	for _, event := range root.elements() {
		r.readEvent(event)
	}
	r.list.placeRemainingCalls()
}

// Steps returns the steps, also of a response that was cut short. Call it after the last Add.
func (r *Response) Steps() []Step {
	r.list.drafts = append(r.list.drafts, r.unfinished.drafts...)
	r.unfinished = builder{}
	r.calls.Finish()
	r.list.placeRemainingCalls()
	return r.list.finish()
}

func (r *Response) readEvent(event *value) {
	switch typ := event.findText("type", "event_type"); {
	case strings.HasPrefix(typ, "response."):
		r.readResponsesEvent(event, typ)
	case typ == "content_block_start":
		r.list.readContent(event.find("content_block"), Text)
	case typ == "step.start":
		r.list.endTexts()
		r.list.readMessage(event.find("step"), Text)
	case event.find("delta") != nil && typ != "message_delta":
		r.readDelta(event.find("delta"))
	default:
		r.readBody(event)
	}
}

// readDelta reads the next piece of a block of Anthropic, Converse or the Interactions API.
func (r *Response) readDelta(delta *value) {
	switch delta.findText("type") {
	case "input_json_delta", "arguments_delta", "signature_delta", "thought_signature", "citations_delta", "text_annotation_delta":
	default:
		if delta.find("citation") == nil {
			r.list.readContent(delta, Text)
		}
	}
}

func (r *Response) readResponsesEvent(event *value, typ string) {
	switch typ {
	case "response.output_text.delta", "response.refusal.delta":
		r.unfinished.addText(Text, event.findText("delta"))
	case "response.reasoning_summary_text.delta", "response.reasoning_text.delta":
		r.unfinished.addText(Reasoning, event.findText("delta"))
	case "response.output_item.done":
		r.hasItems = true
		r.unfinished = builder{}
		r.readItems(event.find("item"))
	case "response.completed", "response.incomplete", "response.failed":
		if output := event.find("response").find("output"); !r.hasItems && len(output.elements()) > 0 {
			r.unfinished = builder{}
			r.readItems(output)
		}
	}
}

// readBody reads a whole response, or an event that has the same form.
func (r *Response) readBody(body *value) {
	for _, choice := range body.find("choices", "candidates").elements() {
		r.list.choice = strings.TrimPrefix(choice.findText("index"), "0") // Gemini may omit index 0.
		r.list.readMessage(choice.find("delta", "message", "content", "text"), Text)
	}
	output := body.find("output", "steps", "outputs")
	switch {
	case body.find("message").isObject(): // Ollama's chat, or the start of Anthropic's stream
		r.list.readMessage(body.find("message"), Text)
	case output.find("message") != nil: // Converse
		r.list.readMessage(output.find("message"), Text)
	case output != nil:
		r.readItems(output)
	default: // Anthropic, or a plain completion
		r.list.addText(Reasoning, body.findText("thinking"))
		r.list.readContent(body.find("content", "response", "completion"), Text)
	}
}

func (r *Response) readItems(items *value) {
	for _, item := range items.elements() {
		r.list.endTexts()
		r.list.readMessage(item, Text)
	}
}
