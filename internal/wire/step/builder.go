package step

import "strings"

// builder collects steps. It joins the pieces of the model's text, so that a stream gives the same steps as the whole
// message. The zero value is ready.
type builder struct {
	drafts []*draft
	open   map[channel]*draft // the texts that the next piece continues
	choice string             // which of several alternative responses is being read

	calls  *Calls // of the message that is being read; nil if the model did not write it
	placed int    // how many of them are in drafts
}

type channel struct {
	choice string
	kind   Kind
}

// draft is a step that may still change.
type draft struct {
	Step
	pieces strings.Builder // the rest of Text

	calls *Calls // for a call: where its final version is
	index int
}

// addStep adds a complete step. Text that follows begins a new step.
func (b *builder) addStep(s Step) {
	b.drafts = append(b.drafts, &draft{Step: s})
	b.endTexts()
}

func (b *builder) endTexts() { clear(b.open) }

// addText continues the model's text or reasoning. Any other text is a step of its own.
func (b *builder) addText(kind Kind, text string) {
	if text == "" {
		return
	}
	if kind != Text && kind != Reasoning {
		b.addStep(Step{Kind: kind, Text: text})
		return
	}
	if b.open == nil {
		b.open = map[channel]*draft{}
	}
	key := channel{b.choice, kind}
	if b.open[key] == nil {
		b.open[key] = &draft{Kind: kind}
		b.drafts = append(b.drafts, b.open[key])
	}
	b.open[key].pieces.WriteString(text)
}

// placeCall adds the next complete call, and reports whether there was one.
func (b *builder) placeCall() bool {
	if b.calls == nil || b.placed == b.calls.Len() {
		return false
	}
	b.drafts = append(b.drafts, &draft{calls: b.calls, index: b.placed})
	b.placed++
	b.endTexts()
	return true
}

func (b *builder) placeRemainingCalls() {
	for b.placeCall() {
	}
}

// finish returns the steps without empty texts. Each result gets the tool of its call.
func (b *builder) finish() []Step {
	var steps []Step
	tools := map[string]string{} // by the ID of the call
	for _, d := range b.drafts {
		s := d.finish()
		switch {
		case s.Kind == ToolCall && s.ID != "":
			tools[s.ID] = s.Tool
		case s.Kind == ToolResult && tools[s.ID] != "":
			s.Tool = tools[s.ID]
		}
		if s.Text != "" || s.Kind == ToolResult {
			steps = append(steps, s)
		}
	}
	return steps
}

func (d *draft) finish() Step {
	if d.calls != nil {
		return convertCall(d.calls.list[d.index])
	}
	s := d.Step
	s.Text = repairText(s.Text + d.pieces.String())
	if s.Kind == Text || s.Kind == Reasoning { // Some clients trim them.
		s.Text = strings.TrimSpace(s.Text)
	}
	return s
}
