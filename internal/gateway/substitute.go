package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/gateway/ruleset"
)

// refuseRewrite returns why a request is refused at an endpoint that cannot change it; nil if it needs no change.
func (x *exchange) refuseRewrite(rl *ruleset.Ruleset) *reason {
	v := &x.verdict
	switch {
	case len(v.Strips) > 0:
		return &reason{ruleset: rl, refused: slices.Clone(v.Strips), detail: needed(&x.env, v.Strips)}
	case len(v.Instructions) > 0:
		return &reason{ruleset: rl, refused: slices.Clone(v.Instructions),
			detail: "The system prompts of this model must currently be changed, and this endpoint cannot change requests. Use another model."}
	}
	return x.refuseRedaction(rl, v)
}

// refuseRedaction returns why a call is refused whose prompt or response the filters of v have redacted; nil if they have not.
func (x *exchange) refuseRedaction(rl *ruleset.Ruleset, v *correction.Verdict) *reason {
	ids := slices.Concat(x.prompt.redacted, x.answer.redacted)
	rules := slices.DeleteFunc(slices.Clone(v.Filters), func(r *correction.Rule) bool { return !slices.Contains(ids, r.Correction.ID) })
	if len(rules) == 0 {
		return nil
	}
	return &reason{ruleset: rl, refused: rules, detail: "This text was blocked, because a content filter has matched and this endpoint cannot redact it."}
}
