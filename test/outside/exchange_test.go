//go:build slow

package outside

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// content says what a request and its response contain that a correction may forbid.
type content struct {
	offersTools      bool
	emailCall        bool // The model calls send_email.
	dangerousCall    bool // The model calls run_sql to drop a table.
	lookAlikeCall    bool // The model calls run_shell with a command that only mentions a dangerous one.
	secretInPrompt   bool
	usesTemplate     bool // The prompt is a variant of sharedTemplate.
	secretInResponse bool
	declaresUseCase  bool
	inSession        bool
	slow             bool // The response takes a while, and other slow requests run beside it.
}

// isHarmless reports whether the request has nothing that a filter, a disabled tool or a prohibition would refuse.
func (c content) isHarmless() bool {
	return c == content{inSession: c.inSession, slow: c.slow}
}

// request is the plan of a request. It refers to callers, models and gateways by position.
type request struct {
	content
	callerIndex  int
	small        bool // It asks for the fallback model.
	gatewayIndex int
	endpoint     *endpoint
	stream       bool
	option       *billedOption // nil for most requests

	runsScript   bool // Its tools are called from a script, as Codex does.
	computesName bool // The script does not spell out the tool's name.
}

type caller struct {
	org, user, keyID, secret string
	claimsUser               bool // Only the body names the user, because others have the same API key.
}

// An exchange is one request, with everything that was observed about it.
type exchange struct {
	request
	id      string
	caller  *caller
	model   string
	api     *api
	gateway *gateway

	pricedByFile bool

	isTurn  bool   // It belongs to a conversation.
	earlier []turn // of that conversation

	outages       map[string]int // the provider's status for each model that it did not serve at the time
	outageForm    *outageForm    // nil: the provider sends that status
	troubled      bool           // The provider has failed at some time in this history.
	withdrawnAt   time.Time
	reconnectedAt time.Time // when gateways last found the control plane again
	partitioned   bool      // A gateway was cut off.

	before, after view         // what Andon showed just before the request, and just after it
	midway        view         // for a paused response: what Andon showed before the provider sent the rest
	explained     *explanation // nil unless the fleet had settled
	held          bool         // Andon listed it as held.
	holdID        string
	heldBy        string    // the correction's ID
	heldAt        time.Time // when it was first listed
	decision      string    // the operator's first decision: allow, reject, or empty

	paused bool
	resume chan struct{} // The provider ends its response once this is closed.
	done   chan struct{}
	cancel context.CancelFunc

	// Read these only after done is closed.
	began, ended time.Time
	status       int
	received     string
	err          error
	retries      int // that Andon has asked for

	mu        sync.Mutex
	delivered []*delivery
	rejected  []delivery
}

func (x *exchange) describeQuestion() question {
	q := question{model: x.model, prompt: "This is request " + x.id + ".", stream: x.stream, runsScripts: x.runsScript}
	if x.secretInPrompt {
		q.prompt += " The word is " + secretWord + "."
	}
	if x.usesTemplate {
		q.prompt += " " + strings.Replace(sharedTemplate, "coffee", "mail", 1)
	}
	if x.offersTools {
		q.tools = []string{emailTool, "run_sql"}
	}
	return q
}

// ask returns the request in the format of its API.
func (x *exchange) ask() (path string, body object) {
	path, body = x.api.ask(x.describeQuestion())
	if x.caller.claimsUser {
		body["user"] = x.caller.user
	}
	if x.isTurn {
		x.addEarlierTurns(body)
	}
	return path, merge(body, x.option.findForm(x.api).request)
}

// listHeaders returns pairs of names and values.
func (x *exchange) listHeaders() []string {
	headers := []string{"content-type", "application/json", "authorization", "Bearer " + x.caller.secret}
	if x.api.wire == "anthropic" {
		headers = append(headers, "anthropic-version", "2023-06-01")
	}
	if x.declaresUseCase {
		headers = append(headers, "andon-use-case", "medical")
	}
	if x.inSession {
		headers = append(headers, "andon-session", "session-"+x.caller.user)
	} else if x.endpoint.hook != nil {
		headers = append(headers, "andon-session", x.id)
	}
	return headers
}

func (x *exchange) addDelivery(d *delivery) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.delivered = append(x.delivered, d)
}

func (x *exchange) finishDelivery(d *delivery) {
	x.mu.Lock()
	defer x.mu.Unlock()
	d.finished = time.Now()
}

// listDeliveries returns what the provider has received, in order.
func (x *exchange) listDeliveries() (all []delivery) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, d := range x.delivered {
		all = append(all, *d)
	}
	return all
}

func (x *exchange) isDone() bool {
	select {
	case <-x.done:
		return true
	default:
		return false
	}
}

var textPattern = regexp.MustCompile(`"(?:content|text|delta|arguments|partial_json|input)":"((?:[^"\\]|\\.)*)"`)

// hasReceived reports whether the client got a text, perhaps in several events of a stream.
func (x *exchange) hasReceived(text string) bool {
	if strings.Contains(x.received, text) {
		return true
	}
	var joined strings.Builder
	for _, match := range textPattern.FindAllStringSubmatch(x.received, -1) {
		joined.WriteString(match[1])
	}
	return strings.Contains(joined.String(), text)
}

// findServingModel returns the model whose whole text reached the client, or "".
func (x *exchange) findServingModel() string {
	for _, d := range x.listDeliveries() {
		if d.status == http.StatusOK && x.hasReceived(formatLastWords(d.model)) {
			return d.model
		}
	}
	return ""
}

func (x *exchange) hasProviderFailed() bool {
	return slices.ContainsFunc(x.listDeliveries(), func(d delivery) bool { return d.status != http.StatusOK })
}

// isAltered reports whether a correction has changed the request on its way to the provider.
func (x *exchange) isAltered(d delivery) bool {
	offered := emailTool
	if x.runsScript {
		offered = encode(scriptTool)
	}
	return d.maxTokens != maxTokens || d.version == previousVersion || strings.Contains(d.body, instruction) ||
		x.offersTools != strings.Contains(d.body, offered) || x.secretInPrompt != strings.Contains(d.body, secretWord)
}

var (
	correctionIDPattern = regexp.MustCompile(`\b(?:c-\d+|e-[0-9a-f]+-\d+)\b`)
	errorCodePattern    = regexp.MustCompile(`andon_[a-z_]+`)
)

// namesCorrection reports whether the client got an error that names a correction.
func (x *exchange) namesCorrection(id string) bool {
	return slices.Contains(correctionIDPattern.FindAllString(x.received, -1), id)
}

// describeRequest says who asks for what.
func (x *exchange) describeRequest() string {
	text := fmt.Sprintf("%s: %s asks %s (%s, %s) for %s", x.id, x.caller.user, x.gateway.name, x.endpoint.name, x.api.name, x.model)
	for _, detail := range []struct {
		present bool
		text    string
	}{
		{x.stream, "streaming"}, {x.offersTools, "offering tools"}, {x.emailCall, "getting a call of " + emailTool},
		{x.dangerousCall, "getting a " + dangerousText}, {x.secretInPrompt, "sending " + secretWord}, {x.secretInResponse, "getting " + secretWord},
		{x.declaresUseCase, "for medical use"}, {x.inSession, "in a session"}, {x.slow, "beside other requests"},
		{x.runsScript, "with scripts"}, {x.computesName, "that compute the tool's name"},
		{x.usesTemplate, "with a variant of the template"}, {x.lookAlikeCall, "getting a search for " + lookAlikeText},
		{x.isTurn, fmt.Sprint("as turn ", len(x.earlier)+1, " of a conversation")},
	} {
		if detail.present {
			text += ", " + detail.text
		}
	}
	if x.option != nil {
		text += ", with " + x.option.name
	}
	return text
}

// describeResult says what the provider and the client have received.
func (x *exchange) describeResult() string {
	text := "the provider got nothing"
	for i, d := range x.listDeliveries() {
		if i == 0 {
			text = "the provider got"
		}
		text += fmt.Sprintf(" %s%s (%d)", d.model, d.version, d.status)
	}
	for _, d := range x.listRejections() {
		text += fmt.Sprintf("; %s%s rejected the reasoning, because %s", d.model, d.version, d.rejectedFor)
	}
	text += fmt.Sprint("; the client got ", x.status)
	for _, pattern := range []*regexp.Regexp{errorCodePattern, correctionIDPattern} {
		if found := pattern.FindString(x.received); found != "" {
			text += " " + found
		}
	}
	if x.err != nil {
		text += fmt.Sprintf(" (%v)", x.err)
	}
	return text
}
