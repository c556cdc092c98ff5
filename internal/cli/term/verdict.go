package term

import (
	"strings"

	"andon/internal/domain/execution/probe/verdict"
)

// Verdict returns a verdict of probes in words. One that failed is in capitals.
func Verdict(state string) string {
	if verdict.Failed(state) {
		return strings.ToUpper(verdict.Words(state))
	}
	if state == verdict.Effective {
		return "verified"
	}
	return state
}
