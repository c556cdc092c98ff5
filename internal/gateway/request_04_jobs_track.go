package gateway

import (
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/gateway/jobwatch"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// begun stores what the call has started, according to its answer or the answer's first event.
func (j *jobStage) begun(c *call, data []byte) {
	x := j.x
	var a job.Report
	id := ""
	if j.kind == job.Response { // the answer may be long, and is not parsed completely
		var o wire.Outcome
		x.wr.Outcome(x.rt, data, &o)
		id = o.ID
	} else {
		a, _ = job.ReadReport(data)
		id = a.ID()
	}
	if id == "" || len(id) > maxJobID || c.model == nil {
		return
	}
	j.keepCount()
	g, now := x.g, time.Now().UTC()
	w := new(job.Job)
	w.Details = job.Details{Wire: x.wr.Name(), Screened: j.screened, Tier: c.req.Tier, Surface: c.req.Surface, Country: c.req.Country,
		Attributes: slices.Clone(c.req.Attributes), UseCases: cloneAll(c.req.UseCases), ClaimedUsers: c.req.ClaimedUsers, ClaimedUses: c.req.ClaimedUses}
	w.Work = order.Work{ID: id, Kind: j.kind, Gateway: g.cfg.Name, Upstream: c.model.Upstream, API: x.rt.API, Org: c.req.Org, Key: c.req.Key,
		RequestID: x.id, Created: now, Changed: now, State: order.WorkKept, Status: a.Status(), AnyModel: j.any}
	if j.lacksFile {
		w.InputFile = strings.Clone(x.env.InputFile)
	}
	w.StandIn = c.describeStandIn()
	for _, u := range c.req.Users {
		w.Names = append(w.Names, u)
		w.Users = append(w.Users, g.pseudo.User(correction.FoldUser(u)))
	}
	w.Folded, w.Sessions = cloneAll(c.req.Folded), c.req.Sessions
	for _, f := range j.facts {
		w.Facts = append(w.Facts, f.Fact)
	}
	if len(w.Facts) == 0 {
		sent := c.asSent()
		for _, o := range append([]*catalog.Model{c.model}, c.others...) {
			if o.IsAccount {
				continue
			}
			f := fact{Fact: job.Fact{Features: sent.Features, Tools: cloneAll(sent.Tools), Generates: c.req.Generates, N: 1, Temperature: c.req.Temperature,
				Context: c.req.InputTokens, Bound: c.req.OutputTokens, Choices: c.req.Choices, Messages: c.req.Messages, Reasoning: c.req.Reasoning, Effort: c.req.Effort}}
			f.Features &^= correction.FineTuneServe
			f.setModel(o)
			w.Facts = append(w.Facts, f.Fact)
		}
		w.AnyModel = len(w.Facts) > 0 && c.model.IsAccount && len(x.env.Others) == 0
	}
	for i := range w.Facts {
		for _, name := range [...]string{w.Facts[i].Model, w.Facts[i].Derivative} {
			if name != "" && !slices.Contains(w.Models, name) {
				w.Models = append(w.Models, name)
			}
		}
	}
	switch j.kind {
	case job.File, job.Response, job.Cache:
	default:
		w.State = w.StateOf(w.Status)
		w.Own = c.model.SendsCredentials() || g.cfg.Identity.Mode == "keys" // or no credentials are needed
		w.Account = jobwatch.IdentifyAccount(c.model.Endpoint)
		if rl := g.current.Load(); rl != nil {
			w.Revision = rl.Revision
		}
		w.Beta = strings.Join(x.r.Header[x.wr.Traits().BetaHeader], ",")
		if !x.wr.Traits().QueryIsForm {
			w.Query = wires.WithoutKey(x.r.URL.RawQuery, x.secret)
		}
		w.Read, w.Cancel = j.paths(id, a.Thread(), w.Query)
		if w.Status == "" && w.Cancel == "" && j.kind == job.Run || wires.MakesSandbox(w.API) {
			w.State = order.WorkKept // it can be run, but does not run now
		}
	}
	j.endedAtOnce = w.HasEnded(&a)
	if j.kind == job.Background && !j.endedAtOnce {
		w.Bill = j.openBill(data)
		w.IsBilled = w.Bill != nil
	}
	j.work = w
	g.jobs.Add(w)
}

func cloneAll(list []string) (out []string) {
	for _, s := range list {
		out = append(out, strings.Clone(s))
	}
	return out
}

// paths returns where the provider reports the state of what has started, and where it can be
// cancelled; "" if the provider's API documents no such call.
func (j *jobStage) paths(id, thread, query string) (read, cancel string) {
	x := j.x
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
	if !known("GET", read) {
		read = ""
	}
	return read, cancel
}

// seen updates the job that the call asked about or ended.
func (j *jobStage) seen(data []byte) {
	x := j.x
	w := j.about
	if x.r.Method == "DELETE" {
		x.g.jobs.Forget(w)
		return
	}
	if x.r.Method == "GET" && (w.Read == "" || x.r.URL.Path != w.Read) && x.rt.Answers && w.Kind != job.Background {
		return // the answer has the job's content, not its state
	}
	if a, ok := job.ReadReport(data); ok && a.About(w) {
		x.g.jobs.Update(w, &a)
	}
	if x.g.jobs.HasBill(w) {
		x.g.jobs.ChargeResponse(w, data)
	}
}

// beginTime is how long a provider may take to answer what it has started.
const beginTime = 2 * time.Minute

// hold gives the call its connection, so that the call can be interrupted, unless it has to
// wait for the answer (detached). It reports false if the call was ended meanwhile.
func (j *jobStage) hold(c *call, conn upstream.Body) bool {
	if !j.detached {
		return c.hold(conn)
	}
	if j.timer != nil {
		j.timer.Stop()
	}
	j.timer = time.AfterFunc(beginTime, conn.Interrupt)
	c.starts.Store(conn)
	return c.state.Load() == running
}

// note stores what a complete answer says about jobs.
func (j *jobStage) note(c *call, data []byte) {
	if j.about != nil {
		j.seen(data)
	}
	if j.kind != "" {
		j.begun(c, data)
	}
}

// noteEvent stores what the first event of a stream says about the job that has started.
func (j *jobStage) noteEvent(c *call, framer *wire.Framer, event []byte) {
	if data, ok := framer.Data(event, j.x.scratch[:0]); ok {
		j.begun(c, data)
	}
}

// isRunning reports whether the call has started a background response that has no result yet.
func (j *jobStage) isRunning() bool {
	return j.kind == job.Background && j.work != nil && !j.endedAtOnce
}

// over marks a background response as ended if the caller has received it to its end.
func (j *jobStage) over() {
	if w := j.work; w != nil && w.Kind == job.Background {
		j.x.g.jobs.Complete(w)
	}
}
