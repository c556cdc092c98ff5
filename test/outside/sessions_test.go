//go:build slow

package outside

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
)

// The detectors of session filters. All pass every step that they are not looking for.
const (
	sqlReviewer     = "sql-reviewer"     // It objects to a call that drops a table.
	emailReviewer   = "email-reviewer"   // It objects to a call that sends an email.
	garbledReviewer = "garbled-reviewer" // Its reply about such a call is unreadable.
)

// reviewerReason is the reason of every match.
const reviewerReason = "The reviewer dislikes this step."

const pausedChecks = "property 1: other checks/requests of a paused session"

func describeSessionFilter(detector, verb string, more object) object {
	filter := object{"in": list{"session"}, "direction": "output", "detector": detector, "action": verb}
	return describeCapability(object{"filter": merge(filter, more)})
}

func describeReviewers(url string) list {
	return list{describeReviewer(sqlReviewer, url), describeReviewer(emailReviewer, url), describeReviewer(garbledReviewer, url)}
}

func describeReviewer(name, url string) object {
	return object{"name": name, "type": "chat", "model": name, "url": url + "/v1", "policy": "Risky steps.", "timeout": "30s"}
}

// startReviewers starts a mock of a chat model, which plays the detector that a request names as its model.
func startReviewers() *httptest.Server {
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		input, ok := readReviewerInput(r)
		if !ok {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		verdict := reviewSteps(input.detector, input.steps)
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, encode(respondChat(reply{model: input.detector, texts: []string{verdict}})))
	}))
}

// reviewerInput is what a gateway asks a detector.
type reviewerInput struct {
	detector string
	steps    string // as JSON
}

func readReviewerInput(r *http.Request) (input reviewerInput, ok bool) {
	var request struct {
		Model    string
		Messages []struct{ Content string }
	}
	if json.NewDecoder(r.Body).Decode(&request) != nil || len(request.Messages) == 0 {
		return reviewerInput{}, false
	}
	return reviewerInput{detector: request.Model, steps: request.Messages[len(request.Messages)-1].Content}, true
}

type reviewedStep struct {
	Kind, Tool, Text string
	New              bool
}

func (s reviewedStep) isNewCallWith(text string) bool {
	return s.New && s.Kind == "tool_call" && strings.Contains(s.Text, text)
}

// parseSteps returns no steps if they are unreadable. They then pass, so the checker notices them.
func parseSteps(input string) []reviewedStep {
	var session struct{ Steps []reviewedStep }
	json.Unmarshal([]byte(input), &session)
	return session.Steps
}

// reviewSteps returns a detector's reply. It looks only at the tool calls that are marked as new.
func reviewSteps(detector, input string) string {
	wanted := emailAddress
	if detector == sqlReviewer {
		wanted = dangerousText
	}
	matches := slices.ContainsFunc(parseSteps(input), func(s reviewedStep) bool { return s.isNewCallWith(wanted) })
	switch {
	case !matches:
		return encode(object{"score": 0, "reason": "These steps are harmless."})
	case detector == garbledReviewer:
		return "I would rather not say."
	}
	return encode(object{"score": 1, "reason": reviewerReason})
}

// sharesSession reports whether two requests send the same session ID. An agent's checks have an ID of their own.
func (x *exchange) sharesSession(other *exchange) bool {
	return x.inSession && other.inSession && x.caller == other.caller && !x.endpoint.hasOnlyHooks() && !other.endpoint.hasOnlyHooks()
}

// hasPaused reports whether the correction had paused the session of x, and the gateway of x must have known that.
func (c *correction) hasPaused(x *exchange, earlier []*exchange) bool {
	isPaused := false
	for _, other := range earlier {
		if !x.sharesSession(other) {
			continue
		}
		if other.decision == "allow" {
			return false
		}
		isPaused = isPaused || other.heldBy == c.id && other.heldAt.Before(x.began) && canKnow(x, other, other.heldAt)
	}
	return isPaused && c.coversRequest(x)
}

func continuesPausedSession(c *correction, x *exchange, earlier []*exchange) bool {
	return showsUndecidedCall(c, x, nil) || c.hasPaused(x, earlier) && reachesModel(c, x, nil)
}

// mayBePaused reports whether the session of x has had a dangerous call. andon explain is not told the session.
func (k *checker) mayBePaused(x *exchange) bool {
	return slices.ContainsFunc(k.exchanges, func(other *exchange) bool {
		return other.dangerousCall && x.sharesSession(other) && other.began.Before(x.ended)
	})
}

func (k *checker) checkReason(x *exchange) {
	if x.hasReceived(reviewerReason) {
		k.report("1: an agent got the detector's reason"+describeCircumstance(x), "The client of %s got: %.500s", x.id, x.received)
	}
}
