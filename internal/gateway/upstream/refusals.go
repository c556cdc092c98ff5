package upstream

import (
	"bytes"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file reads the errors with which providers refuse a request.

// modelHasRun lists the texts in a refusal which show that the model has run, and that its response was withheld.
var modelHasRun = []string{`"usage"`, `"usageMetadata"`, "utput blocked", "failed_generation", "json_validate_failed", "tool_use_failed"}

// aboutNamedObject lists the texts in a refusal with status 403 which show that it is about an object that the request
// names.
var aboutNamedObject = []string{"or it may not exist", "(or permission denied)"}

const (
	statusClientClosed = 499
	statusOverloaded   = 529
)

func containsAny(body []byte, texts []string) bool {
	for _, text := range texts {
		if bytes.Contains(body, []byte(text)) {
			return true
		}
	}
	return false
}

// RefusedUnused reports whether a provider has refused a request before a model ran. Such a request counts under no
// limit and in no session. After a timeout or an internal error of the provider, a model may have run.
func RefusedUnused(status int, body []byte) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusFailedDependency, statusClientClosed:
		return false
	case http.StatusNotImplemented, http.StatusServiceUnavailable, statusOverloaded:
	default:
		if status/100 != 4 {
			return false
		}
	}
	return !containsAny(body, modelHasRun)
}

// RejectsKey reports whether a provider may have rejected the credentials of a request. For the status 403, see Denials.
func RejectsKey(status int, body []byte) bool {
	switch status {
	case http.StatusUnauthorized:
		return true
	case http.StatusForbidden:
		return !containsAny(body, aboutNamedObject)
	case http.StatusBadRequest:
		return bytes.Contains(body, []byte(`"API_KEY_INVALID"`)) // from Google
	}
	return false
}

// SaysKeyIsInvalid is RejectsKey without the responses that may only deny a permission.
func SaysKeyIsInvalid(status int, body []byte) bool {
	return status != http.StatusForbidden && RejectsKey(status, body)
}

// SaysSignatureIsInvalid reports whether AWS has rejected credentials themselves, and not only denied a permission.
func SaysSignatureIsInvalid(resp *http.Response) bool {
	name := resp.Header.Get("X-Amzn-Errortype")
	return name != "" && !strings.HasPrefix(name, "AccessDenied")
}

// SaysExpired reports whether a cloud has rejected credentials because they have expired.
func SaysExpired(resp *http.Response, body []byte) bool {
	isFromAWS := strings.HasPrefix(resp.Header.Get("X-Amzn-Errortype"), "ExpiredToken")
	return isFromAWS || bytes.Contains(body, []byte(`"ACCESS_TOKEN_EXPIRED"`))
}

// minCap is the smallest number in a refusal that is taken for a model's cap on output tokens.
const minCap = 1024

var wholeNumber = regexp.MustCompile(`\b[0-9]{4,6}\b`)

// FindNamedCap returns the largest number in a refusal that is below the refused maximum of output tokens, or 0. A number
// just above a multiple of 1,024 is the exclusive end of a range.
func FindNamedCap(message []byte, refused int64) (tokens int64) {
	for _, digits := range wholeNumber.FindAll(message, -1) {
		n, _ := strconv.ParseInt(string(digits), 10, 64)
		if n%minCap == 1 {
			n--
		}
		if n >= minCap && n < refused-1 {
			tokens = max(tokens, n)
		}
	}
	return tokens
}

// newFieldHosts lists the hosts that refuse max_tokens. Those with a leading dot are suffixes.
var newFieldHosts = []string{"api.openai.com", ".api.openai.com", ".openai.azure.com", ".cognitiveservices.azure.com", ".services.ai.azure.com"}

// NeedsMaxCompletionTokens reports whether the host is known to need max_completion_tokens in chat requests.
func (h *Host) NeedsMaxCompletionTokens() bool {
	name := h.Name
	if withoutPort, _, err := net.SplitHostPort(name); err == nil {
		name = withoutPort
	}
	return slices.ContainsFunc(newFieldHosts, func(known string) bool {
		if extra := len(name) - len(known); known[0] == '.' && extra > 0 {
			return strings.EqualFold(name[extra:], known)
		}
		return strings.EqualFold(name, known)
	})
}
