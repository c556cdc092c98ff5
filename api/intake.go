package api

import "andon/internal/domain/monitoring/incident"

// Evaluation is the result of one run of an evaluation.
type Evaluation struct {
	Name   string   `json:"name"`            // of the evaluation; its signals have the source evaluation:NAME
	Model  string   `json:"model,omitempty"` // that was evaluated
	Score  *float64 `json:"score,omitempty"` // required unless failed is true
	Min    *float64 `json:"min,omitempty"`   // a lower score fails
	Max    *float64 `json:"max,omitempty"`   // a higher score fails
	Failed bool     `json:"failed,omitzero"` // it failed whatever its score, or gave none
	Run    string   `json:"run,omitempty"`   // id of the run; a result that is sent again with it counts once
	URL    string   `json:"url,omitempty"`   // of the run's details
	Text   string   `json:"text,omitempty"`  // what an operator should know if it failed

	Severity incident.Severity `json:"severity,omitempty"` // if it failed; default SEV-3
	Exercise bool              `json:"exercise,omitzero"`
}

// EvaluationTaken is the answer to an Evaluation.
type EvaluationTaken struct {
	Passed   bool   `json:"passed"`
	Says     string `json:"says"`              // the result in words
	Repeated bool   `json:"repeated,omitzero"` // this run was received before
	Case     string `json:"case,omitempty"`    // the triage case, if it failed
}

// WebhookTaken is the answer to a provider's webhook.
type WebhookTaken struct {
	Result string `json:"result" enum:"accepted,ended,repeated,ignored"` // ignored: the event is not about safety, or ends nothing that is known
	Signal string `json:"signal,omitempty"`
}
