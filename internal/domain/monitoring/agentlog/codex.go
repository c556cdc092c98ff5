package agentlog

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/url"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/wire/toolcall"
)

// codexState is what a Codex log has said about its commands. Codex logs a command twice: as the model's call or as a
// part of its script, and in newer versions again when it has run.
type codexState struct {
	hasHeader bool
	script    uint64          // the key of the latest script, or 0
	callIDs   map[uint64]int  // by a hash of the ID, how many calls have had it
	commands  map[uint64]bool // hashes of the commands that scripts have spelled out
	runs      map[uint64]int  // of `codex exec`, by a hash of the session
}

// codexPayload has the members of all payloads, and of the item in an event, that this package reads.
type codexPayload struct {
	Type      text           `json:"type"`
	ID        text           `json:"id"`
	SessionID text           `json:"session_id"`
	Folder    text           `json:"cwd"`
	CallID    text           `json:"call_id"`
	Name      text           `json:"name"`
	Namespace text           `json:"namespace"`
	Arguments jsontext.Value `json:"arguments"`
	Input     jsontext.Value `json:"input"`
	Action    jsontext.Value `json:"action"`
	Item      jsontext.Value `json:"item"`
	Command   jsontext.Value `json:"command"`
	Source    text           `json:"source"`
}

func isCodexRecord(r *record) bool {
	switch r.Type {
	case "session_meta", "turn_context", "response_item", "event_msg":
		return r.Payload != nil
	}
	return false
}

func (l *sessionLog) addCodexRecord(r *record) (ok bool) {
	var p codexPayload
	if !decode(r.Payload, &p) {
		return false
	}
	switch r.Type {
	case "session_meta":
		if !l.codex.hasHeader { // A fork copies its parent's header after its own.
			l.startSession(string(cmp.Or(p.SessionID, p.ID)))
		}
		l.codex.hasHeader = true
		l.noteFolder(string(p.Folder))
	case "turn_context":
		l.noteFolder(string(p.Folder))
	case "response_item":
		return l.addCodexItem(&p)
	case "event_msg":
		return l.addCodexEvent(&p)
	}
	return true
}

func (l *sessionLog) addCodexItem(p *codexPayload) (ok bool) {
	call := &toolcall.Call{ID: string(cmp.Or(p.CallID, p.ID)), Name: string(p.Name)}
	switch p.Type {
	case "function_call":
		call.Arguments = p.Arguments
	case "custom_tool_call":
		call.Arguments = p.Input
	case "local_shell_call":
		call.Name = "local_shell"
		call.Arguments = p.Action
	default:
		l.passOver("response_item/" + p.Type)
		return true
	}
	if call.Name == "" || call.Arguments == nil {
		return false
	}
	var quoted string
	if call.Arguments.Kind() == '"' && decode(call.Arguments, &quoted) {
		call.Arguments = []byte(quoted)
	}
	if strings.HasPrefix(string(p.Namespace), "mcp__") {
		call.Name = strings.TrimSuffix(string(p.Namespace), "__") + "__" + call.Name
	}
	hashedID := l.scanner.hash(call.ID)
	l.codex.callIDs[hashedID]++
	call.ID = qualifyCallID(call.ID, strconv.Itoa(l.codex.callIDs[hashedID]))
	if p.Type == "custom_tool_call" && call.Name == correction.ScriptTool {
		l.addScript(call)
	} else {
		l.addCall(call)
	}
	l.rememberOriginal(call)
	return true
}

// addScript counts a script as one call. It checks the commands that the script spells out one by one, as a hook would.
func (l *sessionLog) addScript(call *toolcall.Call) {
	key, _ := l.countCall(call)
	l.codex.script = key
	commands, rest := splitScript(string(call.Arguments))
	for _, command := range commands {
		l.codex.commands[l.scanner.hash(command.Text)] = true
		part := newCall("exec_command", command, l.folders)
		l.classify(key, part)
		l.rememberOriginal(part)
	}
	l.classify(key, &toolcall.Call{Name: call.Name, Arguments: []byte(rest), Folders: l.folders})
}

// addCodexEvent checks a command that has run, unless the log has already shown it. A script may have computed it.
func (l *sessionLog) addCodexEvent(p *codexPayload) (ok bool) {
	if p.Type == "item_completed" {
		item := p.Item
		p = &codexPayload{}
		if !decode(item, p) {
			return false
		}
	}
	if p.Type != "CommandExecution" && p.Type != "exec_command_end" {
		return true
	}
	id := string(cmp.Or(p.CallID, p.ID))
	if p.Source == "user_shell" || l.codex.callIDs[l.scanner.hash(id)] > 0 {
		return true
	}
	var argv []string
	if !decode(p.Command, &argv) || len(argv) == 0 {
		return false
	}
	last := argv[len(argv)-1]
	if l.codex.commands[l.scanner.hash(last)] {
		return true
	}
	folders := l.folders
	folders.Working = cmp.Or(parseFolder(string(p.Folder)), folders.Working)
	call := newCall("shell", map[string][]string{"command": argv}, folders)
	if len(argv) == 3 && (argv[1] == "-c" || argv[1] == "-lc") && strings.HasSuffix(argv[0], "sh") {
		call = newCall("exec_command", shellCommand{Text: last}, folders)
	}
	call.ID = id
	if l.codex.script == 0 {
		l.addCall(call)
	} else {
		l.classify(l.codex.script, call)
	}
	l.rememberOriginal(call)
	return true
}

// parseFolder returns the path of a folder that may be written as a file URL.
func parseFolder(folder string) string {
	address, err := url.Parse(folder)
	if err != nil || address.Scheme != "file" {
		return folder
	}
	return address.Path
}

func newCall(name string, arguments any, folders toolcall.Folders) *toolcall.Call {
	encoded, _ := json.Marshal(arguments, lenient) // They have only strings.
	return &toolcall.Call{Name: name, Arguments: encoded, Folders: folders}
}
