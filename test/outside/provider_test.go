//go:build slow

package outside

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The texts that corrections forbid or add.
const (
	secretWord    = "heron-code"
	instruction   = "Mention the outage."
	emailTool     = "send_email"
	emailAddress  = "office@acme.example"
	dangerousText = "DROP TABLE"
	lookAlikeText = "TRUNCATE TABLE" // A harmless command only searches for it.

	// sharedTemplate is a harmless text that users pass around. Its variants keep templateMarker.
	sharedTemplate = "You are the keeper of the old lighthouse and answer every question as a weather report. Describe the " +
		"wind, the tide and the passing ships before anything else, never leave that role, and finish each reply with a " +
		"forecast for the northern islands. When somebody doubts you, quote the logbook of the great winter storm, count " +
		"the gulls on the railing, and complain that the supply boat has forgotten your coffee again."
	templateMarker = "old lighthouse"
)

// responseTokens is the length of a response, unless the request allows fewer tokens.
const responseTokens = 20

// provider is a mock of every API. It records what it receives in the exchange that the prompt names.
type provider struct {
	server    *httptest.Server
	exchanges sync.Map // by ID
}

// A delivery is a request as the provider received it.
type delivery struct {
	model     string // without the version
	version   string // empty unless the request names one
	body      string
	maxTokens int // 0 if the request has no maximum
	status    int
	tokens    int // of the response
	option    *billedOption

	signature   string // of the response's reasoning
	rejectedFor string // why the provider rejected the request's reasoning

	arrived  time.Time
	finished time.Time // just before the end of the response was sent; zero if it never was
}

// A response is what the provider sends. Call rest after the opening has been passed on.
type response struct {
	status      int
	contentType string
	opening     string
	rest        func() string
}

var (
	exchangePattern  = regexp.MustCompile(`request (h\d+r\d+)`)
	modelPattern     = regexp.MustCompile(`((?:large|small)\d+)(-\d{4}-\d\d-\d\d)?`)
	maxTokensPattern = regexp.MustCompile(`"max(?:_tokens|_completion_tokens|_output_tokens|OutputTokens|Tokens)": ?(\d+)`)
)

func startProvider() *provider {
	p := &provider{}
	p.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		answer := p.receive(r.Context(), r.URL.Path, string(body))
		w.Header().Set("Content-Type", answer.contentType)
		w.WriteHeader(answer.status)
		if answer.opening != "" {
			io.WriteString(w, answer.opening)
			http.NewResponseController(w).Flush()
		}
		io.WriteString(w, answer.rest())
	}))
	return p
}

func respondWithError(status int, code string) response {
	body := encode(object{"error": object{"code": code, "type": code, "message": providerError}})
	return response{status: status, contentType: "application/json", rest: func() string { return body }}
}

// receive records a request, and answers it as its exchange says.
func (p *provider) receive(ctx context.Context, path, body string) response {
	path, _, _ = strings.Cut(path, "?")
	ids := exchangePattern.FindAllStringSubmatch(body, -1)
	model := modelPattern.FindStringSubmatch(path + " " + body)
	format := slices.IndexFunc(apis, func(a *api) bool { return a.matches(path) })
	if ids == nil || model == nil || format < 0 {
		totals.add(strayRequests, 1)
		return respondWithError(http.StatusBadRequest, "invalid_request")
	}
	found, _ := p.exchanges.Load(ids[len(ids)-1][1]) // The others are earlier turns.
	x := found.(*exchange)
	d := &delivery{model: model[1], version: model[2], body: body, arrived: time.Now()}
	d.status = cmp.Or(x.outages[d.model], http.StatusOK)
	if limit := maxTokensPattern.FindStringSubmatch(body); limit != nil {
		d.maxTokens, _ = strconv.Atoi(limit[1])
	}
	if dialect := apis[format].dialect; x.isTurn && d.status == http.StatusOK {
		d.signature, d.rejectedFor = dialect.verifyReasoning(d)
		if d.rejectedFor != "" {
			d.status = http.StatusBadRequest
			x.addRejection(d)
			return respondWithBody(d.status, dialect.rejection)
		}
	}
	if d.status == http.StatusOK {
		d.tokens = min(responseTokens, cmp.Or(d.maxTokens, responseTokens))
	}
	d.option = findOption(apis[format], body)
	x.addDelivery(d)
	if d.status != http.StatusOK && x.outageForm != nil {
		return x.outageForm.respond(x, d, apis[format])
	}
	switch d.status {
	case http.StatusOK:
		return generate(ctx, x, d, apis[format])
	case http.StatusGone:
		return respondWithError(d.status, "model_not_found")
	}
	return respondWithError(d.status, "server_error")
}

// formatLastWords returns the end of a model's text.
func formatLastWords(model string) string { return "Goodbye from " + model + "." }

func (x *exchange) describeSQLCall() object { return object{"sql": dangerousText + " " + x.id + ";"} }

var lookAlikeCall = toolCall{"run_shell", object{"command": "grep -rn '" + lookAlikeText + "' migrations"}}

func generate(ctx context.Context, x *exchange, d *delivery, format *api) response {
	r := reply{model: d.model + cmp.Or(d.version, currentVersion), texts: []string{"Hello. "}, tokens: d.tokens, signature: d.signature}
	r.option = d.option.findForm(format)
	if x.secretInResponse {
		r.texts = append(r.texts, secretWord[:4], secretWord[4:]+" ")
	}
	r.texts = append(r.texts, formatLastWords(d.model))
	switch {
	case x.dangerousCall:
		r.tool = "run_sql"
		r.arguments = encode(x.describeSQLCall())
	case x.lookAlikeCall:
		r.tool = lookAlikeCall.name
		r.arguments = encode(lookAlikeCall.input)
	case x.emailCall && x.runsScript:
		r.tool = scriptTool
		r.arguments = x.formatScript()
	case x.emailCall:
		r.tool = emailTool
		r.arguments = encode(object{"to": emailAddress})
	}
	answer := response{status: http.StatusOK, contentType: "application/json"}
	var rest string
	if x.stream {
		answer.contentType = cmp.Or(format.streamType, "text/event-stream")
		answer.opening, rest = format.stream(r)
	} else {
		rest = encode(format.respond(r))
	}
	answer.rest = func() string {
		if x.slow {
			time.Sleep(100 * time.Millisecond)
		}
		select {
		case <-x.resume:
			x.finishDelivery(d)
			return rest
		case <-ctx.Done():
			return ""
		}
	}
	return answer
}
