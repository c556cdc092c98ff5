package hook

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"

	"andon/internal/lib/agenttool"
	"andon/internal/lib/jsonlimit"
	"andon/internal/wire/toolcall"
)

// MaxName is the size limit, in bytes, of the ID of a session or a subagent, and of the name of a model or a tool.
// The setting gateway.max_body limits the whole check.
const MaxName = 512

// allowSurrogates accepts the unpaired surrogates that JavaScript lets through from a prompt.
var allowSurrogates = jsontext.AllowInvalidUTF8(true)

// Check is a question about a prompt or about tool calls, whichever hook has sent it.
type Check struct {
	Event    Event
	Session  string // may be empty in Anthropic's frames
	Subagent string // empty for the main agent
	Parent   string // the session that has started this one, if the check says so
	Model    string // empty if the check names none

	Prompts []string        // the texts of the event Prompt
	Calls   []toolcall.Call // the calls of the event ToolCall
	IsMCP   bool            // the event says that an MCP server has the tool, whatever its name is

	sender         Name // whose answers the sender understands; empty for the agent of the route
	asksPermission bool // the event is PermissionRequest, which has an answer of its own
}

// agentCheck has the fields of an agent's check that Andon reads. Their types are checked only once the event is
// known, because the event decides the form of a refusal.
type agentCheck struct {
	Event     string         `json:"hook_event_name"`
	Session   jsontext.Value `json:"session_id"`
	Subagent  jsontext.Value `json:"agent_id"`
	Model     jsontext.Value `json:"model"`
	Prompt    jsontext.Value `json:"prompt"`
	ToolName  jsontext.Value `json:"tool_name"`
	ToolInput jsontext.Value `json:"tool_input"`
	CallID    jsontext.Value `json:"tool_use_id"`
	Folder    jsontext.Value `json:"cwd"`
	MCP       jsontext.Value `json:"mcp_context"`

	Transcript  jsontext.Value `json:"transcript_path"`
	ParentAgent jsontext.Value `json:"parent_agent_id"`
}

// Read parses an agent's check. The result has the event also if there is an error. Errors never quote the check.
// The error for a check with too many values is a [*jsonlimit.Error].
func (n Name) Read(body []byte) (Check, error) {
	body = convertToUTF8(body)
	if err := jsonlimit.Document.Check(body); err != nil {
		return n.skimCheck(body), err
	}
	var sent agentCheck
	if json.Unmarshal(body, &sent, allowSurrogates) != nil {
		return Check{}, errors.New("it is not a valid JSON object with a string in hook_event_name")
	}
	check := Check{Event: n.findEvent(sent.Event)}
	if !n.isUsualSpelling(sent.Event) {
		err := n.readOtherSpelling(body, &sent, &check)
		if err != nil {
			return check, err
		}
	}
	err := sent.readNames(&check)
	if check.Event == Other { // It may still name the session's model.
		return check, nil
	}
	if err != nil {
		return check, err
	}
	if check.Event == Prompt {
		err = sent.readPrompt(&check)
	} else {
		err = sent.readToolCall(&check)
	}
	return check, err
}

// skimCheck returns the event of a check that is too large to decode, and its session if that is valid.
func (n Name) skimCheck(body []byte) Check {
	var event struct {
		Name string `json:"hook_event_name"`
	}
	skim(body, &event)
	check := Check{Event: n.findEvent(event.Name)}
	if !n.isUsualSpelling(event.Name) && !isReport(simplifyName(event.Name)) { // It may have a tool or a prompt.
		check = Check{Event: Unreadable, sender: n.findSender(event.Name)}
	}
	var ids struct { // They are read separately, so that an ID of the wrong type cannot hide the event.
		Session  string `json:"session_id"`
		Subagent string `json:"agent_id"`
	}
	skim(body, &ids)
	if ids.Session != "" && max(len(ids.Session), len(ids.Subagent)) <= MaxName {
		check.Session = ids.Session
		check.Subagent = ids.Subagent
	}
	return check
}

// skim reads a few fields of a check that is too large to decode, because its event still decides the answer. Looking
// for duplicate names would keep all names in memory. The fields of a malformed check may stay empty.
func skim(body []byte, fields any) {
	_ = json.Unmarshal(body, fields, allowSurrogates, jsontext.AllowDuplicateNames(true))
}

func (sent *agentCheck) readNames(check *Check) (err error) {
	check.Session, err = readName("session_id", sent.Session)
	if err != nil {
		return err
	}
	if check.Session == "" {
		return errors.New("session_id is missing")
	}
	check.Subagent, err = readName("agent_id", sent.Subagent)
	if err != nil {
		return err
	}
	if check.Subagent == check.Session { // Each subagent of Copilot CLI has a session of its own.
		check.Subagent = ""
		check.Parent, err = readName("parent_agent_id", sent.ParentAgent)
		if err != nil {
			return err
		}
	}
	model, err := readName("model", sent.Model)
	check.Model = strings.TrimSuffix(model, "[1m]") // With this, Claude Code only asks for a larger context.
	return err
}

func (sent *agentCheck) readPrompt(check *Check) error {
	var prompt string
	if sent.Prompt.Kind() != '"' || json.Unmarshal(sent.Prompt, &prompt, allowSurrogates) != nil {
		return errors.New("prompt is missing, or is not a string")
	}
	check.Prompts = []string{prompt}
	return nil
}

func (sent *agentCheck) readToolCall(check *Check) error {
	name, err := readName("tool_name", sent.ToolName)
	switch {
	case err != nil:
		return err
	case name == "":
		return errors.New("tool_name is missing")
	case len(sent.ToolInput) == 0:
		return errors.New("tool_input is missing")
	}
	if full := sent.nameByServer(); full != "" {
		name = full
		check.IsMCP = true
	}
	id, _ := readName("tool_use_id", sent.CallID) // No decision depends on the ID, so a bad one is ignored.
	check.Calls = []toolcall.Call{{ID: id, Name: name, Arguments: sent.ToolInput, Folders: sent.readFolders()}}
	return nil
}

// nameByServer returns the tool's whole name if Gemini CLI has shortened it and says which MCP server has it, or else "".
func (sent *agentCheck) nameByServer() string {
	var context struct {
		Server string `json:"server_name"`
		Tool   string `json:"tool_name"`
	}
	isShortened := bytes.Contains(sent.ToolName, []byte("..."))
	if !isShortened || json.Unmarshal(sent.MCP, &context, allowSurrogates) != nil || context.Server == "" || len(context.Server+context.Tool) > MaxName {
		return ""
	}
	return agenttool.NameMCPTool(string(GeminiCLI), context.Server, context.Tool)
}

// readName returns the string in a field, or "" if the field is missing or null.
func readName(field string, value jsontext.Value) (string, error) {
	var name string
	if len(value) > 0 && json.Unmarshal(value, &name, allowSurrogates) != nil {
		return "", fmt.Errorf("%s is not a string", field)
	}
	if len(name) > MaxName {
		return "", fmt.Errorf("%s has more than %d bytes", field, MaxName)
	}
	return name, nil
}
