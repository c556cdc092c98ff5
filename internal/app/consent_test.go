package app

import (
	"encoding/json/v2"
	"net/http"
	"strings"

	"andon/api"
)

// Many tests restrict callers who have no API key, because they are about something else. Their helpers agree to that,
// as an operator at a terminal would. The tests of consent itself are in test/integration.

// asksForConsent reports whether a command has changed nothing because of its scope or a missing price.
func asksForConsent(output string) bool {
	return strings.Contains(strings.Join(strings.Fields(output), " "), "To apply it anyway, repeat the command with --yes")
}

// addConsent returns a request's body with the mistakes in its response accepted. It reports false if there are none.
func addConsent(body string, status int, response string) (string, bool) {
	var problem api.Problem
	if status != http.StatusConflict || !asksForConsent(response) || json.Unmarshal([]byte(response), &problem) != nil {
		return body, false
	}
	return `{"accept":["` + strings.Join(api.ListMistakes(problem.Warnings), `","`) + `"],` + body[1:], true
}
