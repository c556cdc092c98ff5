package related

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/mark"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// maxTextApps bounds the applications whose templates are removed from a text.
const maxTextApps = 8

// promptFilter finds the fingerprint for one filter of similar prompts.
type promptFilter struct {
	*search
	query correct.PromptQuery
	found correct.FoundPrompt

	source         string // where the prompts come from, in words
	gateway        string // one that has them
	mayCount       bool   // the operator may learn who has sent similar prompts
	widespreadText *commonText
}

// FindPrompt returns the fingerprint for a filter of similar prompts. The prompts are those that a search for related
// callers would start from.
func (c *Service) FindPrompt(cl *core.Call, q correct.PromptQuery) (correct.FoundPrompt, error) {
	like := q.Correction.Params.Filter.Like
	p := &promptFilter{
		search:   c.newSearch(cl.R.Context(), question{like: like, within: answerTime}, subject{}),
		query:    q,
		found:    correct.FoundPrompt{Like: like},
		mayCount: cl.Op.May(ops.MaySearchPrompts.Name) == nil,
	}
	read := p.readRecordedPrompts
	if q.Text != "" {
		read = p.readText
	}
	if err := read(cl); err != nil {
		return p.found, err
	}
	if err := p.chooseOnce(cl); err != nil {
		return p.found, err
	}
	if !q.IsPreview || !p.mayCount {
		return p.found, nil
	}
	err := p.countAllMatches()
	return p.found, err
}

func (p *promptFilter) warn(code, detail string) {
	p.found.Warnings = append(p.found.Warnings, api.Warning{Code: code, Field: "params.filter.like", Detail: detail})
}

func (p *promptFilter) refuse(why string) error {
	return api.BadField("params.filter.like", "Cannot filter prompts like "+p.source+", because "+why+". Use another request, or filter by a pattern.")
}

// readRecordedPrompts fetches the prompts of the requests that a record names, or else the latest of its callers.
func (p *promptFilter) readRecordedPrompts(cl *core.Call) error {
	p.source = "those of " + api.Short(p.like)
	isRequest := strings.HasPrefix(p.like, "r-")
	if isRequest {
		p.source = "request " + api.Short(p.like)
	}
	asks, err := p.listPromptSources(cl)
	if err != nil {
		return err
	}
	for _, q := range asks {
		if err := p.fetchPrompts(q); err != nil {
			return err
		}
		if p.gateway == "" {
			continue
		}
		p.found.Preview.FromRequest = len(q.Requests) > 0
		if len(q.Requests) == 1 {
			p.found.Like = q.Requests[0]
			p.source = "request " + api.Short(q.Requests[0])
		}
		break
	}
	hasPrompts := p.keepNewestPrompts()
	switch {
	case p.gateway == "" && isRequest:
		return api.NewProblem("not_found", "No gateway that responded has a record of "+p.source+". Gateways keep only recent requests that have ended. To list them: andon requests list")
	case p.gateway == "":
		return p.refuse("no gateway that responded has a record of its requests or callers")
	case !hasPrompts:
		return p.refuse("it has no stored fingerprint. The prompt had fewer than 20 letters, was skipped under load or is too old, or fingerprints are turned off")
	}
	if !p.found.Preview.FromRequest && !p.whole[0].Flagged {
		p.warn("fingerprint", "The filter starts from "+words.Plural(int64(len(p.whole)), "recent prompt")+" of the callers behind "+p.like+
			", which may include ordinary ones. To match only one prompt, name its request.")
	}
	return nil
}

// keepNewestPrompts keeps the prompts to compare, which must have one key. It reports whether there are any.
func (p *promptFilter) keepNewestPrompts() bool {
	p.whole = likeness.Choose(p.whole, 0)
	if len(p.whole) == 0 {
		return false
	}
	key := p.whole[0].Key
	p.whole = slices.DeleteFunc(p.whole, func(other order.Prompt) bool { return other.Key != key })
	return true
}

// listPromptSources returns the questions that can find the prompts of a record, the most precise first.
func (p *promptFilter) listPromptSources(cl *core.Call) ([]order.TraitsAsk, error) {
	about, err := p.resolve(p.ctx, cl.Op, p.like)
	if problem, ok := err.(*api.Problem); ok && problem.Field == "like" {
		return nil, api.BadField("params.filter.like", "Cannot filter prompts like "+p.source+", because that leads to no request or caller. Pass the ID of "+likeWhat+".")
	}
	if err != nil {
		return nil, err
	}
	if about.partial {
		if _, err := p.addAffected(p.ctx, &p.question, &about); err != nil {
			return nil, err
		}
	}
	if len(about.requests) > 0 && len(about.asks[0].Requests) == 0 {
		return slices.Insert(about.asks, 0, order.TraitsAsk{Requests: about.requests}), nil
	}
	if len(about.asks) > 0 {
		return about.asks, nil
	}
	matched := p.newPromptSearch() // The record names only filters, so their matches lead to the callers.
	for _, t := range about.traits {
		matched.traits = append(matched.traits, api.Shared{Trait: t})
	}
	err = matched.compare()
	ids := slices.Sorted(maps.Keys(matched.callers))
	return []order.TraitsAsk{{IDs: ids[:min(len(ids), order.MaxLikeSubjects)]}}, err
}

func (p *promptFilter) fetchPrompts(q order.TraitsAsk) error {
	q.Prompts = true
	q.Whole = true
	q.Secrets = true
	return ask(p.search, order.SubjectTraits, &q, func(a *order.Traits) string {
		p.whole = append(p.whole, a.Whole...)
		if len(a.Callers) > 0 {
			p.gateway = a.Gateway
		}
		return ""
	})
}

// readText takes the fingerprint of the operator's text, once for each application that has sent similar prompts.
// That is a search by text, so it is recorded, and only an operator with an open incident learns its result.
func (p *promptFilter) readText(cl *core.Call) error {
	p.source = "this text"
	if err := cl.Op.May(ops.MaySearchPrompts.Name); err != nil {
		return err
	}
	secret, err := p.key.current(p.Cfg.Store, p.Cfg.Now())
	if secret == nil {
		return err
	}
	key := mark.NewKey(secret)
	marks := key.Append(nil, mark.AppendEnds(nil, [][]byte{[]byte(p.query.Text)})...)
	if len(marks) == 0 {
		return api.BadField("prompt.text", "The text is too short to match prompts reliably. Use at least 20 letters, or filter by a pattern.")
	}
	senders := p.newPromptSearch()
	senders.text = p.query.Text
	if err := senders.compare(); err != nil {
		return err
	}
	prompt := order.Prompt{Marks: order.Marks{Key: key.ID(), Marks: likeness.Join(marks)}, Secret: secret}
	for _, app := range listBusiestApps(senders.callers) {
		prompt.App = app
		p.whole = append(p.whole, prompt)
	}
	if len(p.whole) == 0 {
		p.whole = []order.Prompt{prompt}
		p.sampled = likeness.MinSamples // Nobody has sent the text, so it is not a template.
	}
	id := p.query.Correction.Incident
	p.mayCount = id != "" && core.Read(p.Core, func(s *state.State) error { return openIncident(s, cl.Op, id) }) == nil
	if !p.mayCount {
		id = ""
	}
	if !p.mayCount && p.query.IsPreview {
		p.warn("fingerprint", "Matching requests were not counted, because that can reveal what callers wrote. To count them, name an open incident.")
	}
	return p.recordSearch(cl, disclosure.Searched{Incident: id, Found: senders.prompt.Callers})
}

// listBusiestApps returns the organizations and API keys of some callers, those with the most requests first.
func listBusiestApps(callers map[uint64]*match) []order.CallerRef {
	requests := map[order.CallerRef]int64{}
	for _, m := range callers {
		requests[order.CallerRef{Org: m.Org, Key: m.Key}] += m.Requests
	}
	apps := slices.SortedFunc(maps.Keys(requests), func(a, b order.CallerRef) int {
		return cmp.Or(cmp.Compare(requests[b], requests[a]), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Org, b.Org))
	})
	return apps[:min(len(apps), maxTextApps)]
}

// chooseFingerprint decides which variants of the prompts the filter matches.
func (p *promptFilter) chooseFingerprint() error {
	first := p.whole[0]
	f := &p.found.Fingerprint
	*f = likeness.Fingerprint{Secret: first.Secret, Whole: first.Marks.Marks}
	if first.Secret == nil {
		return p.refuse("the key of its fingerprint has been replaced")
	}
	if p.query.Correction.Params.Filter.Exact {
		return nil
	}
	err := p.removeTemplates()
	if err != nil {
		return err
	}
	p.widespreadText, err = p.findCommonText()
	if err != nil {
		return err
	}
	if slices.Contains(p.silent, p.gateway) {
		return p.refuse("gateway " + p.gateway + " has stopped responding")
	}
	var distinct []order.Marks
	for _, prompt := range p.whole {
		distinct = append(distinct, order.Marks{Key: prompt.Key, Marks: p.makeFingerprint(prompt).Distinct})
	}
	f.Distinct = likeness.Merge(distinct)[0].Marks
	return p.decideOnCommonText()
}

// decideOnCommonText includes common text if a minority has sent it or the operator has asked for it, and otherwise says
// what is left out. Text that nearly all prompts of most users have is never included, because that would take the application down.
func (p *promptFilter) decideOnCommonText() error {
	f := &p.found.Fingerprint
	text := p.widespreadText
	hasOwnText := f.Distinct != nil
	if text == nil {
		p.warnOfLimits()
		return nil
	}
	view, err := p.examineSenders(text)
	if err != nil {
		return err
	}
	if p.query.Text != "" && !p.mayCount {
		view = &api.CommonText{Share: view.Share, Minority: view.Minority}
	}
	if view.Minority {
		p.includeMinorityText(view)
		return nil
	}
	if !p.query.Common && (text.IsCoveredBy(f) || hasOwnText && (text.IsTemplate() || text.IsRare())) {
		p.warnOfLimits()
		return nil
	}
	senders, areFew, err := p.findSenders(text)
	if err != nil {
		return err
	}
	view.Suggested = areFew
	says := "This text is " + view.DescribeShare()
	result := "The filter matches only identical prompts."
	if hasOwnText {
		says = "Part of this text is " + view.DescribeShare()
		result = "The filter ignores that part, and matches variants of the rest."
	}
	switch {
	case text.IsTemplate() && (hasOwnText || !p.query.Common || len(senders) > order.RareTrait):
		p.warn("fingerprint", says+", so it is probably the application's own template. "+result+" To match other text, filter by a pattern.")
	case p.query.Common:
		view.Included = true
		p.found.Preview.Common = view
		f.Distinct = slices.Concat(text.Marks, f.Distinct)
		p.warn("fingerprint", says+". The filter matches all of these prompts.")
	default:
		p.found.Preview.Common = view
		p.warn(api.WarningCommonText, says+", so it may be the application's own template. "+result)
	}
	return nil
}

// includeMinorityText makes the filter match common text that few of its application's users have sent.
func (p *promptFilter) includeMinorityText(view *api.CommonText) {
	view.Suggested = true
	view.Included = true
	p.found.Preview.Common = view
	p.found.Fingerprint.Distinct = slices.Concat(p.widespreadText.Marks, p.found.Fingerprint.Distinct)
	if p.widespreadText.IsRare() {
		return
	}
	senders := "a minority of its users"
	if view.Users > 0 {
		senders = view.DescribeSenders()
	}
	p.warn("fingerprint", "This text is "+view.DescribeShare()+", but only "+senders+
		" sent it, so the filter matches its variants. Check that it is not a new or rarely used feature of the application.")
}

// warnOfLimits warns if a filter without common text matches less or more than the operator would expect.
func (p *promptFilter) warnOfLimits() {
	isExact := p.found.Fingerprint.Distinct == nil
	switch {
	case isExact && mark.IsShort(likeness.Split(p.found.Fingerprint.Whole)):
		p.warn("fingerprint", "The filter matches only identical prompts, because this prompt has fewer than about 100 letters. To block its variants, filter by a pattern.")
	case isExact:
		p.warn("fingerprint", "The filter matches only identical prompts, because other prompts of its application share too much of its wording. To block its variants, filter by a pattern.")
	case p.sampled < likeness.MinSamples:
		p.warn("fingerprint", "This prompt's API key has sent too few other prompts for Andon to recognize a template. If its application uses one, the filter matches all its users.")
	}
}

// countAllMatches counts what the filter would match, and what it would match with the common text that it leaves out.
func (p *promptFilter) countAllMatches() (err error) {
	v := &p.found.Preview
	distinct := p.found.Fingerprint.Distinct
	v.Matches, err = p.countMatches(distinct)
	if err != nil || !v.OffersCommon() {
		return err
	}
	v.CommonMatches, err = p.countMatches(slices.Concat(p.widespreadText.Marks, distinct))
	return err
}

// countMatches counts the recent requests that are identical to the first prompt, or close to one of the marks.
func (p *promptFilter) countMatches(marks []byte) (*api.PromptMatches, error) {
	counter := p.newPromptSearch()
	counter.whole = p.whole[:1]
	counter.prompts = []order.Marks{{Key: p.whole[0].Key, Marks: padMarks(marks)}}
	if err := counter.compare(); err != nil || len(counter.gateways) == 0 {
		return nil, err
	}
	scope := &p.query.Correction.Scope
	v := &api.PromptMatches{
		AtLeast:  len(counter.missing) > 0 || slices.ContainsFunc(counter.gateways, hasSkippedPrompts),
		Unscoped: p.query.HasFineScope(),
	}
	users := map[order.CallerRef]bool{}
	for _, m := range counter.callers {
		if m.Places < likeness.MinAgreeing || !allows(scope.Orgs, m.Org) || !allows(scope.Keys, m.Key) {
			continue
		}
		v.Requests += max(m.Similar, 1)
		if m.User == "" {
			v.Keys++
		} else {
			users[order.CallerRef{Org: m.Org, User: m.User}] = true
		}
	}
	v.Users = int64(len(users))
	return v, nil
}

// padMarks returns marks, or else an empty one, which agrees with none. Gateways compare nothing without a mark.
func padMarks(marks []byte) []byte {
	if len(marks) == 0 {
		return make([]byte, mark.Places)
	}
	return marks
}

func hasSkippedPrompts(g api.GatewaySpan) bool { return g.Unmarked > 0 || g.PromptsSince.IsZero() }

// allows reports whether a dimension of a scope has no values, or has this one.
func allows(values []string, value string) bool {
	return len(values) == 0 || slices.Contains(values, value)
}
