package refusing

import (
	"cmp"

	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/words"
)

// LiftReason is the reason that Andon suggests for lifting the responsible correction.
const LiftReason = "it refuses requests by mistake"

// shownModels is how many models a sentence names.
const shownModels = 3

// advice is what Andon knows about one cause.
type advice struct {
	because string // It completes "Andon is refusing requests, because".
	fix     string
}

var adviceByCause = map[string]advice{
	outcomes.CauseFilterMatch:       {"a filter matches most of them", "check the filter's patterns or its classifier's threshold"},
	outcomes.CauseClassifierFailed:  {"a filter's classifier is failing", "repair the classifier, whose errors are in the gateways' logs"},
	outcomes.CauseCannotCheck:       {"a correction cannot check them", "make sure that the gateways have the filter's detector, and that the requests contain text"},
	outcomes.CauseListMissing:       {"a gateway lacks a list of callers", "upload the list again"},
	outcomes.CodeUnlisted:           {"the model is no longer configured", "restore the model's name in gateway.models, and reload the gateways"},
	outcomes.CauseKeyExpired:        {"the callers' API keys have expired", "create new API keys for those callers"},
	outcomes.CauseTokenRefused:      {"the callers' tokens have a valid signature, but fail another check", "compare a token with the audience and the claims in gateway.identity.jwt, and check the clocks"},
	outcomes.CauseUntrustedSource:   {"they do not come from a trusted proxy", "check that the gateways' trusted_proxies have the current address of your proxy"},
	outcomes.CauseIssuerUnavailable: {"a gateway cannot get the keys of a token issuer", "check that the gateways can reach the issuers in gateway.identity.jwt"},
	"andon_no_price":                {"a spend limit lacks a price", "give the models a price in gateway.models or gateway.prices_file"},
	explain.CodeOverloaded:          {"a gateway is overloaded", "add gateways, or raise gateway.max_buffered"},
	explain.CodeStale:               {"a gateway has lost its control plane", "reconnect the gateway"},
}

// findAdvice also has words for a cause that this release does not know.
func (p Problem) findAdvice() advice {
	general := advice{"of the error " + cmp.Or(p.Cause, "of a gateway"), "look at the refused requests to find the cause"}
	return cmp.Or(adviceByCause[p.Cause], general)
}

// Headline says that Andon is refusing requests, and why.
func (f Finding) Headline() string {
	models := words.And(f.Models)
	if len(f.Models) > shownModels {
		models = words.Few(f.Models, shownModels)
	}
	if f.Model != "" {
		models = f.Model
	}
	return words.Join(" for ", "Andon is refusing requests", models) + ", because " + f.findAdvice().because
}

// DescribeFigures returns a clause such as "it has refused 30 of 32 requests".
func (f Finding) DescribeFigures() string {
	return "it has refused " + words.Number(f.Refused) + " of " + words.Plural(f.Requests, "request")
}

// SuggestFix returns what to do. Only an operator ever lifts a correction, so a lift is offered as the second choice.
func (p Problem) SuggestFix() words.Step {
	step := words.Step{Says: p.findAdvice().fix, Action: words.ListRequests.With()}
	switch {
	case p.Correction != "":
		step.Says += ", or lift " + p.Correction + " to serve the requests without it"
		step.Action = words.Lift.On(p.Correction).Flag("reason", LiftReason)
	case p.Cause == outcomes.CodeUnlisted:
		step.Action = words.ListModels.With()
	case p.Cause == explain.CodeOverloaded, p.Cause == explain.CodeStale:
		step.Action = words.ListGateways.With()
	}
	return step
}

// Explain returns the cause and the fix as sentences, for the doubt about the responsible correction.
func (p Problem) Explain() string {
	return "Andon is refusing requests, because " + p.findAdvice().because + ". " + words.Capital(p.SuggestFix().Says) + "."
}

// Describe returns the line in the audit log.
func (b Began) Describe() string {
	if b.IsIntended() {
		return "filter " + b.Correction + " matches most requests: " + b.DescribeFigures()
	}
	return b.Headline()
}

// Describe returns the line in the audit log.
func (e Ended) Describe() string {
	subject := "Andon no longer refuses requests by mistake"
	if e.IsIntended() {
		subject = "filter " + e.Correction + " no longer matches most requests"
	}
	switch e.Why {
	case EndLifted:
		return subject + ", because the correction has ended"
	case EndIdle:
		return subject + ", but the cause may remain, because few requests have arrived"
	}
	return subject
}
