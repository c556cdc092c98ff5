package agentlog

import (
	"cmp"

	"github.com/go-json-experiment/json/jsontext"

	"andon/internal/wire/toolcall"
)

func isClaudeRecord(r *record) bool {
	switch r.Type {
	case "user", "assistant":
		return r.Message.Kind() == '{' || r.SessionID != "" && r.Message != nil
	case "summary": // Older versions wrote files that have nothing else.
		return r.LeafUUID != ""
	case "file-history-snapshot":
		return r.MessageID != ""
	case "mode", "queue-operation", "last-prompt":
		return r.SessionID != ""
	}
	return false
}

func (l *sessionLog) addClaudeRecord(r *record) (ok bool) {
	if r.Type != "user" && r.Type != "assistant" {
		return true
	}
	l.startSession(cmp.Or(string(r.SessionID), l.session))
	if r.Type == "user" {
		return true
	}
	l.folder = cmp.Or(string(r.Folder), l.folder)
	l.subagent = ""
	if r.IsSidechain.Kind() == 't' { // Older versions wrote the calls of subagents between those of their parent.
		l.subagent = "agent-" + string(r.AgentID)
	}
	var message struct {
		Content jsontext.Value `json:"content"`
	}
	if !decode(r.Message, &message) {
		return false
	}
	if message.Content.Kind() == '"' {
		return true
	}
	return forEach(message.Content, l.addClaudeBlock)
}

type claudeBlock struct {
	Type  text           `json:"type"`
	ID    text           `json:"id"`
	Name  text           `json:"name"`
	Input jsontext.Value `json:"input"`
}

func (l *sessionLog) addClaudeBlock(block *claudeBlock) (ok bool) {
	if block.Type != "tool_use" {
		return true
	}
	if block.Name == "" || block.Input == nil {
		return false
	}
	l.addCall(&toolcall.Call{ID: string(block.ID), Name: string(block.Name), Arguments: block.Input})
	return true
}
