package traffic

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// shownCallers limits the callers in one answer.
const shownCallers = 100

// maxDistinct is the number of callers at which a gateway stops counting exactly.
const maxDistinct = 1 << 16

// traceID matches the ID of a trace, alone or in the value of a traceparent header.
var traceID = regexp.MustCompile(`^(?:[0-9a-f]{2}-)?([0-9a-f]{32})(?:-[0-9a-f]{16}-[0-9a-f]{2})?$`)

// readFilters reads the parameters that select requests.
func (c *Service) readFilters(cl *core.Call) (ask order.RequestsAsk, err error) {
	q := cl.Query()
	ask = order.RequestsAsk{Model: q.Get("model"), Answered: q.Get("answered") == "true", Org: q.Get("org"), Who: q.Get("who"), Correction: q.Get("correction")}
	ask.Version = q.Get("version")
	ask.Declined = q.Get("declined") == "true"
	ask.Tool = strings.TrimPrefix(q.Get("tool"), "tool:") // as a correction names it
	if strings.Contains(strings.TrimSuffix(ask.Tool, "*"), "*") || ask.Tool == "" && q.Get("tool") != "" {
		return ask, core.BadQuery("tool", strconv.Quote(api.Short(q.Get("tool")))+" is not a tool's name or prefix. A star can only be at the end, as in mcp__github__*.")
	}
	ask.BudgetMS = 1000 * int64(q.Number("budget", defaultBudgetMS/1000))
	if id := q.Get("change"); id != "" {
		ask.Change, err = c.buildChangeFilter(id)
		if err != nil {
			return ask, err
		}
	}
	switch o := q.Get("outcome"); o {
	case "":
	case ops.NotServed:
		ask.Outcomes = []string{order.OutcomeRefused, order.OutcomeCut, order.OutcomeFailed}
	default:
		ask.Outcomes = []string{o}
	}
	if text := q.Get("trace_id"); text != "" {
		match := traceID.FindStringSubmatch(strings.ToLower(text))
		if match == nil || strings.Trim(match[1], "0") == "" {
			return ask, core.BadQuery("trace_id", strconv.Quote(api.Short(text))+" is not a trace ID. Use 32 hexadecimal digits, or a complete traceparent header value.")
		}
		ask.TraceID = match[1]
	}
	if ask.Since, err = q.Time("since"); err != nil {
		return ask, err
	}
	if ask.Until, err = q.Time("until"); !ask.Until.IsZero() && !ask.Until.After(ask.Since) {
		return ask, core.BadQuery("until", "The period must end after it starts. Use a later time for until, or an earlier one for since.")
	}
	if err != nil || q.Get("mark") == "" {
		return ask, err
	}
	return ask, c.selectMark(&ask, mark.Mark(q.Get("mark")))
}

// selectMark narrows a question to the responses with a mark. Only the control plane knows their ratings.
func (c *Service) selectMark(ask *order.RequestsAsk, m mark.Mark) error {
	_, isKnown := m.Find()
	switch {
	case !isKnown:
		return core.BadQuery("mark", strconv.Quote(api.Short(string(m)))+" is not a mark. Use "+words.Either(append(mark.Names(), "rated_bad:NAME"))+".")
	case m == mark.Declined:
		ask.Declined = true
	case m.RatingName() != "":
		ids, isWhole := c.ListRatedBad(m, ask)
		if !isWhole {
			return core.BadQuery("mark", "More than "+words.Number(int64(len(ids)))+" responses were rated bad. Choose a shorter period or an organization.")
		}
		ask.IDs = ids
	case ask.Declined:
		return core.BadQuery("mark", "A declined response gets no other mark. Use only one of the two filters.")
	default:
		ask.Mark = m
	}
	return nil
}

// Requests returns the recorded requests of all gateways that a call of ops.ListRequests asks for.
func (c *Service) Requests(cl *core.Call) (*api.RequestList, error) {
	q := cl.Query()
	ask, err := c.readFilters(cl)
	if err != nil {
		return nil, err
	}
	ask.Oldest, ask.Limit = q.Get("order") == "oldest", q.Number("limit", 50)+1
	if text := q.Get("after"); text != "" {
		if ask.After, err = readPlace(text); err != nil {
			return nil, core.BadQuery("after", strconv.Quote(api.Short(text))+" is not a valid page cursor. Use the next field of the previous page.")
		}
	}
	brief := q.Get("brief") == "true" && ask.Who == "" // whether a look-up is recorded depends on the callers
	query := recordQuery{ask: &ask, isBrief: brief, isPatient: q.Get("budget") == "" && !ask.Since.IsZero()}
	var shared *api.RequestList
	if age := time.Duration(q.Number("max_age", 0)) * time.Second; age > 0 && ask.Who == "" { // names are not kept
		shared, err = c.listed.get(q.Encode(), c.Cfg.Now(), age, func() (*api.RequestList, []api.MissingRecord, error) {
			v, err := c.list(context.WithoutCancel(cl.R.Context()), query)
			if err != nil {
				return nil, nil, err
			}
			return v, v.Missing, nil
		})
	} else {
		shared, err = c.list(cl.R.Context(), query)
	}
	if err != nil {
		return nil, err
	}
	v := *shared
	v.Requests = core.ConcealStoredIDs(cl.Op, v.Requests)
	c.viewNamed(cl.Op, &v)
	return &v, nil
}

// list returns a page, which has one request fewer than the question's limit.
func (c *Service) list(ctx context.Context, q recordQuery) (*api.RequestList, error) {
	ask := *q.ask
	sources := []string{api.StoreName} // It has most of the page, so it must not be asked for only a share.
	if !c.UsesClickHouse() {
		sources, _ = c.listSources(time.Time{})
	}
	m, err := gatherPage(ask, len(sources), func(ask *order.RequestsAsk, add func(*order.Requests)) ([]api.MissingRecord, error) {
		q.ask = ask
		return c.readRecords(ctx, q, add)
	})
	if err != nil {
		return nil, err
	}
	return m.page(ask.Limit - 1), nil
}

// gatherPage returns the first ask.Limit requests of all gateways, or more, in order. In a large
// fleet each gateway has few of them, so it is first asked for little more than its share. Only if one
// of them may have more are all asked again, for a whole page. A long search is never asked twice.
func gatherPage(ask order.RequestsAsk, gateways int, round func(*order.RequestsAsk, func(*order.Requests)) ([]api.MissingRecord, error)) (*merged, error) {
	whole := ask.Limit
	if share := 5 + 2*whole/max(gateways, 1); 2*share <= whole && ask.BudgetMS <= defaultBudgetMS {
		ask.Limit = share
	}
	compare := func(a, b order.RecordedRequest) int {
		if ask.Oldest {
			return a.Place().Compare(b.Place())
		}
		return b.Place().Compare(a.Place())
	}
	for ; ; ask.Limit = whole {
		m := &merged{callers: map[order.RequestCaller]*order.RequestCaller{}}
		m.Requests = make([]order.RecordedRequest, 0, min(gateways*ask.Limit, 1000))
		var ends []order.RecordedRequest // after which a gateway may have more
		missing, err := round(&ask, func(a *order.Requests) {
			if len(a.Requests) >= ask.Limit {
				ends = append(ends, slices.MaxFunc(a.Requests, compare))
			}
			m.add(a)
		})
		m.Missing = missing
		slices.SortFunc(m.Requests, compare)
		onPage := func(r order.RecordedRequest) bool {
			return len(m.Requests) < whole || compare(r, m.Requests[whole-1]) < 0
		}
		if err != nil || ask.Limit == whole || !slices.ContainsFunc(ends, onPage) {
			return m, err
		}
	}
}

// place returns the text by which a page continues after a request.
func place(p order.RequestPlace) string { return strconv.FormatInt(p.At.UnixNano(), 10) + "/" + p.ID }

func readPlace(text string) (p order.RequestPlace, err error) {
	at, id, _ := strings.Cut(text, "/")
	n, err := strconv.ParseInt(at, 10, 64)
	return order.RequestPlace{At: time.Unix(0, n).UTC(), ID: id}, err
}

// merged combines the answers of gateways.
type merged struct {
	api.RequestList
	callers map[order.RequestCaller]*order.RequestCaller // by org, key and user

	allCallers  order.Sketch // of the gateways that have not named all their callers
	mostCallers int64        // of one gateway
	withCallers int          // gateways
	hasUnnamed  bool         // A gateway has not named all its callers.
}

func (m *merged) add(a *order.Requests) {
	m.Since = timex.Later(m.Since, a.Since)
	if a.Unread {
		m.UnreadBefore = timex.Later(m.UnreadBefore, a.Since)
	}
	m.OlderDeleted = m.OlderDeleted || a.Deleted && !a.Unread
	m.FromClickHouse = m.FromClickHouse || a.Gateway == api.StoreName
	m.Total += a.Total
	m.Lost += a.Lost
	m.UpperBound = m.UpperBound || a.Change != nil && a.Change.Uncertain > 0
	if a.ToolsIncomplete != nil {
		m.ToolsIncomplete += *a.ToolsIncomplete
	}
	if a.Unchecked != nil {
		m.Unchecked += *a.Unchecked
	}
	for _, r := range a.Requests[:min(len(a.Requests), order.MaxRecordedRequests)] {
		r.User = order.Pseudonym(r.User)
		m.Requests = append(m.Requests, r)
	}
	for _, r := range a.Callers[:min(len(a.Callers), order.MaxRequestCallers)] {
		r.User = order.Pseudonym(r.User)
		who := order.RequestCaller{Org: r.Org, Key: r.Key, User: r.User}
		have := m.callers[who]
		if have == nil {
			have = &order.RequestCaller{Org: r.Org, Key: r.Key, User: r.User}
			m.callers[who] = have
		}
		have.Requests += r.Requests
		have.NotServed += r.NotServed
		have.Spend += r.Spend
		have.App = cmp.Or(have.App, r.App)
		have.Last = timex.Later(have.Last, r.Last)
	}
	if a.Distinct > 0 {
		m.withCallers++
	}
	m.mostCallers = max(m.mostCallers, a.Distinct)
	if a.Distinct > int64(len(a.Callers)) {
		m.hasUnnamed = true
	}
	if a.AllCallers != nil {
		m.allCallers.Merge(a.AllCallers)
	}
}

// countCallers counts each caller once, however many gateways have served that caller.
func (m *merged) countCallers() (count int64, isEstimated bool) {
	named := int64(len(m.callers))
	if !m.hasUnnamed {
		return named, false
	}
	if m.withCallers == 1 && m.mostCallers < maxDistinct {
		return m.mostCallers, false
	}
	for caller := range m.callers {
		m.allCallers.Add(caller.Hash())
	}
	count, isExact := m.allCallers.Count()
	return max(count, named, m.mostCallers), !isExact
}

// page returns the answer with at most limit requests.
func (m *merged) page(limit int) *api.RequestList {
	v := new(m.RequestList)
	if len(v.Requests) > limit {
		v.Requests = v.Requests[:limit]
		v.Next = place(v.Requests[limit-1].Place())
	}
	for _, r := range m.callers {
		v.Callers = append(v.Callers, *r)
	}
	v.CallerCount, v.CallerCountEstimated = m.countCallers()
	slices.SortFunc(v.Callers, order.RequestCaller.Compare)
	v.Requests, v.Callers = slices.Clone(v.Requests), slices.Clone(v.Callers[:min(len(v.Callers), shownCallers)]) // it may be kept, unlike the rest
	return v
}

// viewNamed adds the corrections that the requests name, as far as the operator may see them.
func (c *Service) viewNamed(op *state.Operator, v *api.RequestList) {
	var ids []string
	for _, r := range v.Requests {
		ids = append(ids, r.Corrections...)
		ids = append(ids, r.Shadows...)
	}
	v.Corrections = c.fleet.ViewIDs(op, ids)
}
