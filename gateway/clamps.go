package gateway

import (
	"bytes"
	"errors"
	"net/http"
	"slices"

	"github.com/go-json-experiment/json/jsontext"

	"andon/wire"
)

// change returns the changes that the corrections in force require. It is empty where the
// request already complies.
func (x limitStage) change() wire.Change {
	v, e := &x.verdict, &x.env
	ch := without(v)
	if n := v.OutputTokens; n > 0 && (e.MaxTokens == 0 || e.MaxTokens > n || e.Advice > max(n, wire.MinThinking)) && x.rt.Op == wire.OpGenerate {
		ch.OutputTokens = n
	}
	if n := v.OutputTokens; n > 0 && x.oldBound && e.Unbounded { // even if the caller gives a value in a member that the provider may ignore
		ch.OutputTokens, ch.OldBound = n, true
	}
	if n := v.Choices; n > 0 && e.Choices > n {
		ch.Choices = n
	}
	if n := v.ReasoningTokens; n != 0 && e.Reasoning > max(n, 0) {
		ch.ReasoningTokens = n
	}
	if x.thinks {
		ch.ReasoningTokens, ch.Budget = v.ReasoningTokens, true
	}
	if t := v.Temperature; t >= 0 && (e.Temperature > t || e.Temperature < 0 && t < 1) && x.rt.Op == wire.OpGenerate {
		ch.Temperature = t
	}
	ch.NoThinking = (len(x.redacted) > 0 || x.thinkingDropped) && e.Unthought // thinking was removed from the conversation
	return ch
}

func unchanged(ch *wire.Change) bool {
	return ch.OutputTokens == 0 && ch.Choices == 0 && ch.ReasoningTokens == 0 && ch.Temperature < 0 && !ch.NoThinking && !ch.Tally && ch.Strip == 0 && len(ch.StripTools)+len(ch.StripOthers) == 0
}

// changed lists the ids of the corrections that change this request.
func (x limitStage) changed() (ids []string) {
	v := &x.verdict
	if len(v.Clamps) == 0 && len(v.Strips) == 0 && len(v.Pins) == 0 && len(x.redacted) == 0 {
		return nil
	}
	ch := x.change()
	for _, r := range v.Clamps {
		if ch.OutputTokens > 0 || ch.Choices > 0 || ch.ReasoningTokens != 0 || ch.Temperature >= 0 {
			ids = append(ids, r.Correction.ID)
		}
	}
	for _, r := range v.Strips {
		ids = append(ids, r.Correction.ID)
	}
	ids = append(ids, x.redacted...)
	if len(v.Pins) > 0 && x.env.Model != v.Pins[0].Correction.Params.Pin {
		ids = append(ids, v.Pins[0].Correction.ID)
	}
	return ids
}

// outgoing returns the body for the provider. If Azure's path named the model and the
// provider's path does not, the model is added to the body.
func (x limitStage) outgoing(c *call) ([]byte, error) {
	body, err := x.changedBody(c)
	if err == nil && x.rt.Deployed && x.env.ModelAt.End == 0 && !x.env.Form && c.model.host.Translates(x.r.URL.Path) {
		body = withModel(body, c.model.UpstreamModel)
	}
	return body, err
}

// withModel returns a JSON object with the model added as its first member.
func withModel(body []byte, model string) []byte {
	i := bytes.IndexByte(body, '{') + 1
	name, err := jsontext.AppendQuote(nil, model)
	if i == 0 || err != nil {
		return body
	}
	out := append(make([]byte, 0, len(body)+len(name)+len(`"model":,`)), body[:i]...)
	out = append(append(out, `"model":`...), name...)
	if rest := bytes.TrimLeft(body[i:], " \t\r\n"); len(rest) > 0 && rest[0] != '}' {
		out = append(out, ',')
	}
	return append(out, body[i:]...)
}

// changedBody returns the body for the provider: the bytes that were decided on, in which only
// the model's name, clamped values and removed parts differ.
func (x limitStage) changedBody(c *call) ([]byte, error) {
	x.rewrite = x.change()
	x.rewrite.For = c.model.UpstreamModel
	if x.env.Tally.Set() && x.metered() {
		_, refuses := x.g.silent.Load(c.model.host)
		x.rewrite.Tally = !refuses
	}
	if (x.env.ModelAt.End > 0 || len(x.env.ModelToo) > 0) && (x.env.Model != c.model.UpstreamModel || x.env.Misnamed) {
		x.rewrite.Model = c.model.UpstreamModel
	}
	if x.rewrite.Model == "" && unchanged(&x.rewrite) {
		return x.body, nil
	}
	var err error
	x.sent, err = wire.Rewrite(x.sent[:0], x.body, &x.env, &x.rewrite)
	return x.sent, err
}

// unfit is why a request is refused that cannot be changed in a way that its provider would
// accept.
func (x limitStage) unfit(rl *ruleset, err error) *reason {
	v := &x.verdict
	switch {
	case errors.Is(err, wire.ErrKept): // the request needs what is switched off
		return &reason{ruleset: rl, refused: slices.Clone(v.Strips), detail: needed(&x.env, v.Strips)}
	case len(v.Clamps) > 0 && errors.Is(err, wire.ErrBudget):
		return &reason{ruleset: rl, refused: slices.Clone(v.Clamps), detail: "This model needs more reasoning tokens than are allowed for now, and its reasoning cannot be switched off."}
	case len(v.Clamps) > 0 && errors.Is(err, wire.ErrNoBound):
		return &reason{ruleset: rl, refused: slices.Clone(v.Clamps), detail: "The tokens of an answer are limited for now, and this kind of request cannot state a limit."}
	}
	return &reason{ruleset: rl, status: http.StatusBadRequest, code: "cannot_clamp", detail: err.Error()}
}

// clampedWords are the names that providers use for clamped values when they refuse them.
var clampedWords = struct{ temperature, bound, reasoning [][]byte }{
	temperature: [][]byte{[]byte("temperature")},
	bound:       [][]byte{[]byte("max_tokens"), []byte("max_completion_tokens"), []byte("max_output_tokens"), []byte("maxOutputTokens"), []byte("max_output")},
	reasoning:   [][]byte{[]byte("budget"), []byte("thinking")},
}

// misfit is why a call is refused whose provider rejects a value that a clamp has set: some
// models take no temperature, and some bounds have a minimum. The caller did not send that
// value and would not understand the provider's message. It is nil if the provider refused for
// another reason.
func (x limitStage) misfit(body []byte) *reason {
	names := func(words [][]byte) bool {
		return slices.ContainsFunc(words, func(w []byte) bool { return bytes.Contains(body, w) })
	}
	ch, what := &x.rewrite, ""
	switch {
	case !x.unused || len(x.verdict.Clamps) == 0, bytes.Contains(body, []byte("context")): // or the conversation is too long
		return nil
	case ch.Temperature >= 0 && names(clampedWords.temperature):
		what = "temperature"
	case ch.OutputTokens > 0 && names(clampedWords.bound):
		what = "bound on output tokens"
	case (ch.ReasoningTokens != 0 || ch.OutputTokens > 0) && names(clampedWords.reasoning):
		what = "budget of reasoning tokens"
	default:
		return nil
	}
	return &reason{ruleset: x.under, refused: slices.Clone(x.verdict.Clamps),
		detail: "Requests to this model are limited for now, and its provider does not accept the " + what + " that the limit requires."}
}
