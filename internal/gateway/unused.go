package gateway

import (
	"bytes"
	"net/http"
)

// ran lists texts in a provider's refusal which show that the model has run, and its answer is
// withheld: its tokens were used.
var ran = [][]byte{[]byte(`"usage"`), []byte(`"usageMetadata"`), []byte("utput blocked"), []byte("failed_generation"), []byte("json_validate_failed"), []byte("tool_use_failed")}

// refusedUnused reports whether a provider refused a request before a model ran. Such a call
// counts under no limit and in no session. After a timeout or an internal error of the
// provider, a model may have run.
func refusedUnused(status int, body []byte) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusFailedDependency, 499:
		return false
	case http.StatusNotImplemented, http.StatusServiceUnavailable, 529: // it is overloaded, or does not know the call
	default:
		if status/100 != 4 {
			return false
		}
	}
	for _, word := range ran {
		if bytes.Contains(body, word) {
			return false
		}
	}
	return true
}
