package gateway

import (
	"bytes"
	"errors"
	"slices"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/instruct"
	"andon/order"
)

var errCannotInstruct = errors.New("the system prompt cannot be changed")

// dropUnmatchedReplacements removes the replacements whose text is not in the request from the verdict, so that
// the request does not count as changed.
func (x *exchange) dropUnmatchedReplacements(c *call) {
	isUnmatched := func(r *correction.Rule) bool {
		in := r.Correction.Params.Instruct
		if in == nil || in.Add != "" || c.req.Prompt != correction.PromptEditable {
			return false
		}
		body, ok := instruct.Apply(bedrock.FormatOf(x.rt), x.body, in)
		return ok && bytes.Equal(body, x.body)
	}
	x.verdict.Instructions = slices.DeleteFunc(x.verdict.Instructions, isUnmatched)
	x.verdict.Shadow = slices.DeleteFunc(x.verdict.Shadow, isUnmatched)
}

// applyInstructions changes the system prompt in the body for the provider. x.body stays as it is, so input
// filters never see an instruction, and a second attempt does not repeat it.
func (x *exchange) applyInstructions(body []byte) ([]byte, error) {
	all := slicesx.Map(x.verdict.Instructions, func(r *correction.Rule) *correction.Instruction { return r.Correction.Params.Instruct })
	if body, ok := instruct.Apply(bedrock.FormatOf(x.rt), body, all...); ok {
		return body, nil
	}
	return nil, errCannotInstruct
}

// searchSystemPrompts notes which of a correction's texts to replace occur in its models' recent system prompts.
func (k *catalog) searchSystemPrompts(c *correction.Correction, out *order.Preview) {
	for _, m := range k.order {
		var q correction.Request
		if m.describe(&q); len(c.Scope.Models) > 0 && !slicesx.Overlap(c.Scope.Models, []string{q.Model, q.Derivative}) {
			continue
		}
		prompts, isComplete := m.prompts.ListTexts()
		out.Unsearched = out.Unsearched || !isComplete
		for i, r := range c.Params.Instruct.Replace {
			if !slices.Contains(out.Found, i) && slices.ContainsFunc(prompts, func(p []byte) bool { return instruct.Contains(p, r.Old) }) {
				out.Found = append(out.Found, i)
			}
		}
	}
}
