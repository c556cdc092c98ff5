// Package questions answers what the control plane asks a gateway over the bus: why a request was decided as it was,
// what a correction would do, which requests and background jobs it has seen, which callers are related, and what a
// snapshot for evidence holds.
//
// Answers are computed on the goroutines of the bus, or beside them for a search of files, and no request waits for
// them. A question that cannot be read gets no answer.
// Every answer names the gateway, because all gateways can reply to the same question.
package questions

import (
	"cmp"
	"encoding/json/v2"
	"slices"
	"sync/atomic"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/domain/limit"
	"andon/internal/domain/record"
	"andon/internal/gateway/blocked"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/job"
	"andon/internal/gateway/lineage"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/preview"
	"andon/internal/gateway/sealedid"
	"andon/internal/gateway/snapshot"
	"andon/internal/gateway/sysprompt"
	"andon/internal/gateway/trait"
	"andon/internal/gateway/transcript"
	"andon/internal/gateway/transcript/search"
	"andon/internal/lib/bus"
	"andon/internal/lib/guard"
	"andon/order"
)

// Responder answers for one gateway. Recorder and Traits are nil if it records nothing. The other fields are required.
type Responder struct {
	Name string // of the gateway
	Mode string // as configured

	Guard     *guard.Guard
	Clock     *follow.Clock
	Limits    *limit.Limiter
	Sealer    *sealedid.Sealer
	Decisions *explain.Log
	Recorder  *record.Recorder
	Prompts   *sysprompt.Detector // may be nil
	Traits    *trait.Store
	Blocked   *blocked.Store
	Jobs      *job.Store
	Lineage   *lineage.Table
	Previews  *preview.Previewer
	Snapshots *snapshot.Collector
	Searches  *search.Service
	Signals   *observe.Collector

	Transcripts *transcript.Store // nil: the gateway records none
}

// Listen subscribes to all questions.
func (r *Responder) Listen(b follow.Bus) error {
	for subject, respond := range map[string]func(bus.Msg){
		order.SubjectExplain:  respondWith(r.explainRequest),
		order.SubjectLive:     r.respondWithPreview,
		order.SubjectPreviews: respondWith(r.Previews.Answer),
		order.SubjectRequests: r.newRequestsHandler(),
		order.SubjectTraffic:  r.respondWithTraffic,
		order.SubjectWorks:    respondWith(r.listJobs),
		order.SubjectTraits:   respondWith(r.findTraits),
		order.SubjectLike:     respondWith(r.findRelatedCallers),
		order.SubjectName:     respondWith(r.nameCallers),

		order.Named(order.SubjectSnapshot, r.Name):         r.Snapshots.Respond,
		order.Named(order.SubjectTranscriptSearch, r.Name): r.respondToSearch,
		order.Named(order.SubjectTranscript, r.Name):       r.respondWithTranscript,
	} {
		if _, err := b.Subscribe(subject, respond); err != nil {
			return err
		}
	}
	return nil
}

// respondWith returns a handler that decodes a question and sends the answer, unless that is nil.
func respondWith[Question, Answer any](answer func(*Question) *Answer) func(bus.Msg) {
	return func(m bus.Msg) {
		question := new(Question)
		if json.Unmarshal(m.Data, question) != nil {
			return
		}
		if a := answer(question); a != nil {
			send(m, a)
		}
	}
}

func send(m bus.Msg, answer any) {
	if data, err := follow.Encode(answer); err == nil {
		m.Respond(data)
	}
}

// explainRequest stays silent about an unknown request, unless the control plane wants to hear from all gateways.
func (r *Responder) explainRequest(q *order.ExplainRequest) *order.Decision {
	recorded := r.Recorder.Request(q.RequestID)
	if recorded == nil && q.Files {
		recorded = r.Recorder.FindInFiles(q.RequestID)
	}
	d := r.Decisions.Find(q.RequestID)
	if d == nil {
		d = explain.FromRecord(r.Name, q.RequestID, recorded)
	} else if recorded != nil {
		d = new(*d) // The log shares its decisions.
		explain.AddDetails(d, recorded)
	}
	if d == nil && q.All {
		d = &order.Decision{Gateway: r.Name}
	}
	return d
}

func (r *Responder) respondWithPreview(m bus.Msg) {
	if answer, err := r.Previews.Preview(m.Data); err == nil {
		send(m, answer)
	}
}

// maxFileSearches limits the searches that read files at the same time. A further one reads only the memory, and says so.
const maxFileSearches = 16

// newRequestsHandler returns the handler of order.SubjectRequests. The bus delivers one message at a time, so a search
// with a budget and a count of matching requests run beside it. Otherwise they would delay the questions of a preview.
func (r *Responder) newRequestsHandler() func(bus.Msg) {
	var running atomic.Int32
	return func(m bus.Msg) {
		q := new(order.RequestsAsk)
		if json.Unmarshal(m.Data, q) != nil {
			return
		}
		if q.BudgetMS == 0 && q.Matching == nil || running.Load() >= maxFileSearches {
			q.BudgetMS = 0
			send(m, r.ListRequests(q))
			return
		}
		running.Add(1)
		go func() {
			defer running.Add(-1)
			r.Guard.Do("search of request records", func() { send(m, r.ListRequests(q)) })
		}()
	}
}

// ListRequests answers a question about recorded requests: a search, a page of an export, or a report.
func (r *Responder) ListRequests(q *order.RequestsAsk) *order.Requests {
	q.Cutoff = q.Cutoffs[r.Name]
	sealed := r.revealIDs(q.IDs)
	a := r.findRequests(q)
	a.Sealed = sealed
	a.Gateway = r.Name
	for i := range a.Requests {
		a.Requests[i].Gateway = r.Name
	}
	return a
}

// revealIDs replaces the sealed IDs in a list, and returns what it has replaced each with.
func (r *Responder) revealIDs(ids []string) map[string]string {
	sealed := map[string]string{}
	for i, id := range ids {
		if raw, ok := r.Sealer.Reveal(id); ok {
			sealed[id] = raw
			ids[i] = raw
		}
	}
	return sealed
}

// findRequests returns an empty answer if a report is for another gateway, or if an export is done with this one.
func (r *Responder) findRequests(q *order.RequestsAsk) *order.Requests {
	place, isExported := q.Export[r.Name]
	switch {
	case q.Matching != nil:
		return r.countMatching(q.Matching)
	case q.Prompts != nil && q.Prompts.Samples != nil:
		samples, next := r.Prompts.ListSamples(q.Prompts.Samples.After[r.Name])
		return &order.Requests{Prompts: &order.Prompts{Samples: samples, Next: next}}
	case q.Prompts != nil:
		return &order.Requests{Prompts: r.Prompts.Answer(q.Prompts)}
	case q.Scripts != nil:
		return &order.Requests{Scripts: r.Previews.FindScripts(q.Scripts, r.Lineage)}
	case q.Report != nil && q.Report.Gateway == r.Name:
		a := r.Recorder.Report(q.Report.Since, q.BudgetMS)
		if a.Report != nil {
			a.Report.Mode = cmp.Or(r.Mode, order.ModeEnforce)
		}
		return a
	case q.Report == nil && isExported:
		return r.Recorder.Export(q, place)
	case q.Report == nil && q.Export == nil:
		return r.Recorder.Requests(q)
	}
	return &order.Requests{}
}

// maxQuestionDelay is how long a question can have been on its way. A larger difference is one between the clocks.
const maxQuestionDelay = 5 * time.Second

// countMatching joins the fingerprints of prompts to the records.
func (r *Responder) countMatching(q *order.MatchingAsk) *order.Requests {
	var ahead time.Duration
	if !q.Now.IsZero() && time.Since(q.Now).Abs() > maxQuestionDelay {
		ahead = time.Since(q.Now)
		q.Shift(ahead)
	}
	findSent := func(prompt *order.MatchedPrompt) record.SentPrompts { return r.Traits.FindSent(prompt) }
	counts, err := r.Previews.CountMatching(q, findSent)
	if err != nil {
		return &order.Requests{Why: err.Error()}
	}
	for i := range counts.Subjects {
		if subject := &counts.Subjects[i]; !subject.LastServed.IsZero() {
			subject.FirstServed = subject.FirstServed.Add(-ahead)
			subject.LastServed = subject.LastServed.Add(-ahead)
		}
	}
	return &order.Requests{Matching: counts}
}

// respondWithTraffic counts the recent traffic, or delivers its totals to the control plane.
func (r *Responder) respondWithTraffic(m bus.Msg) {
	var q order.TrafficAsk
	if json.Unmarshal(m.Data, &q) != nil {
		return
	}
	if q.Deliver {
		r.Signals.Flush(func() { send(m, &order.Traffic{Gateway: r.Name}) })
		return
	}
	if q.Counter != "" {
		send(m, r.listBuckets(q.Counter))
		return
	}
	send(m, r.countTraffic(&q))
}

// listBuckets returns the gateway's own counts under one limit.
func (r *Responder) listBuckets(counter string) *order.Traffic {
	var buckets []order.BucketCount
	for hash, used := range r.Limits.ListOwn(r.Limits.Now(r.Clock.Mono()), counter) {
		buckets = append(buckets, order.BucketCount{Hash: hash, Used: used})
	}
	slices.SortFunc(buckets, func(a, b order.BucketCount) int { return cmp.Compare(b.Used, a.Used) })
	return &order.Traffic{Gateway: r.Name, Buckets: buckets[:min(len(buckets), order.MaxBucketCounts)]}
}

func (r *Responder) countTraffic(q *order.TrafficAsk) *order.Traffic {
	a := r.Recorder.Traffic(q)
	a.Gateway = r.Name
	a.Baseline = r.Recorder.Baseline(q.Baseline)
	return a
}

// listJobs first gives the latest changes a moment to reach the control plane, which lists the shared jobs itself.
func (r *Responder) listJobs(q *order.WorksAsk) *order.WorksAnswer {
	for waited := 0; waited < 40 && r.Jobs.HasUnsaved(); waited++ {
		time.Sleep(5 * time.Millisecond)
	}
	a := r.Jobs.Answer(q)
	a.Gateway = r.Name
	return &a
}

func (r *Responder) findTraits(q *order.TraitsAsk) *order.Traits {
	a := r.Traits.Traits(q)
	a.Gateway = r.Name
	if matcher := r.Blocked.Get(q.Fingerprint).Load(); matcher != nil {
		a.Fingerprint = matcher.Data
	}
	return a
}

func (r *Responder) findRelatedCallers(q *order.LikeAsk) *order.Likeness {
	a := r.Traits.Like(q)
	a.Gateway = r.Name
	return a
}

func (r *Responder) nameCallers(q *order.NameAsk) *order.Name {
	a := r.Traits.Name(q)
	a.Gateway = r.Name
	return a
}
