package gateway

import (
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/internal/wire/wires"
)

// jobStage tracks what a call starts at its provider beyond its response, such as a batch or a stored file.
type jobStage struct {
	x        *exchange
	kind     string // "": nothing
	facts    []fact
	any      bool     // it is unknown which models it uses
	lines    bool     // the requests are in the body
	screened []string // corrections whose filters have checked the requests
	counted  []grant  // what its requests have reserved under rate corrections
	// The provider continues even if the connection closes: so the gateway waits for the
	// answer, to learn what has started.
	detached bool
	timer    *time.Timer // ends that wait

	work  *job.Job // what has started; nil: not known yet
	about *job.Job // the job that the route names

	lacksFile   bool // the batch names a file whose requests this gateway does not know
	endedAtOnce bool // the provider's first answer says that work has ended
}

// maxJobID is the length of the longest ID that is stored.
const maxJobID = 512

// fact is a fact with its model.
type fact struct {
	job.Fact
	model *catalog.Model
}

// begins determines what the call may start, and reads the requests of a batch. It returns a
// problem if it cannot read them.
func (j *jobStage) begins(c *call, m *catalog.Model) *wire.Problem {
	x := j.x
	if x.rt.Object != "" && x.rt.ID != "" {
		j.about = x.g.jobs.Find(m.Upstream, x.wr.KeptID(x.rt, x.r.URL.Path))
	}
	switch x.rt.Op {
	case wire.OpBatch:
		j.kind, j.detached = job.Batch, true
		return j.batch(c, m)
	case wire.OpFile:
		j.kind = job.File
		if x.env.Purpose == "batch" && x.env.FileAt.End > 0 {
			return j.readLines(c, m, x.body[x.env.FileAt.Start:x.env.FileAt.End])
		}
	case wire.OpFineTune:
		j.kind, j.detached = job.FineTuning, true
		if a := j.about; a != nil && m.IsAccount { // continues a job
			c.others = c.others[:0]
			j.take(c, a.Facts)
		}
	case wire.OpRun:
		j.kind, j.detached = job.Run, !x.env.Stream
	case wire.OpRealtime:
		if !x.rt.Upgrade {
			j.kind = job.Session
		}
	case wire.OpImage:
		if wires.MakesMediaLater(x.rt, x.r.URL.Path) {
			j.kind, j.detached = job.Media, true
		}
	case wire.OpStored:
		if wires.KeepsPrompt(x.rt, x.r.Method) {
			j.kind = job.Cache
		}
	case wire.OpGenerate:
		switch {
		case x.env.Background && wires.KeepsAnswers(x.rt):
			j.kind, j.detached = job.Background, !x.env.Stream
		case x.env.Features&correction.StoredConversations != 0 && (wires.KeepsAnswers(x.rt) || x.rt.API == openai.Chat):
			j.kind = job.Response
		}
	}
	return nil
}

// batch determines the requests of a batch: from its own lines, or from a file that was
// uploaded through any gateway. If this one does not know the file, the batch may request anything.
func (j *jobStage) batch(c *call, m *catalog.Model) *wire.Problem {
	x := j.x
	if x.env.InputFile == "" && x.rt.Body == wire.BodyJSON && x.wr.Traits().BatchInBody {
		if p := j.readLines(c, m, x.body); p != nil || len(j.facts) > 0 {
			return p
		}
		return j.unknown(c, m)
	}
	w := x.g.jobs.FindBatchFile(m.Upstream, x.env.InputFile)
	if w == nil {
		j.lacksFile = x.env.InputFile != "" && len(x.env.InputFile) <= maxJobID
		return j.unknown(c, m)
	}
	j.screened = w.Screened
	c.others = c.others[:0] // they stood for all possible models
	j.take(c, w.Facts)
	return nil
}

// hasKnownBatch reports whether the request starts a batch whose models are known.
func (j *jobStage) hasKnownBatch() bool {
	return j.kind == job.Batch && !j.any && len(j.facts) > 0
}

// unknown adds facts for a batch whose requests are unknown: it may request anything of any
// model that it can reach.
func (j *jobStage) unknown(c *call, m *catalog.Model) *wire.Problem {
	of := c.others
	if !m.IsAccount {
		of = []*catalog.Model{m}
	} else {
		j.any = true
	}
	for _, o := range of {
		f := fact{Fact: job.Fact{Features: unseen, Generates: true, N: 1, Unknown: true}, model: o}
		f.setModel(o)
		j.facts = append(j.facts, f)
	}
	return nil
}

// unseen is what an unknown request may use. Batches never stream.
const unseen = wire.StoredPrompt | correction.StoredConversations | correction.ReasoningEffort | correction.StructuredOutput | correction.Logprobs | correction.Embeddings |
	correction.Batch

// take adds the facts of another work to this one.
func (j *jobStage) take(c *call, facts []job.Fact) {
	for _, stored := range facts {
		f := fact{stored, j.x.catalog.FindForJob(&stored)}
		j.facts = append(j.facts, f)
		c.others = append(c.others, f.model)
	}
}

// setModel sets the model of a fact.
func (f *fact) setModel(m *catalog.Model) {
	var q correction.Request
	m.Describe(&q)
	f.Model, f.Version, f.Derivative, f.MadeOf = q.Model, q.Version, q.Derivative, q.BaseVersion
	f.Features |= q.Features
}

// readLines reads the requests of a batch.
func (j *jobStage) readLines(c *call, m *catalog.Model, data []byte) *wire.Problem {
	x := j.x
	j.lines = true
	if m.IsAccount {
		c.others = c.others[:0]
	}
	var q correction.Request
	err := wire.BatchLines(x.wr, x.rt, data, func(l wire.Line, e *wire.Envelope) error {
		o, p := j.lineModel(m, l, e)
		if p != nil {
			return p
		}
		j.lineRequest(&q, c, &l, e, o)
		j.gather(c, &q, o)
		if !slices.Contains(c.others, o) {
			c.others = append(c.others, o)
		}
		for _, name := range e.Others {
			more := x.catalog.Resolve(name)
			if more == nil || more.Upstream != m.Upstream || more.UpstreamModel != name {
				return lineProblem(l.N, x.notBeside(m, name))
			}
			j.gather(c, &q, more)
			if !slices.Contains(c.others, more) {
				c.others = append(c.others, more)
			}
		}
		return nil
	})
	return wire.AsProblem(err)
}

// lineModel returns the model that a line asks for. Names in a batch are sent unchanged: so
// the name must be the one that the provider uses.
func (j *jobStage) lineModel(m *catalog.Model, l wire.Line, e *wire.Envelope) (*catalog.Model, *wire.Problem) {
	x := j.x
	if !m.IsAccount && x.rt.ModelIn == wire.ModelInPath {
		return m, nil
	}
	o := x.catalog.Resolve(e.Model)
	if o == nil || o.Upstream != m.Upstream || o.UpstreamModel != e.Model || !o.Serves(x.wr.Name()) {
		return nil, lineProblem(l.N, x.notBeside(m, e.Model))
	}
	return o, nil
}

func lineProblem(n int, p *wire.Problem) *wire.Problem {
	p.Detail = lineOf(n) + p.Detail
	return p
}

// lineRequest fills q with what a line is decided by.
func (j *jobStage) lineRequest(q *correction.Request, c *call, l *wire.Line, e *wire.Envelope, m *catalog.Model) {
	users, folded, sent := append(q.Users[:0], c.req.Users...), append(q.Folded[:0], c.req.Folded...), append(q.Sent[:0], c.req.Sent...)
	*q = c.req
	q.Users, q.Folded, q.Sent = users, folded, sent
	for _, u := range e.Users {
		q.AddUser(u)
	}
	q.Tools, q.OptionalTools, q.Optional = e.Tools, nil, 0 // lines are not changed
	q.Features = c.req.Features | e.Features | l.Route.Features | correction.Batch
	if e.HasTools || e.Stored {
		q.Features |= correction.Tools
	}
	q.Generates = l.Route.Op == wire.OpGenerate || l.Route.Op == wire.OpImage
	q.Brings = true
	if q.Prompt = correction.PromptNone; l.Route.Op == wire.OpGenerate {
		q.Prompt = correction.PromptUnseen
	}
	q.OutputTokens, q.Choices, q.Messages, q.Temperature, q.Reasoning, q.Effort = e.MaxTokens, e.Choices, e.Messages, e.HighestTemperature(), e.Reasoning, e.Effort
	q.InputTokens = e.InputTokens(l.Body.End - l.Body.Start)
	q.Continues, q.Live = false, false
	m.Describe(q)
}

// gather adds a request to the facts.
func (j *jobStage) gather(c *call, q *correction.Request, m *catalog.Model) {
	own, folded := q.Users[len(c.req.Users):], q.Folded[len(c.req.Folded):]
	i := slices.IndexFunc(j.facts, func(f fact) bool {
		return f.model == m && f.Features == q.Features && f.Generates == q.Generates && slices.Equal(f.Tools, q.Tools) && slices.Equal(f.Names, own) && slices.Equal(f.Folded, folded)
	})
	if i < 0 && len(j.facts) >= job.MostFacts { // too many different ones: for this model it may be anything
		if i = slices.IndexFunc(j.facts, func(f fact) bool { return f.model == m && f.Unknown }); i < 0 {
			j.facts = append(j.facts, fact{Fact: job.Fact{Features: unseen, Generates: true, Unknown: true, Temperature: -1}, model: m})
			i = len(j.facts) - 1
			j.facts[i].setModel(m)
		}
	}
	if i < 0 {
		f := fact{Fact: job.Fact{Features: q.Features, Generates: q.Generates, Bound: q.OutputTokens, Temperature: q.Temperature}, model: m}
		f.setModel(m)
		for _, t := range q.Tools {
			f.Tools = append(f.Tools, strings.Clone(t))
		}
		for _, u := range own {
			f.Names = append(f.Names, strings.Clone(u))
			f.Users = append(f.Users, j.x.g.pseudo.User(correction.FoldUser(u)))
		}
		f.Folded = cloneAll(folded)
		j.facts = append(j.facts, f)
		i = len(j.facts) - 1
	}
	f := &j.facts[i]
	output := q.OutputTokens
	if output == 0 {
		f.Bound, output = 0, unboundedAsks
	} else if f.Bound > 0 {
		f.Bound = max(f.Bound, output)
	}
	if q.Temperature < 0 || f.Temperature < 0 {
		f.Temperature = -1
	} else {
		f.Temperature = max(f.Temperature, q.Temperature)
	}
	f.N++
	f.Input += q.InputTokens
	f.Output += output * max(min(q.Choices, 1<<10), 1)
	f.Context, f.Choices, f.Messages = max(f.Context, q.InputTokens), max(f.Choices, q.Choices), max(f.Messages, q.Messages)
	f.Reasoning, f.Effort = max(f.Reasoning, q.Reasoning), f.Effort || q.Effort
}
