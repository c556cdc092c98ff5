package agentlog

import (
	"cmp"
	"encoding/json/jsontext"
	"slices"

	"andon/internal/wire/toolcall"
)

func isClaudeRecord(r *record) bool {
	switch r.Type {
	case "user", "assistant":
		return r.Message.Kind() == '{' || r.SessionID != "" && r.Message != nil
	case "system":
		return r.OutputSessionID != ""
	case "progress":
		return r.Data.Kind() == '{' && r.SessionID != ""
	case "summary": // Older versions wrote files that have nothing else.
		return r.LeafUUID != ""
	case "file-history-snapshot":
		return r.MessageID != ""
	case "mode", "queue-operation", "last-prompt":
		return r.SessionID != ""
	}
	return false
}

// maxSubagentDepth limits how deeply the records of subagents may be nested, because each level is decoded again.
const maxSubagentDepth = 8

// addClaudeRecord reads a record of a session's log, or of the output of `claude --print`.
func (l *sessionLog) addClaudeRecord(r *record) (ok bool) {
	if !slices.Contains([]text{"user", "assistant", "system", "progress"}, r.Type) {
		return true
	}
	l.startSession(cmp.Or(string(r.SessionID), string(r.OutputSessionID), l.session))
	l.subagent = string(r.ParentCallID)
	if r.IsSidechain.Kind() == 't' { // Older versions wrote the calls of subagents between those of their parent.
		l.subagent = "agent-" + string(r.AgentID)
	}
	return l.addClaudeCalls(r, 0)
}

// addClaudeCalls reads the calls in a record that is nested in depth other records.
func (l *sessionLog) addClaudeCalls(r *record, depth int) (ok bool) {
	l.noteFolder(string(r.Folder))
	switch r.Type {
	case "assistant":
		return l.addClaudeMessage(r)
	case "progress":
		return l.addClaudeProgress(r, depth)
	}
	l.passOver(r.Type)
	return true
}

// addClaudeProgress reads the record of a subagent, which some versions wrap in a record of its parent.
func (l *sessionLog) addClaudeProgress(r *record, depth int) (ok bool) {
	var data, nested record
	if depth == maxSubagentDepth || !decode(r.Data, &data) {
		return false
	}
	if data.Type != "agent_progress" && data.Type != "skill_progress" {
		l.passOver("progress/" + data.Type)
		return true
	}
	if !decode(data.Message, &nested) {
		return false
	}
	l.subagent = "agent-" + string(data.AgentID)
	l.setTime(nested.Timestamp)
	return l.addClaudeCalls(&nested, depth+1)
}

// addClaudeMessage reads the calls in a message of the model.
func (l *sessionLog) addClaudeMessage(r *record) (ok bool) {
	var message struct {
		ID      text           `json:"id"`
		Content jsontext.Value `json:"content"`
	}
	if !decode(r.Message, &message) {
		return false
	}
	if message.Content.Kind() == '"' {
		return true
	}
	return forEach(message.Content, func(block *claudeBlock) bool { return l.addClaudeBlock(message.ID, block) })
}

type claudeBlock struct {
	Type  text           `json:"type"`
	ID    text           `json:"id"`
	Name  text           `json:"name"`
	Input jsontext.Value `json:"input"`
}

func (l *sessionLog) addClaudeBlock(messageID text, block *claudeBlock) (ok bool) {
	if block.Type != "tool_use" {
		l.passOver("content/" + block.Type)
		return true
	}
	if block.Name == "" || block.Input == nil {
		return false
	}
	l.addCall(&toolcall.Call{ID: qualifyCallID(string(block.ID), string(messageID)), Name: string(block.Name), Arguments: block.Input})
	return true
}
