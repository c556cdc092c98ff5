package gateway

import (
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/correction"
	"andon/gateway/upstream"
	"andon/order"
	"andon/wire"
	"andon/wire/wires"
)

// begunAnswer is what an answer says about what has started, or about its current state: the
// members that OpenAI, Anthropic and Google use.
type begunAnswer struct {
	ID         jsontext.Value `json:"id"`
	Name       jsontext.Value `json:"name"`
	Status     jsontext.Value `json:"status"`
	Processing jsontext.Value `json:"processing_status"`
	State      jsontext.Value `json:"state"`
	Done       jsontext.Value `json:"done"`
	Thread     jsontext.Value `json:"thread_id"`
	Output     jsontext.Value `json:"output_file_id"`
	Errors     jsontext.Value `json:"error_file_id"`
	Metadata   jsontext.Value `json:"metadata"`
	Response   jsontext.Value `json:"response"`
	File       jsontext.Value `json:"file"`
	Session    jsontext.Value `json:"session"`
	Interact   jsontext.Value `json:"interaction"`
}

var lenient = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

func readBegun(data []byte) (a begunAnswer, ok bool) {
	if json.Unmarshal(data, &a, lenient) != nil {
		return a, false
	}
	for _, inner := range [...]jsontext.Value{a.Response, a.File, a.Session, a.Interact} { // an event, an upload's answer, a session's secret, an event
		if a.ID == nil && a.Name == nil && inner.Kind() == '{' {
			return readBegun(inner)
		}
	}
	return a, true
}

func plainWord(v jsontext.Value) string {
	var s string
	if v.Kind() != '"' || json.Unmarshal(v, &s, lenient) != nil || len(s) > 256 {
		return ""
	}
	return s
}

// status returns the provider's own name for the state.
func (a *begunAnswer) status() string {
	for _, v := range [...]jsontext.Value{a.Processing, a.Status, a.State} {
		if s := plainWord(v); s != "" {
			return s
		}
	}
	var meta struct {
		State jsontext.Value `json:"state"`
	}
	if a.Metadata.Kind() == '{' && json.Unmarshal(a.Metadata, &meta, lenient) == nil && plainWord(meta.State) != "" {
		return plainWord(meta.State)
	}
	if string(a.Done) == "true" {
		return "done"
	}
	return ""
}

// stateOf translates a provider's state.
func stateOf(status string) string {
	s := strings.ToLower(status)
	s = strings.TrimPrefix(strings.TrimPrefix(s, "job_state_"), "batch_state_")
	switch s {
	case "completed", "succeeded", "failed", "expired", "incomplete", "ended", "error", "errored", "done", "processed", "budget_exceeded":
		return order.WorkEnded
	case "cancelled", "canceled":
		return order.WorkCancelled
	case "idle", "paused", "archived":
		return order.WorkKept
	case "cancelling", "canceling":
		return order.WorkCancelling
	}
	return order.WorkRunning
}

// stateOf translates the provider's state of the job. An interaction that waits for its
// caller has ended: the next call continues it with a new one.
func (w *job) stateOf(status string) string {
	if wires.WaitsForCaller(w.API, status) {
		return order.WorkEnded
	}
	return stateOf(status)
}

// begun stores what the call has started, according to its answer or the answer's first event.
func (x jobStage) begun(c *call, data []byte) {
	b := &x.begin
	var a begunAnswer
	id := ""
	if b.kind == kindResponse { // the answer may be long, and is not parsed completely
		var o wire.Outcome
		x.wr.Outcome(x.rt, data, &o)
		id = o.ID
	} else if a, _ = readBegun(data); true {
		if id = plainWord(a.ID); id == "" {
			id = plainWord(a.Name)
		}
	}
	if id == "" || len(id) > 512 || c.model == nil {
		return
	}
	x.keepCount()
	g, now := x.g, time.Now().UTC()
	w := &job{Wire: x.wr.Name(), Screened: b.screened, Tier: c.req.Tier, Surface: c.req.Surface, Country: c.req.Country,
		Attributes: slices.Clone(c.req.Attributes), UseCases: cloneAll(c.req.UseCases), ClaimedUsers: c.req.ClaimedUsers, ClaimedUses: c.req.ClaimedUses}
	w.Work = order.Work{ID: id, Kind: b.kind, Gateway: g.cfg.Name, Upstream: c.model.Upstream, API: x.rt.API, Org: c.req.Org, Key: c.req.Key,
		RequestID: x.id, Created: now, Changed: now, State: order.WorkKept, Status: a.status(), AnyModel: b.any}
	for _, u := range c.req.Users {
		w.users = append(w.users, u)
		w.Users = append(w.Users, g.pseudo.User(correction.FoldUser(u)))
	}
	w.folded, w.Sessions = cloneAll(c.req.Folded), c.req.Sessions
	if w.Facts = b.facts; len(w.Facts) == 0 {
		sent := c.asSent()
		for _, o := range append([]*model{c.model}, c.others...) {
			if o.account {
				continue
			}
			f := fact{Features: sent.Features, Tools: cloneAll(sent.Tools), Generates: c.req.Generates, N: 1, Temperature: c.req.Temperature,
				Context: c.req.InputTokens, Bound: c.req.OutputTokens, Choices: c.req.Choices, Messages: c.req.Messages, Reasoning: c.req.Reasoning, Effort: c.req.Effort}
			f.Features &^= correction.FineTuneServe
			f.of(o)
			w.Facts = append(w.Facts, f)
		}
		w.AnyModel = len(w.Facts) > 0 && c.model.account && len(x.env.Others) == 0
	}
	for i := range w.Facts {
		for _, name := range [...]string{w.Facts[i].Model, w.Facts[i].Derivative} {
			if name != "" && !slices.Contains(w.Models, name) {
				w.Models = append(w.Models, name)
			}
		}
	}
	switch b.kind {
	case kindFile, kindResponse, kindCache:
	default:
		w.State = w.stateOf(w.Status)
		w.Own = c.model.key != "" || g.cfg.Identity.Mode == "keys" // or no credentials are needed
		w.Beta = strings.Join(x.r.Header[x.wr.Traits().BetaHeader], ",")
		if !x.wr.Traits().QueryIsForm {
			w.Query = wires.WithoutKey(x.r.URL.RawQuery, x.secret)
		}
		w.Read, w.Cancel = x.paths(id, plainWord(a.Thread), w.Query)
		if w.Status == "" && w.Cancel == "" && b.kind == kindRun || wires.MakesSandbox(w.API) {
			w.State = order.WorkKept // it can be run, but does not run now
		}
	}
	b.work = w
	g.jobs.put(w)
	g.jobs.disk.save(g.jobs, w)
}

func cloneAll(list []string) (out []string) {
	for _, s := range list {
		out = append(out, strings.Clone(s))
	}
	return out
}

// paths returns where the provider reports the state of what has started, and where it can be
// cancelled; "" if the provider's API documents no such call.
func (x jobStage) paths(id, thread, query string) (read, cancel string) {
	header := func(name string) string {
		if t := x.wr.Traits(); strings.EqualFold(name, t.VersionHeader) {
			return t.Version
		}
		return ""
	}
	known := func(method, path string) bool {
		rt, ok := x.wr.Match(method, path, query, header)
		return ok && rt.Op == wire.OpStored && rt.Body == wire.BodyNone
	}
	read = x.wr.KeptPath(x.r.URL.EscapedPath(), id, thread)
	for _, try := range [...]string{read + ":cancel", read + "/cancel"} {
		if cancel == "" && known("POST", try) {
			cancel = try
		}
	}
	if cancel == "" && wires.CancelledByPost(x.rt) && known("POST", read) {
		cancel = read
	}
	if !known("GET", read) {
		read = ""
	}
	return read, cancel
}

// seen updates the job that the call asked about or ended.
func (x jobStage) seen(data []byte) {
	w := x.begin.about
	if x.r.Method == "DELETE" {
		x.g.jobs.forget(w)
		return
	}
	if x.r.Method == "GET" && !w.asked(x.r.URL.Path) && x.rt.Answers && w.Kind != kindBackground {
		return // the answer has the job's content, not its state
	}
	if a, ok := readBegun(data); ok && (plainWord(a.ID) == w.ID || plainWord(a.Name) == w.ID) {
		x.g.jobs.update(w, &a)
	}
}

func (w *job) asked(path string) bool { return w.Read != "" && path == w.Read }

// update stores the state that the provider has reported for a job, and the files that it has
// created.
func (s *jobStore) update(w *job, a *begunAnswer) {
	status := a.status()
	for _, v := range [...]jsontext.Value{a.Output, a.Errors} {
		if id := plainWord(v); id != "" && s.find(w.Upstream, id) == nil {
			out := &job{Wire: w.Wire, Facts: w.Facts, Tier: w.Tier, Surface: w.Surface, Country: w.Country, Attributes: w.Attributes, UseCases: w.UseCases, users: w.users,
				ClaimedUsers: w.ClaimedUsers, ClaimedUses: w.ClaimedUses}
			s.mu.Lock()
			out.Work = w.Work
			s.mu.Unlock()
			out.ID, out.Kind, out.State, out.Status, out.Stop, out.Correction, out.Error, out.Attempts = id, kindFile, order.WorkKept, "", "", "", "", 0
			s.put(out)
			s.disk.save(s, out)
		}
	}
	s.mu.Lock()
	same := status == "" || status == w.Status || w.State == order.WorkKept
	s.mu.Unlock()
	if same {
		return
	}
	s.change(w, func() {
		state := w.stateOf(status)
		if state == order.WorkEnded && w.State == order.WorkCancelling {
			state = order.WorkCancelled // batches of Anthropic have the same final state in both cases
		}
		w.State, w.Status = state, status
		if w.over() && (w.Stop == order.StopPending || w.Stop == order.StopFailing) {
			w.Stop, w.Error = order.StopEnded, ""
			if state == order.WorkCancelled {
				w.Stop = order.StopCancelled
			}
		}
	})
}

// beginTime is how long a provider may take to answer what it has started.
const beginTime = 2 * time.Minute

// hold gives the call its connection, so that the call can be interrupted, unless it has to
// wait for the answer (beginning.detached). It reports false if the call was ended meanwhile.
func (x jobStage) hold(c *call, conn *upstream.Conn) bool {
	if !x.begin.detached {
		return c.hold(conn)
	}
	if x.begin.timer != nil {
		x.begin.timer.Stop()
	}
	x.begin.timer = time.AfterFunc(beginTime, conn.Interrupt)
	return c.state.Load() == running
}

// note stores what a complete answer says about works.
func (x jobStage) note(c *call, data []byte) {
	if x.begin.about != nil {
		x.seen(data)
	}
	if x.begin.kind != "" {
		x.begun(c, data)
	}
}

// noteEvent stores what the first event of a stream says about the job that has started.
func (x jobStage) noteEvent(c *call, framer *wire.Framer, event []byte) {
	if data, ok := framer.Data(event, x.scratch[:0]); ok {
		x.begun(c, data)
	}
}

// over marks a background response as ended if the caller has received it to its end.
func (x jobStage) over() {
	if w := x.begin.work; w != nil && w.Kind == kindBackground {
		x.g.jobs.change(w, func() {
			if !w.over() {
				w.State, w.Status = order.WorkEnded, "completed"
			}
		})
	}
}

// substitutes reports whether another model or version can serve the call. That is so if the
// call needs an answer, but not if it creates something of this very model. Embeddings of
// different models cannot be compared.
func substitutes(rt wire.Route) bool {
	switch rt.Op {
	case wire.OpGenerate, wire.OpCountTokens, wire.OpTranscribe, wire.OpSpeech, wire.OpImage, wire.OpModerate:
		return true
	}
	return rt.Upgrade // a session consists of answers
}
