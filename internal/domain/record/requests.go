package record

import (
	"cmp"
	"encoding/hex"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/spend"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/order"
)

// unrecorded is why a gateway that records no calls has no answer.
const unrecorded = "the gateway does not record requests (gateway.record.requests is 0)"

// mostCallers limits the callers that are told apart in one answer.
const mostCallers = 1 << 16

// number returns the number in a call's id that begins with boot; 0 if it has none.
func number(id, boot string) uint64 {
	digits, ours := strings.CutPrefix(id, boot)
	n, err := strconv.ParseUint(digits, 36, 48)
	if !ours || err != nil {
		return 0
	}
	return n
}

func (s *segment) id(x *row) string { return s.boot + strconv.FormatUint(x.call>>16, 36) }

// end returns when the call ended, Unix ns.
func (x *row) end() int64 { return x.at + int64(x.took)*int64(tick) }

// valid replaces what is not UTF-8: long names are cut anywhere.
func valid(name string) string { return strings.ToValidUTF8(name, "\ufffd") }

// caller is who made a call. user is a pseudonym, 0 if there is none.
type caller struct {
	org, key string
	user     uint64
}

// describe returns the caller as answers name it, without totals.
func (k caller) describe() order.RequestCaller {
	c := order.RequestCaller{Org: k.org, Key: k.key}
	if k.user != 0 {
		c.User = text(k.user)
	}
	return c
}

// found is a call that was asked for.
type found struct {
	end int64 // Unix ns
	s   *segment
	x   *row
}

// identify returns an ID of the call that does not refer to its segment.
func (f found) identify() callID { return callID{f.s.boot, f.x.call >> 16} }

// search is the state of one question for calls.
type search struct {
	q     *order.RequestsAsk
	since int64    // Unix ns
	until int64    // Unix ns
	after int64    // Unix ns of q.After; 0: there is none
	limit int      // for found
	user  uint64   // pseudonym of q.Who as a name
	trace [16]byte // q.TraceID
	ends  [kinds]bool
	found []found
	last  *found // limit calls come before it: no later one is in the answer
	by    map[caller]*order.RequestCaller
	total int64

	slotStart int64 // Unix ns of q.Since, which a cutoff does not move

	isListing  bool // It lists single calls, so it includes those without a model, such as uploads.
	isStreamed bool // The next call overwrites the memory of the one before.

	allCallers order.Sketch // Until the search ends, it has only those that do not fit into by.

	history       history
	budget        time.Duration // 0: it reads all segments in memory, and no file
	deadline      time.Time
	unreadSegment uint64    // the newest one that the budget did not allow reading; 0: there is none
	unreadBefore  time.Time // when that segment ends

	folded map[callID]int64 // how many calls a found one stands for, if that is more than one

	change       *changeSearch
	changeCounts *order.ChangeCounts // nil without a filter for a change or a version
	unchecked    *int64              // nil without the filter for a mark
	ids          *idFilter           // nil without the filter for IDs

	tool            *ToolFilter // nil without the filter for a tool
	toolsIncomplete *int64      // likewise

	replaced replacedCalls
	recorder *Recorder
	tariffs  map[*profile]*spend.Tariff
}

// Requests returns recorded calls that have ended, and who made them.
func (r *Recorder) Requests(q *order.RequestsAsk) *order.Requests {
	out := newAnswer(q)
	if r == nil {
		out.Why = unrecorded
		return out
	}
	w := r.startSearch(q)
	switch {
	case q.Change != nil && q.Change.Count:
		w.countChange()
	case q.Compare != nil:
		out.Comparison = w.compareSides()
	case q.Origins != nil:
		out.Origins = w.sumOrigins()
	case q.Usage != nil:
		out.Usage = w.sumUsage()
	case q.Sessions != nil:
		out.Sessions = w.sumSessions()
	default:
		w.isListing = true
		w.scan(w.keep)
	}
	w.reportExtent(out)
	w.report(out)
	return out
}

// newAnswer returns an answer without requests.
func newAnswer(q *order.RequestsAsk) *order.Requests {
	return &order.Requests{Requests: []order.RecordedRequest{}, Callers: []order.RequestCaller{}, HasIDs: q.IDs != nil}
}

// report adds the page, the callers and the totals to an answer.
func (w *search) report(out *order.Requests) {
	out.Change = w.changeCounts
	out.Unchecked = w.unchecked
	out.ToolsIncomplete = w.toolsIncomplete
	w.sort()
	for _, f := range w.found {
		request := w.recorder.describePriced(f)
		request.Folded = w.folded[f.identify()]
		out.Requests = append(out.Requests, request)
	}
	out.Total, out.Distinct = w.total, int64(len(w.by))
	for _, c := range w.by {
		out.Callers = append(out.Callers, *c)
	}
	if len(out.Callers) > order.MaxRequestCallers {
		for _, c := range out.Callers {
			w.allCallers.Add(c.Hash())
		}
		out.AllCallers = &w.allCallers
	}
	slices.SortFunc(out.Callers, order.RequestCaller.Compare)
	out.Callers = out.Callers[:min(len(out.Callers), order.MaxRequestCallers)]
}

func (r *Recorder) newSearch(q *order.RequestsAsk) *search {
	w := &search{q: q, limit: min(max(q.Limit, 1), order.MaxRecordedRequests), by: map[caller]*order.RequestCaller{}}
	w.recorder = r
	if q.Change != nil || q.Version != "" {
		w.changeCounts = &order.ChangeCounts{}
	}
	if q.Change != nil {
		w.change = r.newChangeSearch(q.Change)
	}
	if q.FindMark() != "" {
		w.unchecked = new(int64)
	}
	if q.IDs != nil {
		w.ids = newIDFilter(q.IDs)
	}
	if q.Tool != "" {
		w.tool = NewToolFilter(q.Tool)
		w.toolsIncomplete = new(int64)
	}
	w.tariffs = map[*profile]*spend.Tariff{}
	if !q.Since.IsZero() {
		w.since = ConvertTime(q.Since)
	}
	w.slotStart = w.since
	if !q.Cutoff.IsZero() {
		w.since = max(w.since, q.Cutoff.UnixNano())
	}
	if !q.After.At.IsZero() {
		w.after = ConvertTime(q.After.At)
	}
	if who := strings.TrimPrefix(q.Who, "~"); who != "" {
		w.user = parse(who)
		if w.user == 0 && r.names != nil {
			w.user = r.names.number(correction.FoldUser(who))
		}
	}
	trace, _ := hex.DecodeString(q.TraceID) // The control plane has checked it.
	copy(w.trace[:], trace)
	for i := range w.ends {
		w.ends[i] = len(q.Outcomes) == 0 || slices.Contains(q.Outcomes, order.Outcomes[i])
	}
	if w.until = math.MaxInt64; !q.Until.IsZero() {
		w.until = ConvertTime(q.Until)
	}
	return w
}

func (r *Recorder) describePriced(f found) order.RecordedRequest {
	d := f.s.describe(f.x)
	if charge := r.chargeOf(f.s.profiles[f.x.profile], f); charge.IsPriced {
		d.Cost = &charge.Dollars
		d.IsEstimated = charge.IsEstimated
	}
	return d
}

// Request returns what is recorded about one call, without the gateway's name; nil if it is not
// in memory.
func (r *Recorder) Request(id string) *order.RecordedRequest {
	if r == nil {
		return nil
	}
	segments := r.view()
	var replaced replacedCalls
	replaced.collect(segments...)
	for _, s := range segments {
		n := number(id, s.boot)
		if n == 0 {
			continue
		}
		for i := range s.rows {
			if x := &s.rows[i]; x.call>>16 == n && !replaced.hides(&s, x) {
				d := s.describe(x)
				return &d
			}
		}
	}
	return nil
}

// segment looks for calls in one segment.
func (w *search) segment(s *segment, visit func(*profile, found)) {
	q, itself := w.q, number(w.q.Who, s.boot)
	org := w.findOrg()
	wanted := make([]bool, len(s.profiles))
	for i, p := range s.profiles {
		wanted[i] = w.matchesModel(p) && (q.Org == "" || valid(p.req.Org) == org) &&
			!(q.Answered && p.req.Org == order.EvalOrg) && // an incident's exposure is that of callers
			(q.Correction == "" || slices.Contains(p.corrections, q.Correction) || slices.Contains(p.shadows, q.Correction) ||
				slicesx.Overlap(p.corrections, q.OrCorrections))
	}
	for i := range s.rows {
		if i%yield == yield-1 {
			runtime.Gosched() // gives way to requests
		}
		if !q.Oldest {
			i = len(s.rows) - 1 - i
		}
		x := &s.rows[i]
		if !wanted[x.profile] || x.call == 0 || q.TraceID != "" && x.trace != w.trace || w.replaced.hides(s, x) {
			continue
		}
		p, end := s.profiles[x.profile], x.end()
		if end < w.since || end >= w.until || !w.ends[x.findKind(p)] || q.Who != "" && x.call>>16 != itself && !w.made(p, x) {
			continue
		}
		if f := (found{end, s, x}); w.matchesResponse(p, f) {
			visit(p, f)
		}
	}
}

// findOrg returns the organization of the question as it is recorded.
func (w *search) findOrg() string { return valid(w.q.Org[:min(len(w.q.Org), maxName)]) }

// keep counts a call, and remembers it if it may be on the page.
func (w *search) keep(p *profile, f found) {
	w.total++
	w.count(p, f)
	w.remember(f)
}

// remember keeps a call if it may be on the page.
func (w *search) remember(f found) {
	if w.after != 0 && w.order(f.end, w.after, func() int { return strings.Compare(f.s.id(f.x), w.q.After.ID) }) <= 0 || w.last != nil && w.compare(&f, w.last) >= 0 {
		return
	}
	if w.isStreamed {
		f = f.detach()
	}
	if w.found = append(w.found, f); len(w.found) >= 2*w.limit {
		w.sort()
	}
}

// matchesModel reports whether the search includes the calls of a profile, as far as their model is concerned.
func (w *search) matchesModel(p *profile) bool {
	if p.name != "" {
		return p.ofModel(w.q)
	}
	needsModel := !w.isListing || w.q.Answered || w.changeCounts != nil
	return !needsModel && (w.q.Model == "" || w.q.Model == order.UnknownModel)
}

// ofModel reports whether the calls of a profile are those of the model that q names.
func (p *profile) ofModel(q *order.RequestsAsk) bool {
	switch {
	case q.Model == "":
		return true
	case q.Answered:
		var room [3]string
		return slices.Contains(p.appendAnsweringNames(room[:0]), q.Model)
	}
	return p.name == q.Model || p.req.Derivative == q.Model
}

// order compares two calls in the order of the answer: by when they ended, then by their ids.
func (w *search) order(a, b int64, ids func() int) int {
	n := cmp.Compare(a, b)
	if n == 0 {
		n = ids()
	}
	if !w.q.Oldest {
		n = -n
	}
	return n
}

func (w *search) compare(a, b *found) int {
	return w.order(a.end, b.end, func() int { return strings.Compare(a.s.id(a.x), b.s.id(b.x)) })
}

// made reports whether the key or any name of one of the users is q.Who.
func (w *search) made(p *profile, x *row) bool {
	return p.req.Key == w.q.Who || w.user != 0 && slices.Contains(x.users[:], w.user)
}

// count adds a call to its caller's totals.
func (w *search) count(p *profile, f found) {
	x := f.x
	k := caller{valid(p.req.Org), p.req.Key, x.first()}
	c := w.by[k]
	if c == nil {
		if len(w.by) >= mostCallers {
			w.allCallers.Add(k.describe().Hash())
			return
		}
		c = new(k.describe())
		w.by[k] = c
	}
	c.Requests++
	cost := w.chargeOf(p, f).Dollars
	c.Spend += cost
	if slices.Contains(ListUnservedKinds(), int(x.findKind(p))) {
		c.NotServed++
	}
	at := time.Unix(0, f.end).UTC()
	if at.After(c.Last) {
		c.Last = at
		c.App = FindApplication(p.req.Attributes)
	}
}

// sort sorts the calls found so far, and forgets those that will not be in the answer.
func (w *search) sort() {
	slices.SortFunc(w.found, func(a, b found) int { return w.compare(&a, &b) })
	if len(w.found) >= w.limit {
		w.found = w.found[:w.limit]
		last := w.found[w.limit-1]
		w.last = &last
	}
}

// describe returns what is recorded about a call. A Recorder does not know its gateway's name.
func (s *segment) describe(x *row) order.RecordedRequest {
	p := s.profiles[x.profile]
	in, out, _ := x.used()
	c := Call{Request: p.req, ID: s.id(x), TraceID: x.trace, At: time.Unix(0, x.at), Took: time.Duration(x.end() - x.at),
		Name: cmp.Or(p.name, order.UnknownModel), Served: p.served, ServedVersion: p.servedVersion, ServedDerivative: p.derivative,
		Outcome: x.outcome, Status: int(x.call & 0xffff), Code: p.code, Corrections: p.corrections, Shadows: p.shadows,
		Input: in, Output: out, Hook: p.hook, ProviderID: NewProviderID(s.providerID(x)), Trouble: s.readTrouble(x)}
	d := c.Describe()
	d.Gateway = s.gateway
	d.Org = valid(d.Org)
	if x.prompt > order.NoPrompt {
		d.SystemPrompt = x.prompt.String()
	}
	if u := x.first(); u != 0 {
		d.User = text(u)
	}
	tools := s.readTools(x)
	d.Session = valid(string(s.sessionID(x)))
	d.Tools = tools.Calls
	d.ToolsIncomplete = tools.Incomplete
	d.Repeated = tools.IsRepeat
	d.Declined = s.readVerdict(x).Flag()
	d.Marks = s.readMarks(x).List()
	return d
}

// Describe returns the call as Requests will list it, except for the gateway's name, the user, the prompt, the session,
// the tools and the marks.
func (c *Call) Describe() order.RecordedRequest {
	q := &c.Request
	providerID, version := wire.SplitResponseID(c.ProviderID.bytes())
	d := order.RecordedRequest{ID: c.ID, TraceID: formatTraceID(c.TraceID), At: c.At.Add(c.Took).UTC(), TookMS: c.Took.Milliseconds(),
		Model: c.Name, Version: q.Version, Org: q.Org, Key: q.Key, Outcome: order.Outcomes[kindOf(c.Outcome, len(c.Corrections) > 0)],
		Status: c.Status, Code: c.Code, Corrections: c.Corrections, Shadows: c.Shadows, InputTokens: c.Input, OutputTokens: c.Output,
		ProviderID: valid(string(providerID)), ServedVersion: valid(string(version)), Hook: valid(c.Hook), Trouble: c.Trouble}
	d.IsStored = q.Features&correction.StoredConversations != 0
	if c.Outcome == Fallback {
		d.ServedBy = cmp.Or(c.ServedDerivative, c.Served)
	} else if c.ServedVersion != "" { // A pin has chosen another version.
		d.Version = c.ServedVersion
	}
	return d
}

func formatTraceID(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return hex.EncodeToString(id[:])
}
