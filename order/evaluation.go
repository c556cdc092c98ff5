package order

// Evaluation makes a signed call a real one: it goes to the provider, as EvalOrg, whatever the
// statement says about its caller. The exception is valid for this call alone and is in no order, so no
// other call can get it.
type Evaluation struct {
	Model   string   `json:"model"`             // that serves the call, in place of the one in the request
	Version string   `json:"version,omitempty"` // "": the one that the model's name stands for
	Except  []string `json:"except,omitempty"`  // ids of corrections that do not apply

	// Observed says that Version is the provider's own name. Only gateways with correction.NeedsObservedPin know it.
	Observed bool `json:"observed,omitzero"`
}
