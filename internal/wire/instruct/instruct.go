// Package instruct changes the system prompt in a request body, and leaves all other bytes as they are.
package instruct

import (
	"bytes"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/gemini"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/jsonedit"
	"andon/internal/wire/ollama"
	"andon/internal/wire/openai"
	"andon/internal/wire/scan"
)

// maxGrowth limits how many bytes replacements add to one request, because a short text can occur very often.
const maxGrowth = 1 << 20

// layout says where an API keeps system text. Added text goes into member, or into messages if there is none.
type layout struct {
	member   string // holds the system prompt
	messages string // holds messages, which can have the role system or developer
	parts    bool   // member is an object with parts, and has a second spelling
	blocks   bool   // member is a list of blocks without a type
}

func findLayout(api string) layout {
	switch api {
	case openai.Chat, ollama.Chat:
		return layout{messages: "messages"}
	case openai.Responses, openai.Compact:
		return layout{member: "instructions", messages: "input"}
	case anthropic.Messages:
		return layout{member: "system", messages: "messages"}
	case bedrock.Converse:
		return layout{member: "system", messages: "messages", blocks: true}
	case gemini.Generate, gemini.Stream:
		return layout{member: "systemInstruction", parts: true}
	case interactions.API:
		return layout{member: "system_instruction"}
	case ollama.Generate:
		return layout{member: "system"}
	}
	return layout{}
}

// FindAccess says whether Apply can change the system prompt of a request.
func FindAccess(rt *wire.Route, e *wire.Envelope) correction.PromptAccess {
	switch rt.Op {
	case wire.OpGenerate:
		if e.Stored || e.OwnTemplate || e.Features&wire.StoredPrompt == wire.StoredPrompt || findLayout(bedrock.FormatOf(*rt)) == (layout{}) {
			return correction.PromptUnseen
		}
		return correction.PromptEditable
	case wire.OpRun, wire.OpBatch, wire.OpRealtime:
		onlyRunsCode := rt.Op == wire.OpRun && rt.Features&correction.CodeExecution != 0
		if !onlyRunsCode && rt.Features&correction.Embeddings == 0 && !strings.HasSuffix(e.Endpoint, "/embeddings") {
			return correction.PromptUnseen
		}
	}
	return correction.PromptNone
}

// Apply returns a body that its wire has accepted, with the instructions applied. Replacements never see
// added or replaced text. api is the result of [bedrock.FormatOf].
// ok is false if the system prompt has an unknown form or would grow too much.
func Apply(api string, body []byte, all ...*correction.Instruction) (changed []byte, ok bool) {
	var ed editor
	var added []string
	for _, in := range all {
		ed.replacements = append(ed.replacements, in.Replace...)
		if in.Add != "" {
			added = append(added, in.Add)
		}
	}
	ed.added = strings.Join(added, "\n\n")
	at := findLayout(api)
	if at.parts && jsonedit.FindMember(body, "system_instruction").End > 0 {
		at.member = "system_instruction"
	}
	if len(ed.replacements) > 0 {
		body = jsonedit.EditMember(body, at.member, ed.replaceInContent)
		body = jsonedit.EditMember(body, at.messages, func(list []byte) []byte { return jsonedit.EditElements(list, ed.replaceInMessage) })
	}
	switch {
	case ed.added == "":
	case at.parts:
		body = jsonedit.EditMember(body, at.member, ed.addPart)
	case at.blocks:
		body = jsonedit.EditMember(body, at.member, ed.addBlock)
	case at.member != "":
		body = jsonedit.EditMember(body, at.member, ed.addToContent)
	default:
		body = jsonedit.EditMember(body, at.messages, ed.addToMessages)
	}
	return body, !ed.failed
}

// Contains reports whether a text occurs in one of the values that [wire.Envelope.System] points to.
func Contains(system []byte, text string) bool {
	ed := editor{replacements: []correction.Replacement{{Old: text}}}
	return !bytes.Equal(ed.replaceInContent(system), system)
}

// editor changes JSON values. Its methods return the new value, and never write to the old one.
type editor struct {
	added        string
	replacements []correction.Replacement
	growth       int
	depth        int
	failed       bool
}

func isSystemMessage(message []byte) bool {
	role := jsonedit.ReadText(message, "role")
	return strings.EqualFold(role, "system") || strings.EqualFold(role, "developer")
}

func (ed *editor) replaceInMessage(message []byte) []byte {
	if !isSystemMessage(message) {
		return message
	}
	return ed.replaceInContent(message)
}

// replaceInContent takes a string, a list of parts, or an object that holds one of these.
func (ed *editor) replaceInContent(value []byte) []byte {
	const maxDepth = 6 // No API nests deeper, and each level reads the value again.
	ed.depth++
	defer func() { ed.depth-- }()
	switch kind := jsonedit.ReadKind(value); {
	case ed.depth > maxDepth:
		ed.failed = true
	case kind == '"':
		return ed.replaceInString(value)
	case kind == '[':
		return jsonedit.EditElements(value, func(part []byte) []byte {
			next := ed.replaceInContent(part)
			if !bytes.Equal(next, part) && jsonedit.ReadText(part, "text") != "" && strings.TrimSpace(jsonedit.ReadText(next, "text")) == "" {
				return nil // Anthropic rejects a blank text block.
			}
			return next
		})
	case kind == '{':
		for _, name := range [...]string{"content", "parts", "text", "guardContent"} {
			value = jsonedit.EditMember(value, name, func(old []byte) []byte {
				next := ed.replaceInContent(old)
				switch {
				case string(next) != "[]" || bytes.Equal(next, old):
					return next
				case name == "parts": // Providers reject a message without any part.
					return []byte(`[{"text":""}]`)
				}
				return []byte(`""`)
			})
		}
	}
	return value
}

// replaceInString matches the decoded text, and keeps the escapes of everything that it does not replace.
func (ed *editor) replaceInString(quoted []byte) []byte {
	text := string(scan.AppendText(nil, quoted))
	next := make([]int, len(ed.replacements)) // where each text occurs next; -1 if it does not
	for i, r := range ed.replacements {
		next[i] = strings.Index(text, r.Old)
	}
	out, raw := []byte{'"'}, quoted[1:]
	for done := 0; !ed.failed; {
		first := -1
		for i, r := range ed.replacements {
			if next[i] >= 0 && next[i] < done {
				if next[i] = strings.Index(text[done:], r.Old); next[i] >= 0 {
					next[i] += done
				}
			}
			if next[i] >= 0 && (first < 0 || next[i] < next[first]) {
				first = i
			}
		}
		if first < 0 {
			break
		}
		r, kept := ed.replacements[first], measureEncoded(raw, text[done:next[first]])
		out = append(append(out, raw[:kept]...), escapeText(r.New)...)
		raw, done = raw[kept+measureEncoded(raw[kept:], r.Old):], next[first]+len(r.Old)
		ed.growth += len(r.New) - len(r.Old)
		ed.failed = ed.growth > maxGrowth
	}
	return append(out, raw...)
}

// wrapAdded returns the added text as a JSON string between two pieces of JSON.
func (ed *editor) wrapAdded(before, after string) []byte {
	return append(wire.AppendString([]byte(before), ed.added), after...)
}

// addToContent adds the text to a string or to a list of typed blocks.
func (ed *editor) addToContent(value []byte) []byte {
	switch kind := jsonedit.ReadKind(value); {
	case kind == 'n' || string(value) == `""`:
		return ed.wrapAdded("", "")
	case kind == '"':
		return slices.Concat(value[:len(value)-1], escapeText("\n\n"+ed.added), []byte{'"'})
	case kind == '[':
		return jsonedit.AppendItem(value, ed.wrapAdded(`{"type":"text","text":`, "}"))
	}
	ed.failed = true
	return value
}

// addPart adds the text to Gemini's system instruction.
func (ed *editor) addPart(content []byte) []byte {
	if jsonedit.ReadKind(content) == 'n' {
		content = []byte("{}")
	}
	ed.failed = ed.failed || jsonedit.ReadKind(content) != '{'
	return jsonedit.EditMember(content, "parts", func(parts []byte) []byte {
		if kind := jsonedit.ReadKind(parts); kind == 'n' {
			parts = []byte("[]")
		} else if kind != '[' { // The API also accepts a single part.
			parts = jsonedit.AppendItem([]byte("[]"), parts)
		}
		return jsonedit.AppendItem(parts, ed.wrapAdded(`{"text":`, "}"))
	})
}

// addBlock adds the text to the system prompt of Bedrock's Converse API.
func (ed *editor) addBlock(list []byte) []byte {
	if kind := jsonedit.ReadKind(list); kind == 'n' {
		list = []byte("[]")
	} else if kind != '[' {
		ed.failed = true
		return list
	}
	return jsonedit.AppendItem(list, ed.wrapAdded(`{"text":`, "}"))
}

// addToMessages adds the text to the last leading system message, or else as a new first message.
func (ed *editor) addToMessages(list []byte) []byte {
	messages := jsonedit.ListElements(list)
	if len(messages) == 0 { // Ollama then only loads the model, and other providers reject the request.
		ed.failed = ed.failed || jsonedit.ReadKind(list) != '[' && jsonedit.ReadKind(list) != 'n'
		return list
	}
	var last scan.Span
	for _, at := range messages {
		if !isSystemMessage(list[at.Start:at.End]) {
			break
		}
		last = at
	}
	if last.End == 0 {
		return slices.Concat(ed.wrapAdded(`[{"role":"system","content":`, "},"), list[1:])
	}
	return slices.Concat(list[:last.Start], jsonedit.EditMember(list[last.Start:last.End], "content", ed.addToContent), list[last.End:])
}
