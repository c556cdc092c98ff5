package gateway

import (
	"bytes"
	"errors"
	"slices"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/instruct"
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
