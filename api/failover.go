package api

import "time"

// Failover says that gateways send the requests for a model to its fallback, because of the provider's errors.
type Failover struct {
	Model     string    `json:"model"`
	Version   string    `json:"version,omitempty"` // if only this version is affected, and it is not the current one
	Fallback  string    `json:"fallback"`
	Cause     string    `json:"cause" enum:"withdrawn,failing"`
	Since     time.Time `json:"since"`
	NextTrial time.Time `json:"next_trial_at"` // the first request after this time goes to the model again
	Gateways  []string  `json:"gateways"`      // each gateway decides alone
}

// ModelRetry is the result of ending a model's failover.
type ModelRetry struct {
	Model   string   `json:"model"`
	Cleared []string `json:"cleared"` // gateways that have ended their failover
	Pending []string `json:"pending"` // gateways that have not answered; they end it when they reconnect
}
