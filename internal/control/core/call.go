package core

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/jsonlimit"
	"andon/order"
)

// Call is one request to the API, as its handler sees it.
type Call struct {
	W  http.ResponseWriter // nil in a call of Route.Query
	R  *http.Request
	Op *state.Operator // nil on open routes

	// Status is set by a handler whose response has another status than the usual one of its operation.
	Status int

	// Preview is set by the handler of a command if the request only asks what the command would do. It is then
	// neither counted as a command nor recorded as a refused one.
	Preview bool

	// Pseudonymizer replaces the user IDs in the request's body. It is nil if they are stored as they are.
	Pseudonymizer *Pseudonymizer

	IsBatch bool // see ops.Spec.Batch

	KeyOf        func(secret string) string // id of the key with a secret, or ""; nil: secrets are not looked for
	pasted       []string                   // keys whose secrets the request contained
	PastedHashes []string                   // of the secrets of those keys, in the order in which they were found
	action       string                     // of the route that serves the request; see Irreversible
}

// Body returns the request's body. Secrets of keys in it are replaced by the keys' ids.
// It refuses a body with too many values, so the caller can decode the result.
func (cl *Call) Body() ([]byte, error) {
	data, err := io.ReadAll(cl.R.Body)
	if err != nil {
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			return nil, err
		}
		return nil, api.NewProblem("invalid_json", "The request body was incomplete or timed out. Send the request again.")
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return nil, api.NewProblem("invalid_json", "The request body is empty. Send a JSON object.")
	}
	limit := jsonlimit.Document
	if cl.IsBatch {
		limit = jsonlimit.Batch
	}
	err = limit.Check(data)
	if err != nil {
		return nil, api.NewProblem("body_too_large", "The request body has "+err.Error()+". Split it into smaller requests.")
	}
	if bytes.Contains(data, []byte(order.KeyPrefix)) {
		data = []byte(cl.plain(string(data)))
	}
	return data, nil
}

// CheckBatchItem returns an error if one document of a batch has too many values to be decoded.
func CheckBatchItem(document []byte) error {
	err := jsonlimit.Document.Check(document)
	if err != nil {
		return api.NewProblem("body_too_large", "This item has "+err.Error()+". Send a smaller one.")
	}
	return nil
}

// Decode reads a JSON body strictly: unknown fields are an error that names them. It pseudonymizes user IDs.
func Decode[T any](cl *Call) (T, error) {
	var v T
	data, err := cl.Body()
	if err != nil {
		return v, err
	}
	v, err = Parse[T](data)
	if err != nil {
		return v, err
	}
	err = cl.Pseudonymizer.applyToCommand(&v, cl.R.PathValue("id"))
	return v, err
}
