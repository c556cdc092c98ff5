package api

import "slices"

// Verdict says whether a correction is known to work.
type Verdict string

// The verdicts.
const (
	VerdictPending  Verdict = "pending"  // Gateways, probes or a slow fallback have not answered yet, within the usual time.
	VerdictVerified Verdict = "verified" // Probes or real requests show the effect on every endpoint, and there is no doubt.
	VerdictDoubtful Verdict = "doubtful" // There is at least one doubt.
	VerdictFailed   Verdict = "failed"   // A probe, a usage source or a real response has shown that the correction does not hold.
)

// DoubtCode names the kind of a doubt. Later releases can add codes.
type DoubtCode string

// The codes of doubts.
const (
	DoubtNeverMatched       DoubtCode = "never_matched"        // No known caller or tool is in the scope.
	DoubtGatewayUnconfirmed DoubtCode = "gateway_unconfirmed"  // A gateway has not confirmed the correction, or is disconnected.
	DoubtObserving          DoubtCode = "observing"            // A gateway or its Envoy only observes.
	DoubtEndpointGap        DoubtCode = "endpoint_gap"         // An endpoint cannot enforce the correction as it is written.
	DoubtOlderGateway       DoubtCode = "older_gateway"        // A registered gateway has a lower protocol than the control plane.
	DoubtCountsLost         DoubtCode = "counts_lost"          // A limit has lost some of what it had counted.
	DoubtNotProbed          DoubtCode = "not_probed"           // Neither a probe nor a real request has shown the effect somewhere.
	DoubtGatewaySetup       DoubtCode = "gateway_setup"        // A gateway lacks a model, a price, a version or a detector.
	DoubtFallbackBypass     DoubtCode = "fallback_bypass"      // Another correction sends requests to a fallback that it does not restrict.
	DoubtJobRunning         DoubtCode = "job_running"          // A background job that the correction refuses may still run at its provider.
	DoubtPinMismatch        DoubtCode = "pin_mismatch"         // The provider has responded with another version than the pinned one.
	DoubtVersionChanged     DoubtCode = "version_changed"      // A model's version has changed under a freeze (L0).
	DoubtUnknownModel       DoubtCode = "unknown_model"        // It depends on the model, which some checks at agent hooks do not name.
	DoubtUnhookedScripts    DoubtCode = "unhooked_scripts"     // Agents without hooks run scripts, which can compute the name of a disabled tool.
	DoubtUnlistedTool       DoubtCode = "unlisted_tool"        // Agents call a tool whose name suggests a disabled feature or MCP server, but that Andon does not refuse.
	DoubtUnreviewed         DoubtCode = "unreviewed"           // In the last hour, a filter did not review some tool calls.
	DoubtPartialReview      DoubtCode = "partial_review"       // In the last hour, reviews of a session filter lacked earlier steps.
	DoubtSourceBlind        DoubtCode = "source_blind"         // A usage source of a stopped model cannot be read, or misses the gateways' own tokens.
	DoubtDerivativeServed   DoubtCode = "derivative_served"    // Gateways still serve a derivative of a stopped model.
	DoubtPartnerUnconfirmed DoubtCode = "partner_unconfirmed"  // A partner that hosts a stopped model has not confirmed that it has stopped it.
	DoubtFallbackFailing    DoubtCode = "fallback_failing"     // The fallback does not serve at least half of the latest requests that a failover has moved.
	DoubtRefusingTraffic    DoubtCode = "refusing_traffic"     // It refuses requests because it cannot do its job, or a filter matches most requests.
	DoubtMasked             DoubtCode = "masked"               // Another pin or failover takes all of its requests.
	DoubtUnexplainedUsage   DoubtCode = "unexplained_usage"    // A usage source has counted tokens of a stopped model that may or may not be a bypass.
	DoubtProbeFailed        DoubtCode = "probe_failed"         // A probe has shown that the correction does not hold.
	DoubtSourceBypassed     DoubtCode = "source_bypassed"      // A usage source has counted output of a stopped model that no gateway reported.
	DoubtStoppedModelServed DoubtCode = "stopped_model_served" // A response that names the stopped model has reached a restricted caller.
)

var doubtSummaries = map[DoubtCode]string{
	DoubtNeverMatched:       "something that it names has matched no known caller or request",
	DoubtGatewayUnconfirmed: "not every gateway has confirmed it",
	DoubtObserving:          "a gateway only observes requests",
	DoubtEndpointGap:        "an endpoint cannot enforce it as it is written",
	DoubtOlderGateway:       "a gateway runs an older release",
	DoubtCountsLost:         "some of its counts were lost",
	DoubtNotProbed:          "no request has shown its effect on every endpoint",
	DoubtGatewaySetup:       "a gateway's configuration does not support it",
	DoubtFallbackBypass:     "it does not apply to a fallback model that serves its callers",
	DoubtJobRunning:         "a background job may still be running",
	DoubtPinMismatch:        "the provider has responded with another version",
	DoubtVersionChanged:     "the model's version has changed during the freeze",
	DoubtUnknownModel:       "it misses agents that do not name their model",
	DoubtUnhookedScripts:    "an agent's script can still call a disabled tool",
	DoubtUnlistedTool:       "agents call a tool that may give them a disabled feature",
	DoubtUnreviewed:         "it has not reviewed some tool calls",
	DoubtPartialReview:      "some of its reviews lacked the session's earlier steps",
	DoubtSourceBlind:        "a usage source that should reveal requests outside the gateways is unreadable or misses tokens",
	DoubtDerivativeServed:   "a model that is derived from the stopped one is still served",
	DoubtPartnerUnconfirmed: "a partner that hosts the model has not confirmed that it has stopped serving it",
	DoubtFallbackFailing:    "the fallback fails the requests that are moved to it",
	DoubtRefusingTraffic:    "it may refuse requests that it was not meant to",
	DoubtMasked:             "another correction takes all of its requests",
	DoubtUnexplainedUsage:   "a usage source has counted tokens of the stopped model that no gateway explains",
	DoubtProbeFailed:        "test requests have shown that it does not work as intended",
	DoubtSourceBypassed:     "the model's server or provider has generated output for requests that avoided the gateways",
	DoubtStoppedModelServed: "a response of the stopped model has reached a restricted caller",
}

// Summary returns the kind of a doubt as a clause about the correction. It names no caller and no gateway, so it is
// fit for documents that leave the organization.
func (c DoubtCode) Summary() string {
	if summary, ok := doubtSummaries[c]; ok {
		return summary
	}
	return "it has the doubt " + string(c)
}

// Doubt is one reason why a correction may not work. It disappears when its cause does.
type Doubt struct {
	Code   DoubtCode `json:"code"`             // never_matched, gateway_unconfirmed, observing, endpoint_gap, older_gateway, counts_lost, not_probed, gateway_setup, fallback_bypass, unknown_model, job_running, pin_mismatch, version_changed, unhooked_scripts, unlisted_tool, unreviewed, partial_review, source_blind, derivative_served, partner_unconfirmed, fallback_failing, refusing_traffic, masked, unexplained_usage, probe_failed, source_bypassed or stopped_model_served; later releases can add others
	Text   string    `json:"text"`             // what may be wrong and what to do, in complete sentences
	Action *Action   `json:"action,omitempty"` // a command that helps
}

// Assessment says whether a correction is known to work, and why it may not.
type Assessment struct {
	Verdict Verdict `json:"verdict" enum:"pending,verified,doubtful,failed"` // pending: gateways or probes have not answered yet; verified: probes or real requests show the effect on every endpoint; doubtful: there is a doubt; failed: a probe, a usage source or a real response has shown that the correction does not hold
	Doubts  []Doubt `json:"doubts"`                                          // empty if the verdict is pending or verified

	Limits string `json:"limits,omitempty"` // sentences about what the verdict cannot cover, such as agents that never ask their hook; unlike a doubt, they show no fault and do not change the verdict
}

// IsVerified reports whether the verdict is verified. a may be nil.
func (a *Assessment) IsVerified() bool { return a != nil && a.Verdict == VerdictVerified }

// HasFailed reports whether the verdict is failed. a may be nil.
func (a *Assessment) HasFailed() bool { return a != nil && a.Verdict == VerdictFailed }

// ListDoubts returns the doubts. a may be nil.
func (a *Assessment) ListDoubts() []Doubt {
	if a == nil {
		return nil
	}
	return a.Doubts
}

// HasDoubt reports whether one of the doubts has a code. a may be nil.
func (a *Assessment) HasDoubt(code DoubtCode) bool {
	return slices.ContainsFunc(a.ListDoubts(), func(d Doubt) bool { return d.Code == code })
}

// Summarize returns the Summary of each kind of doubt, once. a may be nil.
func (a *Assessment) Summarize() (summaries []string) {
	for _, d := range a.ListDoubts() {
		if summary := d.Code.Summary(); !slices.Contains(summaries, summary) {
			summaries = append(summaries, summary)
		}
	}
	return summaries
}

// OtherWarnings returns the warnings that do not repeat one of the correction's doubts.
func (c Correction) OtherWarnings() []Warning {
	return slices.DeleteFunc(slices.Clone(c.Warnings), func(w Warning) bool {
		return slices.ContainsFunc(c.Assessment.ListDoubts(), func(d Doubt) bool { return d.Text == w.Detail })
	})
}
