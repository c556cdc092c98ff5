package hook

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"slices"

	"andon/internal/lib/jsonlimit"
	"andon/internal/wire/toolcall"
)

// Frame is a request of Anthropic's Inference Hooks. It leaves out the frame's source, which must not be trusted.
type Frame struct {
	Check
	Users []string // the actor's ID and email address, if they are known
}

// sentFrame has the fields of a frame that Andon reads. Their types are checked only once the frame's type is known,
// because a new type of frame may use the same names for other things.
type sentFrame struct {
	Type     string         `json:"type"`
	Actor    jsontext.Value `json:"actor"`
	Session  jsontext.Value `json:"session_id"`
	Model    jsontext.Value `json:"model"`
	Messages jsontext.Value `json:"messages"`
}

type frameMessage struct {
	Role    string       `json:"role"`
	Content []frameBlock `json:"content"`
}

// frameBlock is a content block. An unknown type of block guarantees nothing but its type.
type frameBlock struct {
	Type     string         `json:"type"`
	Text     jsontext.Value `json:"text"`
	Content  jsontext.Value `json:"content"`
	FileName jsontext.Value `json:"file_name"`
	ToolName jsontext.Value `json:"tool_name"`
	Input    jsontext.Value `json:"input"`
}

// ReadFrame parses a frame. A frame of an unknown type has the event Other, unless it ends in a prompt or a tool call.
// Errors never quote the frame.
// The error for a frame with too many values is a [*jsonlimit.Error].
func ReadFrame(body []byte) (Frame, error) {
	body = convertToUTF8(body)
	if err := jsonlimit.Document.Check(body); err != nil {
		var sent struct {
			Type string `json:"type"`
		}
		skim(body, &sent)
		event := findFrameEvent(sent.Type)
		if event == Other && !isReport(simplifyName(sent.Type)) { // It may have a tool or a prompt.
			event = Unreadable
		}
		return Frame{Event: event}, err
	}
	var sent sentFrame
	var frame Frame
	if json.Unmarshal(body, &sent, allowSurrogates) != nil {
		return frame, errors.New("it is not a valid JSON object with a string in type")
	}
	frame.Event = findFrameEvent(sent.Type)
	if frame.Event == Other {
		frame.Event = sent.inferEvent(body)
	}
	switch frame.Event {
	case Unreadable:
		return frame, errors.New("type is missing")
	case Other:
		return frame, nil
	}
	err := sent.readNames(&frame)
	if err != nil {
		return frame, err
	}
	var messages []frameMessage
	if sent.Messages.Kind() != '[' || json.Unmarshal(sent.Messages, &messages, allowSurrogates) != nil {
		return frame, errors.New("messages is missing, or is not a list of messages with content blocks")
	}
	if frame.Event == Prompt {
		frame.Prompts, err = readTranscript(messages)
	} else {
		frame.Calls, err = readPendingCalls(messages)
	}
	return frame, err
}

func findFrameEvent(frameType string) Event {
	switch frameType {
	case "":
		return Unreadable
	case "prompt":
		return Prompt
	case "tool_call":
		return ToolCall
	}
	return Other
}

// inferEvent returns what a frame of an unknown type asks about.
func (sent *sentFrame) inferEvent(body []byte) Event {
	frameType := simplifyName(sent.Type)
	var messages []frameMessage
	if isReport(frameType) || json.Unmarshal(sent.Messages, &messages, allowSurrogates) != nil || len(messages) == 0 {
		return readMembers(body).inferEvent(frameType)
	}
	last := messages[len(messages)-1]
	switch {
	case slices.ContainsFunc(last.Content, func(b frameBlock) bool { return b.Type == "tool_use" }):
		return ToolCall
	case last.Role == "user":
		return Prompt
	}
	return Other
}

func (sent *sentFrame) readNames(frame *Frame) (err error) {
	frame.Users, err = readActor(sent.Actor)
	if err != nil {
		return err
	}
	frame.Session, err = readName("session_id", sent.Session)
	if err != nil {
		return err
	}
	frame.Model, err = readName("model", sent.Model)
	return err
}

// readActor returns those of an actor's IDs that are not null.
func readActor(value jsontext.Value) ([]string, error) {
	var actor struct {
		ID    jsontext.Value `json:"id"`
		Email jsontext.Value `json:"email_address"`
	}
	if len(value) > 0 && json.Unmarshal(value, &actor, allowSurrogates) != nil {
		return nil, errors.New("actor is not an object")
	}
	id, err := readName("actor.id", actor.ID)
	if err != nil {
		return nil, err
	}
	email, err := readName("actor.email_address", actor.Email)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc([]string{id, email}, func(user string) bool { return user == "" }), nil
}

// readTranscript returns the texts that the model is about to read. Its tool calls have already run, so only their
// arguments matter.
func readTranscript(messages []frameMessage) ([]string, error) {
	var texts []string
	for _, message := range messages {
		for i := range message.Content {
			var err error
			texts, err = message.Content[i].appendTexts(texts)
			if err != nil {
				return nil, err
			}
		}
	}
	return texts, nil
}

func (b *frameBlock) appendTexts(texts []string) ([]string, error) {
	var fields []jsontext.Value
	switch b.Type {
	case "text":
		fields = []jsontext.Value{b.Text}
	case "attachment":
		fields = []jsontext.Value{b.FileName, b.Text}
	case "tool_result":
		fields = []jsontext.Value{b.Content}
	case "tool_use":
		return appendStrings(texts, b.Input), nil
	}
	for _, field := range fields {
		var text string
		if len(field) > 0 && json.Unmarshal(field, &text, allowSurrogates) != nil {
			return nil, errors.New("the text of a content block is not a string")
		}
		if text != "" {
			texts = append(texts, text)
		}
	}
	return texts, nil
}

// appendStrings appends all strings in a JSON value, including the names of its fields.
func appendStrings(texts []string, value jsontext.Value) []string {
	decoder := jsontext.NewDecoder(bytes.NewBuffer(value), allowSurrogates)
	for {
		token, err := decoder.ReadToken()
		if err != nil { // The value is valid, so this is its end.
			return texts
		}
		if token.Kind() == '"' {
			texts = append(texts, token.String())
		}
	}
}

// readPendingCalls returns the tool calls that wait for the verdict. Anthropic may one day send earlier turns too,
// whose calls have already run.
func readPendingCalls(messages []frameMessage) ([]toolcall.Call, error) {
	first := max(len(messages)-1, 0)
	for first > 0 && messages[first-1].Role != "user" {
		first--
	}
	var calls []toolcall.Call
	for _, message := range messages[first:] {
		for _, block := range message.Content {
			if block.Type != "tool_use" {
				continue
			}
			call, err := block.readCall()
			if err != nil {
				return nil, err
			}
			calls = append(calls, call)
		}
	}
	return calls, nil
}

func (b *frameBlock) readCall() (toolcall.Call, error) {
	name, err := readName("tool_name", b.ToolName)
	switch {
	case err != nil:
		return toolcall.Call{}, err
	case name == "":
		return toolcall.Call{}, errors.New("a tool call has no tool_name")
	case len(b.Input) == 0:
		return toolcall.Call{}, errors.New("a tool call has no input")
	}
	return toolcall.Call{Name: name, Arguments: b.Input}, nil
}

// Verdict is the body with which a frame is answered, always with status 200. It covers all tool calls of the frame.
type Verdict struct {
	Action    string `json:"action"`
	Reason    string `json:"deny_reason,omitzero"`
	RequestID string `json:"reference_id,omitzero"`
}

// The actions of a Verdict.
const (
	ActionAllow = "allow"
	ActionDeny  = "deny"
)

// Encode returns the verdict as JSON.
func (v Verdict) Encode() []byte {
	data, err := json.Marshal(v, allowSurrogates)
	if err != nil {
		panic("hook: " + err.Error()) // Every string can be encoded.
	}
	return data
}
