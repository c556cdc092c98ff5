package related

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/syncx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

const (
	answerTime   = 2 * time.Second  // how long gateways may take for a round; it only passes if one does not answer
	listTime     = 10 * time.Second // the same when a list is made
	defaultSince = 7 * 24 * time.Hour
	shown        = 100 // callers
	mostShown    = 500
)

func (c *Service) searchRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.FindRelatedCallers, c.findRelatedCallers),
	}
}

// check turns a search as it was sent into a question.
func (c *Service) check(op *state.Operator, x *api.Like) (q question, err error) {
	q = question{like: x.Like, text: x.Text, org: x.Org, incident: x.Incident, by: x.By, named: len(x.By) > 0, common: x.Common, commonText: x.CommonText, within: answerTime}
	switch {
	case (x.Like == "") == (x.Text == ""):
		return q, api.BadField("like", `A search for related callers needs either "like" or "text", but not both. Set "like" to `+likeWhat+".")
	case len(x.Text) > order.MaxLikeText:
		return q, api.BadField("text", fmt.Sprintf("The search text has %d bytes, but the limit is %d. Send only the relevant part of the prompt.", len(x.Text), order.MaxLikeText))
	case x.Text != "" && x.Incident == "":
		return q, api.BadField("incident", "A search by prompt text can reveal what callers wrote, so it must belong to an incident. Pass the ID of an open incident, such as i-7.")
	case x.Limit < 0 || x.Limit > mostShown:
		return q, api.BadField("limit", fmt.Sprintf("Cannot list %d callers. Choose a limit from 1 to %d.", x.Limit, mostShown))
	}
	if err := api.CheckLine("like", x.Like, 200); err != nil {
		return q, err
	}
	kinds := order.TraitKinds
	if x.Text != "" {
		kinds = []string{order.TraitPrompt}
	}
	for _, kind := range x.By {
		if !slices.Contains(kinds, kind) {
			return q, api.BadField("by", "This search cannot compare callers by "+strconv.Quote(api.Short(kind))+".", kinds...).WithNear(kind)
		}
	}
	if !q.named {
		q.by = kinds
	}
	if err := op.May(ops.MaySearchPrompts.Name); err != nil && q.compares(order.TraitPrompt) {
		if q.named || x.Text != "" {
			return q, err
		}
		q.by = slices.DeleteFunc(slices.Clone(q.by), func(kind string) bool { return kind == order.TraitPrompt })
	}
	if q.since, err = sinceOf(x.Since, c.Cfg.Now()); err != nil {
		return q, err
	}
	return q, core.Read(c.Core, func(s *state.State) error {
		return openIncident(s, op, x.Incident)
	})
}

// sinceOf reads a time, or a duration before now.
func sinceOf(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return now.Add(-defaultSince).UTC().Round(0), nil
	}
	return core.ParseSearchStart(text, now)
}

// openIncident returns an error unless id is "" or an open incident that the operator may see.
func openIncident(s *state.State, op *state.Operator, id string) error {
	switch in := s.Book().Incident(id); {
	case id == "":
	case in == nil || !s.Book().Sees(s.ReaderOf(op), in):
		return api.BadField("incident", incident.DescribeMissing("incident", id))
	case s.Book().Root(id).Status == incident.StatusClosed:
		return api.BadField("incident", "Incident "+id+" is closed. Reopen it, or pass the ID of an open incident.")
	}
	return nil
}

// search answers an operator's question, and records a search of prompts in the ledger.
func (c *Service) search(cl *core.Call, q question) (*search, []*match, error) {
	about, err := c.resolve(cl.R.Context(), cl.Op, q.like)
	if err != nil {
		return nil, nil, err
	}
	select {
	case c.turns <- struct{}{}:
		defer func() { <-c.turns }()
	case <-cl.R.Context().Done():
		return nil, nil, cl.R.Context().Err()
	}
	more := false
	if about.partial {
		if more, err = c.addAffected(cl.R.Context(), &q, &about); err != nil {
			return nil, nil, err
		}
	}
	w, found, err := c.findNarrowest(cl.R.Context(), q, about)
	if err != nil {
		return nil, nil, err
	}
	if more {
		w.note("Correction %s affected too many callers to compare them all, so the search used those with the most requests.", q.like)
	}
	if about.partial {
		says := "Correction " + q.like + " is not active, so the search can start only from callers whose requests it affected in this period. To list them: " + words.Command("requests", "list", "--correction", q.like, "--callers")
		if w.about.found == 0 {
			return nil, nil, api.NewProblem("not_found", "The gateways found no caller to start the search from. "+says)
		}
		w.note("%s", says)
	}
	if w.about.found == 0 && len(about.asks) > 0 {
		if len(about.traits) == 0 && len(w.missing) == 0 && strings.HasPrefix(q.like, "r-") {
			return nil, nil, api.NewProblem("not_found", "No gateway has a record of request "+api.Short(q.like)+". Gateways record a request when it ends, keep only recent requests, and cannot compare checks from agent hooks. Search by the ID of its signal or its user instead.")
		}
		w.note("The gateways that responded have no record of the callers behind %s in this period.", q.like)
	}
	if !q.named && !q.compares(order.TraitPrompt) {
		w.note("Prompts were not compared, because your roles do not have the %s permission.", ops.MaySearchPrompts.Name)
	}
	w.noteOrdinaryPrompts()
	if w.comparesPrompts() {
		err = c.recordSearch(cl, disclosure.Searched{Like: q.like, Incident: q.incident, Found: w.prompt.Callers, CommonText: w.commonText})
	}
	return w, found, err
}

// noteOrdinaryPrompts warns that a search for common text started from whatever some callers sent. Their ordinary
// prompts then lead to ordinary callers.
func (w *search) noteOrdinaryPrompts() {
	includesCommonText := w.commonText || w.common || w.widespread != nil && w.widespread.Minority
	if !includesCommonText || !w.comparesOrdinaryPrompts() {
		return
	}
	advice := "To compare only one prompt, search from its request."
	if len(w.about.reported) > 0 {
		advice = "To compare only the reported prompt: " + words.Command("requests", "related", w.about.reported[0], "--common-text")
	}
	w.note("The search started from the recent prompts of the callers behind %s, including their ordinary ones, so it may list callers who did nothing wrong. %s", w.like, advice)
}

// findNarrowest is find for an operator's question. Widespread traits include the organization and the model, which
// nearly all callers share. So a question for common traits that names none gets only the senders of the prompt's
// common text, if it has any.
func (c *Service) findNarrowest(ctx context.Context, q question, about subject) (*search, []*match, error) {
	if !q.common || q.named {
		return c.find(ctx, q, about)
	}
	narrow := q
	narrow.common = false
	narrow.commonText = true
	w, found, err := c.find(ctx, narrow, about)
	if err != nil {
		return nil, nil, err
	}
	if w.widespread == nil || !w.widespread.Suggested {
		return c.find(ctx, q, about)
	}
	w.note("Only the prompt match was widened. To include other widespread traits, choose which ones to compare.")
	return w, found, nil
}

// searches remembers which searches of prompts are in the ledger, so that a page that is loaded
// again and again makes one entry.
type searches struct {
	mu syncx.LongMutex
	at map[searchKey]time.Time
}

type searchKey struct {
	operator, like, incident string
	commonText               bool
}

func (c *Service) recordSearch(cl *core.Call, b disclosure.Searched) error {
	c.searches.mu.Lock()
	defer c.searches.mu.Unlock()
	key, now := searchKey{cl.Op.ID, b.Like, b.Incident, b.CommonText}, c.Cfg.Now()
	maps.DeleteFunc(c.searches.at, func(_ searchKey, at time.Time) bool { return now.Sub(at).Abs() >= time.Hour })
	if _, done := c.searches.at[key]; done {
		return nil
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: disclosure.TypeSearched, Body: b}}, nil
	})
	if err == nil && b.Like != "" { // each text is another search
		c.searches.at[key] = now
	}
	return err
}

// findRelatedCallers lists related callers.
func (c *Service) findRelatedCallers(cl *core.Call, x api.Like) (api.RequestList, error) {
	q, err := c.check(cl.Op, &x)
	if err != nil {
		return api.RequestList{}, err
	}
	w, found, err := c.search(cl, q)
	if err != nil {
		return api.RequestList{}, err
	}
	finding := w.summarize(found)
	savedOn := w.saveFinding(cl, finding, q.incident != "")
	page := found[:min(len(found), cmp.Or(x.Limit, shown))]
	if err := w.complete(page); err != nil {
		return api.RequestList{}, err
	}
	v := api.RequestList{CallerCount: int64(len(found)), Lost: w.lost, Missing: w.missing, Like: w.likeness(found)}
	v.Like.Finding = finding
	v.Like.SavedOn = savedOn
	for _, g := range w.gateways {
		v.Since = timex.Later(v.Since, g.Since)
	}
	var ids []string
	c.View(func(s *state.State) {
		for _, m := range page {
			m.InForce = slices.DeleteFunc(m.InForce, func(id string) bool { return !inForce(s.Correction(id), c.Cfg.Now()) })
			m.blocked = slices.ContainsFunc(m.InForce, func(id string) bool { return blocksCallers(&s.Correction(id).Correction) })
			ids = append(ids, m.InForce...)
			who := order.RequestCaller{Org: m.Org, Key: m.Key, User: m.User, Requests: m.Requests, NotServed: m.NotServed, Last: m.Last}
			v.Callers = append(v.Callers, who)
			v.Like.Callers = append(v.Like.Callers, api.RelatedCaller{
				RequestCaller: who,
				First:         m.First,
				Subject:       m.subject,
				Displaced:     m.displaced,
				Shares:        rarestFirst(w.shares(m)),
				InForce:       m.InForce,
			})
		}
	})
	for _, m := range found {
		v.Total += m.Requests
	}
	v.Corrections = c.fleet.ViewIDs(cl.Op, ids)
	v.Like.Step = c.chooseStep(cl.R.Context(), cl.Op, q.like, found)
	return v, nil
}

func (w *search) likeness(found []*match) *api.Likeness {
	v := &api.Likeness{Like: w.like, By: w.by, Since: w.since, Subjects: int64(w.about.found), Known: w.known, CommonOnly: w.commonOnly, Notes: w.notes, Traits: slices.Clone(w.traits),
		Gateways: slices.SortedFunc(slices.Values(w.gateways), func(a, b api.GatewaySpan) int { return strings.Compare(a.Gateway, b.Gateway) })}
	v.CommonText = w.widespread
	v.Widened = w.common
	if w.comparesPrompts() {
		v.Traits = append(v.Traits, w.prompt)
	}
	rarestFirst(v.Traits)
	for _, m := range found {
		if !m.subject {
			v.Others++
		}
	}
	return v
}
