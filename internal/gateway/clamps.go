package gateway

import (
	"bytes"
	"errors"
	"net/http"
	"slices"

	"github.com/go-json-experiment/json/jsontext"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/wire"
)

// change returns the changes that the corrections in force require. It is empty where the
// request already complies.
func (x limitStage) change() wire.Change {
	ch := without(&x.verdict)
	x.lower(&ch, &x.verdict)
	ch.NoThinking = (len(x.redacted) > 0 || x.thinkingDropped) && x.env.Unthought // thinking was removed from the conversation
	return ch
}

// lower adds the clamps of v that the request exceeds to ch.
func (x limitStage) lower(ch *wire.Change, v *correction.Verdict) {
	e := &x.env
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
	if t := v.Temperature; t >= 0 && (e.Temperature > t || e.Temperature < 0 && t < 1 && (e.TempAt.End > 0 || e.TempKey != "")) && x.rt.Op == wire.OpGenerate {
		ch.Temperature = t
	}
}

// changeBy returns what one of the verdict's clamps would change if it were the only one.
func (x limitStage) changeBy(r *correction.Rule) wire.Change {
	ch, v := wire.Unchanged, r.Alone()
	if len(r.Correction.Params.Clamp) == 0 { // a limit on tokens, which boundAnswer has added
		v.OutputTokens = x.verdict.OutputTokens
	}
	x.lower(&ch, &v)
	return ch
}

// clampsThat returns the clamps whose own change meets a condition, so that a refusal names no other.
// If there is none, it returns all.
func (x limitStage) clampsThat(meets func(own wire.Change) bool) []*correction.Rule {
	rules := slices.DeleteFunc(slices.Clone(x.verdict.Clamps), func(r *correction.Rule) bool { return !meets(x.changeBy(r)) })
	if len(rules) == 0 {
		return slices.Clone(x.verdict.Clamps)
	}
	return rules
}

// setsOutput, setsReasoning and setsTemperature report whether a clamp's value is the one that was sent.
func (x limitStage) setsOutput(own wire.Change) bool {
	return own.OutputTokens > 0 && own.OutputTokens == x.rewrite.OutputTokens
}

func (x limitStage) setsReasoning(own wire.Change) bool {
	if x.rewrite.ReasoningTokens == 0 { // the budget follows the bound on output
		return x.setsOutput(own)
	}
	return own.ReasoningTokens == x.rewrite.ReasoningTokens
}

func (x limitStage) setsTemperature(own wire.Change) bool {
	return own.Temperature == x.rewrite.Temperature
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
	for _, r := range v.Clamps {
		if own := x.changeBy(r); !unchanged(&own) {
			ids = append(ids, r.Correction.ID)
		}
	}
	for _, r := range v.Strips {
		ids = append(ids, r.Correction.ID)
	}
	ids = append(ids, x.redacted...)
	if pin := effect.UnmetPin(v, x.env.Model); pin != nil {
		ids = append(ids, pin.Correction.ID)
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
		return &reason{ruleset: rl, refused: x.clampsThat(x.setsReasoning), detail: "This model needs more reasoning tokens than are allowed for now, and its reasoning cannot be switched off."}
	case len(v.Clamps) > 0 && errors.Is(err, wire.ErrNoBound):
		return &reason{ruleset: rl, refused: x.clampsThat(func(own wire.Change) bool { return own.OutputTokens > 0 }),
			detail: "The tokens of an answer are limited for now, and this kind of request cannot state a limit."}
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
	ch, what, sets := &x.rewrite, "", x.setsOutput
	switch {
	case !x.unused || len(x.verdict.Clamps) == 0, bytes.Contains(body, []byte("context")): // or the conversation is too long
		return nil
	case ch.Temperature >= 0 && names(clampedWords.temperature):
		what, sets = "temperature", x.setsTemperature
	case ch.OutputTokens > 0 && names(clampedWords.bound):
		what = "bound on output tokens"
	case (ch.ReasoningTokens != 0 || ch.OutputTokens > 0) && names(clampedWords.reasoning):
		what, sets = "budget of reasoning tokens", x.setsReasoning
	default:
		return nil
	}
	return &reason{ruleset: x.under, refused: x.clampsThat(sets),
		detail: "Requests to this model are limited for now, and its provider does not accept the " + what + " that the limit requires."}
}
