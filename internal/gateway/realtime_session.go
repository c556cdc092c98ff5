package gateway

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/coder/websocket"

	"andon/correction"
	"andon/internal/gateway/estimate"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// socket is one realtime session: two WebSockets, and the events between them.
//
// It is one call in the registry from its handshake to its end. So sweeps, the on_stale
// setting, revoked keys and limits apply to it as to a stream. Each event from the client is
// parsed strictly and decided before it is forwarded, with the tools, media and models that it
// adds. An event that requests a response also counts as one more request. The answer to a
// refused event is an event of type error, and the session continues.
//
// If the session itself is forbidden, it ends: the client gets an error event of type
// andon_correction and a close frame with code 4000 plus the HTTP status, and the connection
// to the provider is closed. While a stop drains, running responses are completed, and no new
// one begins. A call of a forbidden tool and forbidden text end the session.
//
// A session that names no model, such as a transcription, may use any model of its account: so
// all of them are decided. A clamp on output tokens is set at the provider for the whole
// session, since the provider also starts responses by itself.
//
// Sound cannot be filtered. Under a filter on prompts, sound from the client is refused. Under
// a filter on answers, responses have to be requested as text, and a session whose provider
// sends sound nevertheless is ended.
type socket struct {
	x      *exchange
	c      *call
	client *websocket.Conn
	raw    net.Conn // the client's connection
	up     *websocket.Conn

	// Only used by the goroutine that reads from the client.
	event   openai.ClientEvent
	claim   eventClaim         // for that event
	verdict correction.Verdict // on the client's last event
	under   *ruleset.Ruleset   // the ruleset that verdict was made under
	bound   int64              // the maximum of output tokens that the provider has for the session; 0: none
	beta    bool               // the client uses the events of the beta API
	sent    []byte             // a changed event

	redacted []string // the filters that changed the client's last event

	mu          sync.Mutex // guards the fields below, and changes of call.req and call.others
	base        correction.Request
	session     facts // what the session offers and contains
	turn        facts // what the latest requested responses offer
	voice       openai.Voice
	transcribes bool
	asking      bool // an event that requests a response is being decided
	stale       bool // facts have changed since the filters on the answer were chosen
	bytes       int64
	items       int64
	turns       []reply       // responses that were requested or have begun, oldest first
	began       int           // how many of turns have begun
	output      estimate.Text // of the running response
	sounds      int64         // its events with audio
	total       wire.Usage
	calls       int64 // of tools
	spent       float64

	heard correction.Verdict // on the session in its current state
	size  int64              // bytes of the current event
}

const (
	maxMessage  = 16 << 20 // bytes of one event
	pingEvery   = 30 * time.Second
	pongWithin  = time.Minute
	closingTime = 5 * time.Second // for a client to accept its last event and its close frame; less after a forced end
)

// run forwards events until the session ends, then closes both sides and settles the usage.
func (s *socket) run() {
	x, c := s.x, s.c
	ctx, cancel := context.WithCancel(context.Background())
	x.r = x.r.WithContext(ctx)
	s.client.SetReadLimit(maxMessage)
	s.up.SetReadLimit(maxMessage)
	s.base = c.req
	s.transcribes = token([]string{x.r.URL.Query().Get("intent")}, "transcription")
	s.beta = token(x.r.Header["Openai-Beta"], "realtime=v1") || token(x.r.Header["Sec-Websocket-Protocol"], "openai-beta.realtime-v1")
	s.keep()
	x.drawMarkCheck(c)
	var wg sync.WaitGroup
	wg.Go(func() { s.guarded("events of a realtime client", s.fromClient) })
	wg.Go(func() { s.guarded("pings of a realtime session", func() { s.ping(ctx) }) })
	err := s.fromProvider()
	s.end(err)
	cancel()
	wg.Wait()
	s.account()
}

// guarded runs one of the session's goroutines. If it panics, the session ends.
func (s *socket) guarded(doing string, f func()) {
	if s.x.g.guard.Do(doing, f) != nil {
		s.c.mark(cut, &sessionFailed)
		s.up.CloseNow() // so that the goroutine that reads from it ends the session
	}
}

var sessionFailed = reason{status: http.StatusInternalServerError, code: "internal_error", detail: "The gateway ended this session because of an internal error. Open a new session."}

// fromProvider forwards the provider's events to the client. It returns why the provider's
// side ended; nil if this gateway has ended the call.
func (s *socket) fromProvider() error {
	for {
		kind, data, err := s.readProviderEvent()
		if err == errNoRoom {
			s.c.mark(cut, &noRoom)
			return nil
		}
		if err != nil {
			var closed websocket.CloseError
			if errors.As(err, &closed) && s.x.answer.filtered() && s.c.state.Load() == running {
				s.x.answer.finish(s.c, nil)
				if why := s.release(); why != nil {
					s.c.mark(cut, why)
				}
			}
			return err
		}
		if s.c.state.Load() != running {
			return nil
		}
		if why := s.fromServer(kind, data); why != nil {
			s.c.mark(cut, why)
			return nil
		}
	}
}

// fromServer handles one event from the provider. It returns why the session has to end; nil
// if it continues.
func (s *socket) fromServer(kind websocket.MessageType, data []byte) *reason {
	x, c := s.x, s.c
	var e openai.ServerEvent
	known := kind == websocket.MessageText && openai.ReadServerEvent(data, &e)
	if known && e.Type == "error" {
		data = x.finishError(c, data)
	}
	if known {
		x.signals.observeAnswer(http.StatusOK, data)
		s.captureToolItem(e.Type, data)
		s.copyOpening(e.Type, data)
	}
	x.restoration.serverEvent(&e, known, data)
	s.mu.Lock()
	if x.answer.under != x.g.current.Load() || s.stale {
		s.stale = false
		x.answer.reguard(c)
	}
	filtered := x.answer.filtered()
	var why *reason
	switch {
	case !known && filtered:
		why = &reason{ruleset: x.answer.under, refused: looked(x.answer.verdict), detail: "The provider sent an event that an active content filter cannot check."}
	case known && e.Type == "session.created":
		x.readNames(c, data, true)
		why, _ = x.decideResponse(c) // The client's connection is open, so no fallback can take over.
	case known:
		s.measureOutput(&e, data)
		why = s.follow(&e)
	}
	s.mu.Unlock()
	switch {
	case why != nil:
		return why
	case !filtered && len(x.answer.out) == 0 && x.answer.hit == nil:
		s.send(kind, data)
		s.watchToolItem(e.Type, data)
		return nil
	case filtered:
		x.scratch = appendEvent(x.scratch[:0], data)
		x.answer.write(c, x.scratch)
		x.scratch = keep(x.scratch)
	default:
		x.answer.out = appendEvent(x.answer.out, data) // after events that were withheld until now
	}
	why = s.release()
	if why == nil {
		s.watchToolItem(e.Type, data)
	}
	return why
}

// appendEvent converts an event of the session into an event of a stream, the format that
// filters process. Line breaks can only be between JSON tokens, so they are replaced by
// spaces.
func appendEvent(b, data []byte) []byte {
	b = append(b, "data: "...)
	from := len(b)
	b = append(b, data...)
	for i := from; i < len(b); i++ {
		if b[i] == '\n' || b[i] == '\r' {
			b[i] = ' '
		}
	}
	return append(b, "\n\n"...)
}

// release sends the events that the filters have let pass. It returns the reason to end the
// session if a filter has matched.
func (s *socket) release() *reason {
	x := s.x
	s.mu.Lock()
	x.answer.tellRedacted(s.c)
	s.mu.Unlock()
	if out := x.answer.out; len(out) > 0 {
		framer := wire.NewFramer(x.rt)
		x.eachEvent(out, func(event []byte) {
			if data, ok := framer.Data(event, nil); ok {
				s.send(websocket.MessageText, data)
			}
		})
		x.answer.out = x.answer.out[:0]
	}
	if hit := x.answer.hit; hit != nil {
		return x.matchReason(x.answer.under, x.answer.hitter, hit)
	}
	return nil
}

// send sends a message to the client, unless the call was ended.
func (s *socket) send(kind websocket.MessageType, data []byte) {
	if s.c.state.Load() != running {
		return
	}
	s.x.deadline(s.c)
	if err := s.client.Write(context.Background(), kind, data); err != nil {
		s.c.depart()
	}
}

// tell tells the client that its event was refused.
func (s *socket) tell(p *wire.Problem, event string) {
	if p.CorrectionID != "" || p.Code == codeQuiet {
		s.x.g.metrics.refused(p.Kind)
	}
	p.RequestID = s.x.id
	if s.c.state.Load() != running {
		return
	}
	s.raw.SetWriteDeadline(time.Now().Add(writeTimeout))
	if err := s.client.Write(context.Background(), websocket.MessageText, openai.AppendRealtimeError(nil, p, event)); err != nil {
		s.c.depart()
	}
}

// fromClient decides the client's events and forwards them to the provider.
func (s *socket) fromClient() {
	defer s.releaseClientEvent()
	for {
		kind, data, err := s.readClientEvent()
		if err == errNoRoom {
			s.tell(overloaded(), "")
			continue
		}
		if err != nil {
			s.c.depart()
			return
		}
		if s.c.state.Load() != running {
			return
		}
		if kind != websocket.MessageText {
			s.tell(&wire.Problem{Status: http.StatusBadRequest, Code: "binary_event", Title: "Event refused", Detail: "Binary WebSocket messages are not supported. Send each event as JSON in a text message."}, "")
			continue
		}
		out, p := s.decide(data)
		if s.c.state.Load() != running {
			return
		}
		if p != nil {
			s.tell(p, s.event.ID)
			continue
		}
		if s.up.Write(context.Background(), websocket.MessageText, out) != nil {
			return // the provider's side has ended, and the other goroutine handles that
		}
	}
}

// ping detects that one side has disappeared without closing its connection.
func (s *socket) ping(ctx context.Context) {
	t := time.NewTicker(pingEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		for _, conn := range [...]*websocket.Conn{s.client, s.up} {
			within, done := context.WithTimeout(ctx, pongWithin)
			err := conn.Ping(within)
			done()
			if err != nil && ctx.Err() == nil {
				conn.CloseNow() // the goroutine that reads from it ends the session
				return
			}
		}
	}
}

// end closes both sides, and tells the client why.
func (s *socket) end(err error) {
	x, c := s.x, s.c
	var closed websocket.CloseError
	switch {
	case c.state.CompareAndSwap(running, done):
		s.up.CloseNow()
		if errors.As(err, &closed) {
			s.leave(closed.Code, closed.Reason)
			x.outcome.end(resultOK)
			return
		}
		x.g.log.Warn("the upstream closed a realtime session unexpectedly", "request", x.id, "upstream", c.model.Upstream, "error", err)
		x.outcome.end(resultProviderFailed)
		s.lastEvents(&wire.Problem{Status: http.StatusBadGateway, Code: "upstream_broke_off", Title: "Upstream failed", Detail: "The provider closed the session unexpectedly. Open a new session.", RequestID: x.id, Retry: true})
	case c.state.Load() == gone:
		s.up.CloseNow()
		s.client.CloseNow()
		x.outcome.end(resultClientGone)
	default:
		s.mu.Lock()
		p := x.g.ended(c, c.why.Load())
		s.mu.Unlock()
		s.lastEvents(p)
		x.outcome.end(resultCut)
		s.mu.Lock() // the client's side may still refuse events
		x.recordProblem(c, "cut", p.Status, p.Corrections, p)
		s.mu.Unlock()
	}
}

// lastEvents sends the last event, closes the provider's side, and then sends the close frame.
func (s *socket) lastEvents(p *wire.Problem) {
	s.raw.SetWriteDeadline(time.Now().Add(closingTime))
	s.client.Write(context.Background(), websocket.MessageText, openai.AppendRealtimeError(nil, p, ""))
	s.up.CloseNow()
	why := p.Code
	if p.CorrectionID != "" {
		why += " " + p.CorrectionID
	}
	s.leave(websocket.StatusCode(closePrivate+p.Status), why[:min(len(why), 120)])
	s.c.state.Store(done)
}

// leave sends the close frame and waits for the client's, for at most closingTime, so that a
// client that reads nothing does not block this goroutine. The time starts here: earlier
// delays on a busy machine do not count.
func (s *socket) leave(code websocket.StatusCode, why string) {
	last := time.AfterFunc(closingTime, func() { s.raw.Close() })
	defer last.Stop()
	s.raw.SetWriteDeadline(time.Now().Add(closingTime))
	s.client.Close(code, why)
}

// closePrivate is the first close code that applications may define. The HTTP status of the
// refusal is added to it.
const closePrivate = 4000

// limitReason is the reason of a refusal by a rate correction.
func limitReason(rl *ruleset.Ruleset, rule *correction.Rule) *reason {
	return &reason{ruleset: rl, refused: []*correction.Rule{rule}}
}

// looked returns the rule that requires an answer to be checked; empty if there is none.
func looked(v *correction.Verdict) []*correction.Rule {
	if len(v.Filters) > 0 {
		return v.Filters[:1]
	}
	return v.Guards[:min(len(v.Guards), 1)]
}

// injected returns the event that sets a maximum of output tokens for the whole session.
func (s *socket) injected(n int64) []byte {
	b := append([]byte(nil), `{"type":"session.update","event_id":"event_andon_`...)
	b = append(b, s.x.id...)
	if s.beta {
		b = append(b, `","session":{"max_response_output_tokens":`...)
	} else {
		b = append(b, `","session":{"type":"realtime","max_output_tokens":`...)
	}
	b = strconv.AppendInt(b, n, 10)
	return append(b, "}}"...)
}
