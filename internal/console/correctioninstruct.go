package console

import (
	"andon/correction"
)

var instructAction = correctionAction{Name: "instruct", Label: "Change system prompt", Summary: "Add or replace text", Icon: "note", Fields: []correctionField{
	{Name: "instruction", Label: "New text", Wide: true, Help: "The text goes after the application’s own system prompt, unless you enter a text to replace."},
	{Name: "replaced", Label: "Text to replace (optional)", Wide: true, Help: "The match is exact. To delete this text, leave “New text” empty."},
	{Name: "unseen", Label: "Stored prompts, batches and realtime sessions", Wide: true, Options: []choice{{"", "Refuse"}, {"pass", "Serve without the change"}}},
}}

func (f *correctionForm) readInstruction() *correction.Instruction {
	readText := func(name string) string { return normalizeTextArea(f.read(name)) }
	text, old := readText("instruction"), readText("replaced")
	f.require(text+old != "", "Enter the text")
	if old == "" {
		return &correction.Instruction{Add: text, Unseen: f.read("unseen")}
	}
	return &correction.Instruction{Replace: []correction.Replacement{{Old: old, New: text}}, Unseen: f.read("unseen")}
}
