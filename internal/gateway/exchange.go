package gateway

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/calledtools"
	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/gateway/budget"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/genai"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/sealedid"
	"andon/internal/gateway/sieve"
	"andon/internal/lib/detect"
	"andon/internal/wire"
	"andon/order"
)

// exchange is the working memory of one request. Later requests reuse it. What a sweep may read from
// another goroutine is in call instead.
//
// A request passes through these stages, in this order. Each one begins in the file below, and the files whose names
// continue that name have its details.
//
//	request_01_accept.go       finds the route, and leads through the stages up to the first round
//	request_02_identify.go     finds the caller
//	request_03_read.go         reads the body, and finds the model
//	request_04_jobs.go         notes what the request starts at the provider, such as a batch
//	request_05_decide.go       asks the policy, and refuses the request or follows a pin or a fallback
//	request_06_filter.go       runs the input filters, which may hold the request for an operator
//	request_07_sessions.go     counts the request in its agent sessions
//	request_08_limits.go       reserves capacity under rate limits and spend limits
//	request_09_restoration.go  checks a request that a staged restoration allows
//	request_10_rewrite.go      applies clamps, and removes disabled features and stale reasoning
//	request_11_send.go         sends the request in its provider's form, and fails over if the provider fails
//	request_12_respond.go      passes the response on, through the output filters
//	request_13_finish.go       settles limits, and reports the outcome to metrics, the record, traces and signals
//
// The stages from decide to respond are one round (exchange_rounds.go). While the caller has received nothing,
// another round may follow, for example with a fallback.
//
// A stage that has state of its own has a field below, with its own type and methods.
//
// Every running stream has an exchange. It takes more than 4 KB, so keep rarely used state behind a pointer.
type exchange struct {
	g       *Gateway
	catalog *catalog.Catalog
	call    *call
	w       http.ResponseWriter
	r       *http.Request
	id      string
	probe   *order.Probe // nil: it is a caller's request
	secret  string       // the Andon key that the caller sent; it is not forwarded
	trace   requestTrace

	check     checkStage      // nil: it is a request for a provider
	guardrail *guardrailStage // check, if it is from LiteLLM
	hook      *hookStage      // check, if it is from a hook
	unknown   *unknownRequest // nil: the configuration covers it, or it is not recorded

	hasFormerKey     bool   // Its API key or token no longer passes.
	recordsFormerKey bool   // It is also within the limit on such records.
	lockoutCause     string // why its API key or token does not pass, if that may not be the caller's own mistake

	// The request, as it was read. After its first event, a stream has no body, and only the Facts of env.
	wr   wire.Wire
	rt   wire.Route
	env  wire.Envelope
	body []byte

	claim     budget.Claim // for all that the request buffers
	bodyBytes int          // the part of claim that is for the body and its copies
	parsed    budget.Work  // the part of claim that is for env; see countParsed
	largeWait *time.Timer  // see limitLargeWait; nil for most requests
	blocked   *reason      // why its large body was not read; nil: it was

	modelHash uint64       // of env.Model, which points into the body
	released  releasedBody // see releaseBody

	dialog atomic.Pointer[detect.Dialog] // its conversation, for a guard model; see findDialog

	ids *sealedid.Translator // nil: neither the request nor its response has a sealed ID

	// The decision of the current round.
	verdict      correction.Verdict
	under        *ruleset.Ruleset // the policy that verdict was made under; nil: the call has to be decided again
	pinned       *catalog.Model   // the version that a pin requires instead; nil: none
	place        place            // the models that were passed over, if another one answers
	late         *reason          // why the answer is withheld from a caller that has received nothing yet
	lateFallback string
	failover     *failoverAttempt // nil: no failover affects the request
	carried      *carriedState    // nil: the state from its earlier turns has needed no attention

	// The stages. The signals stage watches all the others.
	job         jobStage
	prompt      promptStage
	sessions    sessionStage
	limits      limitStage
	restoration restorationStage
	rewrite     rewriteStage
	provider    providerStage
	answer      answerStage
	signals     signalStage

	// What became of the request.
	tally    tally
	timing   genai.Timing
	received time.Duration // from the start of the request until the end of its body
	outcome  outcome

	providerID   []byte // of the response, with the model that it names; empty until it is known
	names        responseNames
	systemPrompt order.PromptHash

	tools     *calledtools.Capture // the response from its first tool call on; nil: it has none
	recording *recording           // nil: its text is not recorded
	marks     *markcheck.Check     // nil: the response is not checked

	responseBytes int // the part of claim that is for the response; see coverResponse

	// Memory for the response.
	buf       []byte      // what was read from the provider
	head      []byte      // what the gateway writes itself, such as an error
	scratch   []byte      // for events whose data spans lines
	lastEvent []byte      // of the stream; see rememberEvent
	sieve     sieve.Sieve // finds the few events of a stream that are worth parsing
	keepAlive keepAlive
	early     *earlyStream // w, if keep-alives may precede the provider's head
	timed     time.Time    // when the write deadline was last set
}

var exchanges = sync.Pool{New: func() any { return newExchange() }}

const (
	keepBytes    = 1 << 20 // larger buffers are not kept for reuse
	writeTimeout = 30 * time.Second
	maxEvent     = 16 << 20 // bytes of one stream event
	maxRestarts  = 4        // how often a call is decided from the start because it was ended
)

func newExchange() *exchange {
	x := new(exchange)
	x.connectStages()
	return x
}

// connectStages lets each stage reach the request and the other stages.
func (x *exchange) connectStages() {
	x.job.x, x.prompt.x, x.sessions.x, x.limits.x, x.restoration.x = x, x, x, x, x
	x.rewrite.x, x.provider.x, x.answer.x, x.signals.x = x, x, x, x
}

// free makes the exchange available to a later request. Everything is reset to zero, except memory that
// is worth reusing. A stage that has such memory returns it from its method emptied.
func (x *exchange) free() {
	if x.largeWait != nil {
		x.largeWait.Stop()
	}
	x.reclaimBody()
	if cap(x.body) > keepBytes || x.parsed.Held() > keepParsedBytes {
		x.env = wire.Envelope{} // Its strings refer to the body, and a later request would not need lists this long.
	}
	x.env.Reset()
	x.dropTools()
	*x = exchange{
		env: x.env, verdict: x.verdict, sieve: x.sieve, body: keep(x.body), buf: keep(x.buf), head: keep(x.head), lastEvent: x.lastEvent[:0],
		sessions: x.sessions.emptied(), limits: x.limits.emptied(), rewrite: x.rewrite.emptied(),
		provider: x.provider.emptied(), answer: x.answer.emptied(), outcome: x.outcome.emptied(), providerID: x.providerID[:0],
	}
	x.connectStages()
	exchanges.Put(x)
}

// keep returns b emptied for reuse, or nil if it is too large to keep.
func keep(b []byte) []byte {
	if cap(b) > keepBytes {
		return nil
	}
	return b[:0]
}

// settle replaces what the call has reserved in its sessions and under limits by what it has used.
func (x *exchange) settle() {
	if x.tally.unused {
		x.release()
		return
	}
	x.tally.parsed.ToolCalls = x.tally.toolCalls()
	x.assumeUnseenOutput()
	x.sessions.leave(true)
	x.limits.settle()
}

// release returns what was reserved for an attempt that did not reach its caller.
// If a correction has ended the attempt at the provider, its prompt still counts.
func (x *exchange) release() {
	if x.wasCutAtProvider() {
		x.limits.settleTokens()
	}
	x.sessions.leave(false)
	x.limits.release()
}

// bufferSize is the size of the buffers that calls borrow, in bytes. A stream that waits has none.
const bufferSize = 8 << 10

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

func borrow() []byte { return buffers.Get().(*[bufferSize]byte)[:] }

// giveBack sets *b to nil. Nothing else may refer to its bytes, since another call may get them.
func giveBack(b *[]byte) {
	if cap(*b) == bufferSize {
		buffers.Put((*[bufferSize]byte)((*b)[:bufferSize]))
	}
	*b = nil
}

func first(s []string) string {
	if len(s) == 0 {
		return ""
	}
	return s[0]
}

// merged returns the ids in a, then those that only b has.
func merged(a, b []string) []string {
	for _, id := range b {
		if !slices.Contains(a, id) {
			a = append(slices.Clip(a), id)
		}
	}
	return a
}
