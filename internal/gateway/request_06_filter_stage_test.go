package gateway

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/order"
)

// filterWord returns a filter for a word, with further members of the correction.
func filterWord(word, direction, action, members string) string {
	return correctAll("capability", fmt.Sprintf(`"filter":{"direction":%q,"detector":"patterns","patterns":[%q],"action":%q}`, direction, word, action), members)
}

// filterByScore returns a filter on responses with a detector that the gateway may lack.
func filterByScore(action string) string {
	return correctAll("capability", `"filter":{"direction":"output","detector":"harm","action":"`+action+`"}`, "")
}

func TestPromptStage_RefusesWhatItCannotCheck(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	for name, tc := range map[string]struct {
		action string
		change func(x *exchange)
		detail string
	}{
		"a form":                      {"block", func(x *exchange) { x.env.Form = true }, "this kind of request body"},
		"a body of any kind":          {"block", func(x *exchange) { x.rt.Body = wire.BodyAny }, "this kind of request body"},
		"a broken body":               {"block", func(x *exchange) { x.body = []byte("{") }, "cannot check it"},
		"one that nobody could judge": {"hold", func(x *exchange) { x.body = []byte("{") }, "cannot check it"},
	} {
		x := r.chat("", filterWord("forbidden", "input", tc.action, ""))
		tc.change(x)
		if why, _ := x.prompt.screen(x.call, x.under); why == nil || !strings.Contains(why.detail, tc.detail) {
			t.Errorf("%s: got %+v", name, why)
		}
	}
}

func TestPromptStage_KeepsAnOperatorsRefusal(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	for name, tc := range map[string]struct {
		interrupted, lifted bool
		want                string
	}{
		"an operator has refused":      {false, false, "c-1"},
		"the hold was interrupted":     {true, false, ""},
		"and its filter is lifted too": {true, true, "c-1"},
	} {
		x := r.chat("", filterWord("forbidden", "input", "hold", ""))
		x.prompt.unallowed = limitReason(x.under, x.verdict.Filters[0])
		x.prompt.interrupted = tc.interrupted
		if tc.lifted {
			x.verdict.Filters = nil
		}
		why, _ := x.prompt.screen(x.call, x.under)
		r.check(name, findRefuser(why), tc.want)
	}
}

func TestPromptStage_ChangesTheBodyOnlyToRedact(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	const word = "forbidden" // as long as the marker
	x := r.request(chatPath, chat("sim-large", word), filterWord(word, "input", "redact", ""))
	x.prompt.screen(x.call, x.under)
	r.check("body", string(x.body), chat("sim-large", filter.Marker))
	r.check("redacted by", x.prompt.redacted, []string{"c-1"})

	x = r.chat("", filterWord("hello", "input", "block", `,"quiet":true`), filterWord("hello", "input", "block", ""))
	why, _ := x.prompt.screen(x.call, x.under)
	r.check("beside a quiet filter, the caller is told of", findRefuser(why), "c-2")
}

func TestPromptStage_AddsTheFiltersOfTheProvidersModels(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	forModel := func(model string) string {
		return strings.Replace(filterWord("forbidden", "input", "block", ""), `"all":true`, `"models":["`+model+`"]`, 1)
	}
	x := r.chat("", filterWord("forbidden", "input", "block", ""), forModel("same"), forModel("elsewhere"))
	x.catalog = &catalog.Catalog{Hosted: []*catalog.Model{{CountsAs: "same"}, {CountsAs: "elsewhere", Upstream: "other"}}}
	x.prompt.addProviderFilters(x.call, x.under)
	var ids []string
	for _, rule := range x.verdict.Filters {
		ids = append(ids, rule.Correction.ID)
	}
	r.check("filters", ids, []string{"c-1", "c-2"})
}

// cancellingScorer is a classifier during whose work the client leaves.
type cancellingScorer struct{ cancel context.CancelFunc }

func (s *cancellingScorer) Score(context.Context, string) (float64, error) {
	s.cancel()
	return 0, nil
}

func chatDelta(text string) []byte {
	return fmt.Appendf(nil, "data: {\"choices\":[{\"index\":0,\"delta\":{\"content\":%q}}]}\n\n", text)
}

// stream returns a request whose streamed response is about to pass the filters.
func (r *stageRig) stream(corrections ...string) *exchange {
	x := r.chat(`,"stream":true`, corrections...)
	x.rt.SSE = true
	x.answer.guard(x.call, x.under, &x.verdict)
	return x
}

func TestAnswerStage_SendsNothingThatNoClassifierHasJudged(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	scorer := new(cancellingScorer)
	r.classifiers = map[string]filter.Scorer{"harm": scorer}
	for _, action := range []string{"cut", "hold"} {
		for _, leaves := range []bool{false, true} {
			x := r.stream(filterByScore(action))
			ctx, cancel := context.WithCancel(t.Context())
			x.r = x.r.WithContext(ctx)
			scorer.cancel = func() {}
			if leaves {
				scorer.cancel = cancel
			}
			x.answer.write(x.call, chatDelta("A sentence."))
			r.check(action+": sent", len(x.answer.out) > 0, !leaves)
			r.check(action+": the client has left", x.call.state.Load() == gone, leaves)
			cancel()
		}
	}
}

func TestAnswerStage_EndsAtTheFirstMatch(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	x := r.stream(filterWord("forbidden", "output", "cut", ""), filterWord("doubtful", "output", "hold", ""))
	a := &x.answer
	a.write(x.call, chatDelta("hello "))
	a.write(x.call, chatDelta("forbidden! "))
	a.emit(x.call, true, nil, &filter.Hit{ID: "c-2"})
	a.emit(x.call, false, nil, &filter.Hit{ID: "c-2"})
	a.finish(x.call, chatDelta("more "))
	r.check("sent", string(a.out), string(chatDelta("hello ")))
	r.check("ended by", a.hitter.Correction.ID, "c-1")

	x = r.stream(filterWord("doubtful", "output", "hold", ""))
	last := strings.TrimSpace(string(chatDelta("no doubt")))
	x.answer.finish(x.call, []byte(last))
	r.check("an incomplete last event", string(x.answer.out), last)
}

func TestAnswerStage_WithholdsWhatItCannotCheck(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	x := r.stream()
	r.check("waits for a whole response without a filter", x.answer.screensPlain(x.call), false)
	r.activate(x, filterByScore("cut"))
	r.check("waits under a filter that does not work", x.answer.screensPlain(x.call), true)
	_, why, _ := x.answer.screenPlain(x.call, []byte("{}"))
	r.check("a plain response is withheld by", findRefuser(why), "c-1")
	x.answer.reguard(x.call)
	x.answer.write(x.call, chatDelta("hello "))
	r.check("sent of a stream", string(x.answer.out), "")
	r.check("its error", x.answer.hit.Err, errNoFilter)

	x = r.chat("", filterWord("doubtful", "output", "hold", ""))
	_, why, _ = x.answer.screenPlain(x.call, []byte("{"))
	r.check("an unreadable response is withheld by", findRefuser(why), "c-1")
}

func TestMatchReason_SaysWhetherTheResponseMatched(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	x := r.chat("", filterWord("forbidden", "both", "block", ""))
	for name, tc := range map[string]struct {
		hit  filter.Hit
		want string
	}{
		"the prompt":           {filter.Hit{Cause: filter.Pattern, Input: true}, ""},
		"the response":         {filter.Hit{Cause: filter.Pattern}, refusal.ResponseBlocked},
		"an operator's reason": {filter.Hit{Cause: filter.Pattern, Refusal: "Refused."}, "Refused."},
	} {
		r.check(name, x.matchReason(x.under, x.verdict.Filters[0], &tc.hit).detail, tc.want)
	}
}

func TestRuleset_CompilesEachFilterOnce(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	x := r.chat("")
	var all []*correction.Correction
	fingerprint := correctAll("capability", `"filter":{"direction":"input","detector":"fingerprint","like":"r-1","fingerprint":"`+strings.Repeat("a", 64)+`","action":"block"}`, "")
	for i, text := range []string{filterWord("forbidden", "input", "block", ""), filterByScore("cut"), fingerprint, limitPerHour("requests", 5)} {
		c := must(correction.Parse([]byte(text)))
		c.ID = fmt.Sprint("c-", i+1)
		all = append(all, &c)
	}
	patterns, broken, prompt, rate := all[0], all[1], all[2], all[3]
	compile := func(corrections ...*correction.Correction) {
		x.under = must(x.g.compiler.Compile(&follow.Ordered{State: &order.State{Corrections: corrections}}, nil, x.under))
	}
	compile(all...)
	set := x.under.Patterns(patterns)
	for c, want := range map[*correction.Correction]bool{patterns: true, broken: false, prompt: true, rate: false} {
		r.check(c.ID+" has a local filter", x.under.HasLocalFilter(c), want)
	}
	r.check("filters that do not work", len(x.under.ListFilterErrors()), 1)
	r.check("a correction without a filter is found", x.under.FindFiltering(rate) != nil, false)
	r.check("a copy of one with a filter is found", x.under.FindFiltering(new(*patterns)) == patterns, true)
	guard := x.under.GuardOf(patterns)
	r.check("a guard is reused", guard == x.under.GuardOf(patterns), true)
	kept := x.g.compiler.Blocked.Get(strings.Repeat("a", 64))
	r.check("the fingerprint is kept", kept == x.g.compiler.Blocked.Get(strings.Repeat("a", 64)), true)
	r.check("responses may be redacted", x.g.compiler.MayHaveRedacted(), false)

	compile(patterns)
	r.check("the patterns are reused", x.under.Patterns(patterns) == set, true)
	r.check("errors after the filter is lifted", len(x.under.ListFilterErrors()), 0)

	stale := r.chat("", filterWord("forbidden", "input", "block", ""))
	_, unknown := x.under.Guards(&stale.verdict, true)
	r.check("a filter that the ruleset lacks does not work", unknown == stale.verdict.Filters[0], true)
}
