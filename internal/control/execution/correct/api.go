package correct

import (
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

func (c *Service) correctionRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.CreateCorrection, c.createCorrection),
		core.Handle(ops.ListCorrections, c.listCorrections),
		core.Handle(ops.GetCorrection, c.getCorrection),
	}
}

func (c *Service) createCorrection(cl *core.Call) (api.Correction, error) {
	return c.ApplyRequested(cl, nil)
}

// Origin drafts an entry that says where a new correction comes from. An error refuses the correction.
type Origin func(s *state.State, id string) (core.Draft, error)

// ApplyRequested applies the correction in the request's body, and sets the header Location. origin may be nil.
func (c *Service) ApplyRequested(cl *core.Call, origin Origin) (api.Correction, error) {
	defer c.Priority.Begin()()
	request, err := decodeCorrection(cl, c.preview.SpanStart())
	if err != nil {
		return api.Correction{}, err
	}
	cor := request.correction
	idem, err := readIdempotencyKey(cl, request.hash)
	if err != nil {
		return api.Correction{}, err
	}
	unheld, err := cl.Flag("hold_down", "override")
	if err != nil {
		return api.Correction{}, err
	}
	unhad, err := cl.Flag("unknown_version", "accept")
	if err != nil {
		return api.Correction{}, err
	}
	glass, err := cl.BreakGlass()
	if err != nil {
		return api.Correction{}, err
	}
	ctx, err := EvidenceOptions(cl, c)
	if err != nil {
		return api.Correction{}, err
	}
	_, likeWarnings, err := c.completeLike(cl, PromptQuery{PromptOptions: request.prompt, Correction: &cor})
	if err != nil {
		return api.Correction{}, err
	}
	mistakes, err := c.requireConsent(cl, &request, idem)
	if err != nil {
		return api.Correction{}, err
	}
	how := Created{
		idem:          idem,
		Glass:         glass,
		unheld:        unheld,
		unhad:         unhad,
		origin:        origin,
		fingerprinted: true,
		direct:        true,
		acceptOlder:   request.acceptOlder,
		insteadOf:     request.insteadOf,
	}
	made, err := c.Create(ctx, cl.Op, cor, how)
	if err != nil {
		return api.Correction{}, err
	}
	id := made.ID
	named, err := c.registry.NameModels(&cor)
	if err != nil {
		c.Log.Debug("a model in a newly accepted correction is no longer known", "correction", id, "error", err)
	}
	v, err := c.fleet.ShowCorrection(cl.Op, id)
	if err != nil {
		return api.Correction{}, err
	}
	if made.Replayed {
		cl.W.Header().Set("Idempotency-Replayed", "true")
	}
	c.limits.AddUsage(ctx, cl.Op, &v)
	cor.AppliedAt = v.AppliedAt // as requested, before dependent systems were split off
	cor.Counter = v.Counter     // set if the correction continues the counts of a limit that it replaces
	cor.Covers = v.Covers
	cor.Params.Observed = v.Params.Observed
	stored := cor
	stored.ID = id
	v.Named = named
	if len(v.Held) > 0 {
		v.ResultWithHeld = c.describeWholeStop(cl.Op, id)
	}
	v.Instead = c.preview.Instead(&stored)
	v.Warnings = api.MergeFindings(mistakes, slices.Concat(
		cl.PastedWarnings(),
		likeWarnings,
		c.preview.ReplacedWarnings(id),
		c.warnings(cl.R.Context(), cl.Op, &cor, nil, applied{id, v.Held, unheld}),
	))
	if made.Already != nil {
		v.Warnings = append([]api.Warning{*made.Already}, without(v.Warnings, "duplicate")...)
	}
	cl.SetLocation(ops.GetCorrection.Spec, id)
	return v, nil
}

// correctionsMost is the largest page. Clients continue until the answer has no next.
const correctionsMost = 500

func (c *Service) listCorrections(cl *core.Call) (api.CorrectionList, error) {
	q := cl.Query()
	l := listing{
		states:       q.Values["state"],
		kind:         q.Get("kind"),
		words:        strings.Fields(strings.ToLower(q.Get("q"))),
		limit:        q.Number("limit", 0),
		newest:       q.Get("order") == "newest",
		lapsed:       q.Get("lapsed") == "true",
		due:          q.Get("due") == "true",
		changedAfter: q.Seq("changed_after"),
		answer:       api.CorrectionList{Corrections: []api.Correction{}},
	}
	var err error
	l.brief, err = cl.Flag("brief", "true")
	if err != nil {
		return api.CorrectionList{}, err
	}
	l.models, err = c.readModels(q)
	if err != nil {
		return api.CorrectionList{}, err
	}
	if !c.startListing(&l, q) {
		return api.CorrectionList{}, core.BadQuery("after",
			"There is no correction "+strconv.Quote(api.Short(q.Get("after")))+". Use the value of next from the previous page.")
	}
	if !l.due && len(l.words)+len(l.models) == 0 { // A view is large, so growing the page would take much of the time.
		l.answer.Corrections = make([]api.Correction, 0, min(l.limit, l.count-l.from))
	}
	for c.listMore(cl.Op, &l) { // releases the lock in between, so that others do not wait long
	}
	views := make([]*api.Correction, len(l.answer.Corrections))
	for i := range views {
		views[i] = &l.answer.Corrections[i]
	}
	c.limits.AddUsage(cl.R.Context(), cl.Op, views...)
	return l.answer, nil
}

// listing is a request for a list of corrections, and how far it has been answered.
type listing struct {
	states, words, models      []string
	kind                       string
	changedAfter               *uint64
	limit                      int
	newest, lapsed, due, brief bool

	at     func(int) *state.Record // returns a candidate; the oldest is 0
	count  int                     // of the candidates
	from   int                     // how many of them are done, in the order of the answer
	answer api.CorrectionList
}

// startListing chooses the candidates. It returns false if the parameter "after" names no correction.
func (c *Service) startListing(l *listing, q core.Query) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		l.answer.Revision = s.Revision // A client that asks for later changes must also get those made during the listing.
		switch {
		case l.lapsed:
			l.setCandidates(s, s.RecentlyLapsed(c.EarliestNow()))
		case l.due || len(l.states) > 0 && !slices.Contains(l.states, "expired") && !slices.Contains(l.states, "lifted"):
			l.setCandidates(s, c.Unended(s))
		case l.changedAfter != nil && s.Revision <= *l.changedAfter+correctionsMost:
			l.setCandidates(s, s.UnendedOr(func(e state.End) bool { return e.Revision > *l.changedAfter }))
		default:
			l.at, l.count = s.CorrectionAt, s.CountCorrections()
		}
		if !q.Has("after") {
			return true
		}
		after := s.Correction(q.Get("after")) // It may no longer be a candidate.
		if after == nil {
			return false
		}
		older, found := sort.Find(l.count, func(i int) int { return after.Position() - l.at(i).Position() })
		if l.from = older; l.newest {
			l.from = l.count - older
		} else if found {
			l.from++
		}
		return true
	})
}

func (l *listing) setCandidates(s *state.State, records []*state.Record) {
	l.at, l.count = func(i int) *state.Record { return s.Correction(records[i].ID) }, len(records)
}

// viewsPerLock is how many corrections a listing describes before it lets a waiting command run.
const viewsPerLock = 25

// listMore looks at up to correctionsMost candidates, and reports whether the answer needs more.
func (c *Service) listMore(op *state.Operator, l *listing) bool {
	return core.UpdateValue(c.Core, func(s *state.State) bool {
		now := c.Cfg.Now()
		early, effect := c.EarliestNow(), c.fleet.Tally(s, now)
		lastView := len(l.answer.Corrections) + viewsPerLock
		for end := min(l.count, l.from+correctionsMost); l.from < end && len(l.answer.Corrections) < lastView; l.from++ {
			i := l.from
			if l.newest {
				i = l.count - 1 - l.from
			}
			r := l.at(i)
			if !l.asksFor(s, r, early, now) || !c.matchesSearch(s, op, r, l) {
				continue
			}
			if l.limit > 0 && len(l.answer.Corrections) == l.limit {
				l.answer.Next = l.answer.Corrections[l.limit-1].ID
				return false
			}
			if l.brief {
				l.answer.Corrections = append(l.answer.Corrections, c.fleet.ViewWith(s, op, r, effect))
			} else {
				l.answer.Corrections = append(l.answer.Corrections, c.fleet.ViewFor(s, op, r))
			}
		}
		return l.from < l.count
	})
}

// readModels returns the names in the parameter "model", and the models that they stand for.
func (c *Service) readModels(q core.Query) (models []string, err error) {
	for _, name := range q.Values["model"] {
		if strings.Contains(name, ",") {
			return nil, core.BadQuery("model", "The parameter model takes one name. Repeat it for each model.")
		}
		if name != "" {
			models = append(models, name, c.registry.ModelNames().ModelMeant(name))
		}
	}
	return models, nil
}

// matchesSearch checks the words and models of a listing. It uses only what the operator may see of the correction.
func (c *Service) matchesSearch(s *state.State, op *state.Operator, r *state.Record, l *listing) bool {
	if len(l.words) == 0 && len(l.models) == 0 {
		return true
	}
	v := c.fleet.ViewOutline(s, op, r)
	isForOtherModels := len(l.models) > 0 && len(v.Scope.Models) > 0 && !slicesx.Overlap(v.Scope.Models, l.models)
	return !isForOtherModels && c.mentions(s, &v, l.words)
}

// asksFor reports whether r meets every condition but the words, which need its view.
func (l *listing) asksFor(s *state.State, r *state.Record, early, now time.Time) bool {
	switch {
	case l.lapsed && !r.Lapsed(),
		len(l.states) > 0 && !slices.Contains(l.states, r.StateAt(early)),
		l.kind != "" && string(r.Kind) != l.kind,
		l.changedAfter != nil && r.Revision <= *l.changedAfter,
		l.due && !isDue(s, r, now):
		return false
	}
	return true
}

// isDue reports whether a correction waits for its ratification or its review.
func isDue(s *state.State, r *state.Record, now time.Time) bool {
	if r.EndRecorded() {
		return false
	}
	isReviewDue := !r.ReviewBy.IsZero() && now.After(r.ReviewBy) || len(fleet.WarnOfRevokedAdvice(s, r)) > 0
	return isReviewDue || fleet.Leads(s, r).Ratification.Pending()
}

// mentions reports whether a correction, as its reader sees it, contains all words, which are in
// lower case. Its users count in any spelling.
func (c *Service) mentions(s *state.State, v *api.Correction, words []string) bool {
	if len(words) == 0 {
		return true
	}
	text := strings.ToLower(strings.Join([]string{v.ID, v.Title(), v.Does(), v.Reaches(), v.Reason, v.Incident, s.NameOf(v.CreatedBy),
		s.LabelOf(v.CreatedBy)}, "\n"))
	return !slices.ContainsFunc(words, func(w string) bool {
		f := correction.FoldUser(w)
		return !strings.Contains(text, w) && (f == "" || !slices.ContainsFunc(v.Scope.Users, func(u string) bool { return strings.Contains(correction.FoldUser(u), f) }))
	})
}

func (c *Service) getCorrection(cl *core.Call) (api.Correction, error) {
	wantsNotes, err := cl.Flag("notes", "true")
	if err != nil {
		return api.Correction{}, err
	}
	v, err := c.fleet.ShowCorrection(cl.Op, cl.R.PathValue("id"))
	if err == nil && v.Assessment.HasDoubt(api.DoubtPartnerUnconfirmed) { // The result of a stop names the request to the partner.
		c.AwaitDrafts(cl.R.Context())
		v, err = c.fleet.ShowCorrection(cl.Op, v.ID)
	}
	if err != nil {
		return api.Correction{}, err
	}
	if !v.CurrentStatus.Ended() && v.Action() != correction.ActionAllowOnly {
		for _, name := range v.Scope.Lists {
			v.Warnings = append(v.Warnings, c.fleet.ListWarnings(name)...)
		}
	}
	if !v.CurrentStatus.Ended() {
		cor, whole := core.ReadPair(c.Core, func(s *state.State) (correction.Correction, correction.Correction) {
			r := s.Correction(v.ID) // The view may be concealed.
			return r.Correction, asAsked(s, r)
		})
		v.Instead = c.preview.Instead(&cor)
		v.Warnings = append(v.Warnings, c.preview.FallbackRefused(&cor)...)
		v.Warnings = append(v.Warnings, c.preview.FallbackTaken(&cor)...)
		v.Warnings = append(v.Warnings, c.preview.WarnOfDeniedFallback(v.ID)...)
		if wantsNotes {
			v.Warnings = addNewNotes(v.Warnings, c.listCurrentNotes(cl.R.Context(), cl.Op, v.ID, whole))
		}
	}
	c.limits.AddUsage(cl.R.Context(), cl.Op, &v)
	api.SortFindings(v.Warnings)
	c.fleet.ConcealWarnings(cl.Op, &v)
	return v, nil
}

// describeWholeStop says what a stop does together with the stops of its dependent systems. It returns "" if the stop
// is hidden from the operator.
func (c *Service) describeWholeStop(op *state.Operator, id string) string {
	return core.Read(c.Core, func(s *state.State) string {
		if s.HiddenFrom(op, id) {
			return ""
		}
		whole := preview.WithDependants(s, s.Correction(id), c.EarliestNow())
		return s.Word(&whole).Result
	})
}
