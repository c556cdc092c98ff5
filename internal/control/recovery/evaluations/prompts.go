package evaluations

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"
	"sync/atomic"

	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/wire/fault"
	"andon/internal/wire/sample"
	"andon/internal/wire/sample/plain"
	"andon/order"
)

// maxRejectionBytes is how much of a rejection is read to find the option that it names.
const maxRejectionBytes = 64 << 10

// promptBuilder turns the plain prompts of one run into requests that the model's callers would send.
type promptBuilder struct {
	model plain.Model
	forms []plain.Form

	// withOldLimit has each chat's body with the other name for its output limit, if callers have used neither name.
	withOldLimit  map[string]string
	needsOldLimit atomic.Bool
}

// newPromptBuilder returns the builder for a model. It leaves out the model's format, because the runner cannot read
// the responses of Bedrock's InvokeModel for an alias. Such a model gets Converse.
func (c *Service) newPromptBuilder(names *order.ModelNames) *promptBuilder {
	var used []plain.Form
	for _, use := range c.fleet.Results().ListUsedRoutes(names.Name) {
		if use.Task == outcomes.Generate {
			used = append(used, plain.Form{API: use.API, TokenLimit: use.TokenLimit})
		}
	}
	// The latest caller must not decide how a model is evaluated, so the usual routes come first in a fixed order.
	model := plain.Model{Name: names.Name, SameAs: names.SameAs, Wire: names.Wire}
	usual := model.GuessForms()
	rankRoute := func(route plain.Form) int {
		if i := slices.IndexFunc(usual, func(f plain.Form) bool { return f.API == route.API }); i >= 0 {
			return i
		}
		return len(usual)
	}
	slices.SortFunc(used, func(a, b plain.Form) int { return cmp.Or(rankRoute(a)-rankRoute(b), cmp.Compare(a.API, b.API)) })
	return &promptBuilder{model: model, forms: model.ChooseForms(used), withOldLimit: map[string]string{}}
}

// buildRequest returns the request for a prompt. It reports false if the model takes no plain prompt.
func (b *promptBuilder) buildRequest(prompt string, maxTokens int64) (sample.Request, bool) {
	if len(b.forms) == 0 {
		return sample.Request{}, false
	}
	request, ok := b.model.Build(b.forms[0], prompt, maxTokens)
	if ok && len(b.forms) > 1 && b.forms[1].TokenLimit == plain.OldLimit {
		other, _ := b.model.Build(b.forms[1], prompt, maxTokens) // It differs only in that name.
		b.withOldLimit[request.Body] = other.Body
	}
	return request, ok
}

// sendCall sends a call. If the provider rejects the name that the builder has guessed for the output limit, this call
// and all later ones use the other name.
func (b *promptBuilder) sendCall(ctx context.Context, x call.Call, send func(context.Context, call.Call) (*http.Response, error)) (*http.Response, error) {
	other, isGuessed := b.withOldLimit[x.Body]
	if !isGuessed {
		return send(ctx, x)
	}
	if !b.needsOldLimit.Load() {
		response, err := send(ctx, x)
		if err != nil || !rejectsNewLimit(response) {
			return response, err
		}
		b.needsOldLimit.Store(true)
	}
	x.Body = other
	return send(ctx, x)
}

// rejectsNewLimit reports whether a provider rejects max_completion_tokens. It closes the body of any rejection, and
// replaces it with a copy.
func rejectsNewLimit(response *http.Response) bool {
	if fault.JudgeStatus(response.StatusCode) != fault.Invalid {
		return false
	}
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxRejectionBytes)) // The status is reported anyway.
	response.Body.Close()
	response.Body = io.NopCloser(bytes.NewReader(body))
	return fault.ReadDetail(body).Option == plain.NewLimit
}
