package agentlog

import (
	"cmp"
	"encoding/json/jsontext"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"andon/internal/wire/toolcall"
)

// geminiChats is the folder with a project's logs. The logs of subagents are below it, in a folder named after their session.
const geminiChats = "chats"

func isGeminiRecord(r *record) bool {
	isHeader := r.SessionID != "" && (r.ProjectHash != "" || r.Type == "" && r.Messages.Kind() == '[')
	hasCalls := r.Message == nil && r.ToolCalls != nil && r.ID != ""
	return isHeader || hasCalls || r.Set.Kind() == '{'
}

// addGeminiRecord reads a header, a message or an update. Gemini CLI writes a message again whenever it changes.
//
// $rewindTo and $set can remove messages from the conversation, but their calls were made nonetheless, and so they count.
func (l *sessionLog) addGeminiRecord(r *record) (ok bool) {
	if r.SessionID != "" || l.session == "" {
		l.startGeminiSession(r)
	}
	messages := r.Messages
	if r.Set.Kind() == '{' {
		var update record
		if !decode(r.Set, &update) {
			return false
		}
		messages = update.Messages
	}
	if messages == nil {
		return l.addGeminiMessage(r)
	}
	return forEach(messages, l.addGeminiMessage)
}

func (l *sessionLog) startGeminiSession(header *record) {
	session := string(header.SessionID)
	chats := filepath.Dir(l.file.path)
	if absolute, err := filepath.Abs(chats); err == nil {
		chats = absolute
	}
	if header.Kind == "subagent" && filepath.Base(filepath.Dir(chats)) == geminiChats {
		session = filepath.Base(chats)
		chats = filepath.Dir(chats)
	}
	if l.session == "" && filepath.Base(chats) == geminiChats {
		l.folders.Working = readProjectRoot(filepath.Dir(chats))
	}
	l.startSession(session)
}

// readProjectRoot returns the working folder of a project's sessions, or "". The logs have only its hash.
func readProjectRoot(project string) string {
	file, err := openRegular(filepath.Join(project, ".project_root"))
	if err != nil {
		return ""
	}
	defer file.Close()
	root, err := io.ReadAll(io.LimitReader(file, 4096))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(root))
}

type geminiCall struct {
	ID        text           `json:"id"`
	Name      text           `json:"name"`
	Args      jsontext.Value `json:"args"`
	Timestamp text           `json:"timestamp"`
}

func (l *sessionLog) addGeminiMessage(message *record) (ok bool) {
	if message.ToolCalls == nil {
		return true
	}
	l.setTime(message.Timestamp)
	position := 0
	return forEach(message.ToolCalls, func(call *geminiCall) bool {
		position++
		if call.Name == "" || call.Args == nil {
			return false
		}
		l.setTime(call.Timestamp)
		id := qualifyCallID(cmp.Or(string(call.ID), strconv.Itoa(position)), string(message.ID))
		l.addCall(&toolcall.Call{ID: id, Name: string(call.Name), Arguments: call.Args})
		return true
	})
}
