package order

// ModelSource identifies what a gateway asks of which server for one version of a model. Models that have a source
// with the same ID are the same model under different names.
type ModelSource struct {
	Version string `json:"version,omitempty"` // missing: the version that the model's own name stands for
	ID      string `json:"id"`                // a digest of the server's address and of its name for the model
}

// MaxPinMismatches limits Beat.PinMismatches.
const MaxPinMismatches = 100

// PinMismatch says that a response to a pinned request named another model than the pinned version.
type PinMismatch struct {
	Pin      string `json:"pin"` // the id of the correction
	Model    string `json:"model"`
	Version  string `json:"version"`
	Answered string `json:"answered"` // the name in the response, which the provider has chosen
}
