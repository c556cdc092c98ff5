package sim

import "errors"

// Anthropic's text completions, the API before messages:
// https://docs.claude.com/en/api/complete.

func (c *call) textCompletion() {
	var q struct {
		Model     string `json:"model"`
		Prompt    string `json:"prompt"`
		Stream    bool   `json:"stream"`
		MaxTokens *int64 `json:"max_tokens_to_sample"`
	}
	if !c.read(&q) {
		return
	}
	p := &prompt{model: q.Model, stream: q.Stream, n: 1}
	switch {
	case q.Model == "":
		c.bad(errNoModel)
		return
	case q.MaxTokens == nil:
		c.bad(errors.New("max_tokens_to_sample: Field required"))
		return
	case c.bad(p.bound("max_tokens_to_sample", q.MaxTokens)):
		return
	}
	p.take("user", &text{s: q.Prompt, some: true})
	a, err := plan(p, c)
	if c.bad(err) {
		return
	}
	c.speak(a, &completeVoice{a}, p.stream)
}

// completeVoice writes an answer as a completion.
type completeVoice struct{ a *answer }

func (v *completeVoice) kind() []string { return typeSSE }

func (v *completeVoice) object(b []byte, says func([]byte) []byte, over bool) []byte {
	b = add(b, `{"type":"completion","id":"`, id{"compl_", v.a.seq}, `","completion":"`)
	b = append(says(b), `","stop_reason":`...)
	switch {
	case !over:
		b = append(b, "null"...)
	case v.a.why == finishLength:
		b = append(b, `"max_tokens"`...)
	default:
		b = append(b, `"stop_sequence"`...)
	}
	return append(quote(append(b, `,"model":`...), v.a.model), '}')
}

func (v *completeVoice) plain(b []byte) []byte { return v.object(b, v.a.says[0].appendAll, true) }

func (v *completeVoice) begin(o *stream) { o.err = o.f.FlushError() }

func (v *completeVoice) event(o *stream, says func([]byte) []byte, over bool) {
	o.buf = append(o.buf, "event: completion\ndata: "...)
	o.buf = append(v.object(o.buf, says, over), "\n\n"...)
}

func (v *completeVoice) piece(o *stream, i int) {
	v.event(o, func(b []byte) []byte { return v.a.says[0].appendPiece(b, i) }, false)
	o.emit()
}

func (v *completeVoice) end(o *stream) {
	v.event(o, func(b []byte) []byte { return b }, true)
	o.last(endComplete)
}

func (v *completeVoice) fail(o *stream, status int) {
	o.buf = append(o.buf, "event: error\ndata: "...)
	o.buf = append(anthropic.appendError(o.buf, status, "", v.a.seq), "\n\n"...)
	o.last(endComplete)
}
