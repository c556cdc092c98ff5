package gateway

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/wire"
	"andon/order"
)

func TestLimitStage_ChoosesTheBuckets(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	twoNames := correction.Request{Users: []string{"U-1", "u-1", "", "u-2"}, ClaimedUsers: 4}
	all := limit.Key{Rule: "c-1"}
	for name, tc := range map[string]struct {
		params  string
		request correction.Request
		want    []bucket
	}{
		"each named user once": {`"metric":"distinct_users"`, twoNames, []bucket{{key: all, value: "u-1"}, {key: all, value: "u-2"}}},
		"a verified user alone": {`"metric":"requests","per":"user"`, correction.Request{Users: []string{"u-1", "u-2"}, ClaimedUsers: 1},
			[]bucket{{key: limit.Key{Rule: "c-1", Value: "u-1"}}}},
		"an application": {`"metric":"distinct_apps"`, correction.Request{Attributes: []string{"team=a", "app=b"}}, []bucket{{key: all, value: "app=b"}}},
		"else its key":   {`"metric":"distinct_apps"`, correction.Request{Key: "k-1"}, []bucket{{key: all, value: "key:k-1"}}},
		"no address":     {`"metric":"requests","per":"ip"`, correction.Request{Key: "k-1"}, []bucket{{key: limit.Caller("c-1", "k-1", "")}}},
	} {
		x := r.chat("", correctAll("rate", tc.params+`,"limit":5,"window":"1h"`, ""))
		for i := range tc.want {
			tc.want[i].spec = limit.Spec{Limit: 5, Window: time.Hour}
		}
		r.check(name, x.listBuckets(x.verdict.Limits[0], &tc.request), tc.want)
	}
}

func TestLimitStage_ReservesAnEstimate(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	nothing := func(*exchange) {}
	countTokens := func(x *exchange) { x.rt.Op = wire.OpCountTokens }
	fetch := func(x *exchange) { x.rt = wire.Route{Op: wire.OpStored, Answers: true} }
	for name, tc := range map[string]struct {
		metric string
		change func(x *exchange)
		want   int64
	}{
		"no maximum":                   {"output_tokens", nothing, smallBound},
		"no maximum, in a stream":      {"output_tokens", func(x *exchange) { x.env.Stream = true }, unboundedAsks},
		"a maximum for each choice":    {"output_tokens", func(x *exchange) { x.env.MaxTokens, x.env.Choices = 10, 3 }, 30},
		"a clamp":                      {"output_tokens", func(x *exchange) { x.verdict.OutputTokens = 7 }, 7},
		"an embedding":                 {"output_tokens", func(x *exchange) { x.rt.Op = wire.OpEmbed }, 0},
		"no tools":                     {"tool_calls", nothing, 0},
		"tools":                        {"tool_calls", func(x *exchange) { x.env.HasTools = true }, 1},
		"a stored prompt":              {"tool_calls", func(x *exchange) { x.env.Stored = true }, 1},
		"counting tokens uses none":    {"input_tokens", countTokens, 0},
		"fetching output uses none":    {"input_tokens", fetch, 0},
		"fetching output is a request": {"requests", fetch, 1},
	} {
		x := r.chat("", limitPerHour(tc.metric, 100_000))
		tc.change(x)
		r.admit(x)
		r.check(name, sumCounted(x), tc.want)
	}
	for metric, want := range map[string]string{"requests": limit.TokenCounting, "distinct_apps": ""} {
		x := r.chat("", limitPerHour(metric, 5))
		countTokens(x)
		buckets, _, _ := x.limits.ask(x.verdict.Limits[0], &x.call.req)
		r.check("the bucket for counting tokens under "+metric, buckets[0].key.Value, want)
	}
}

func TestLimitStage_Refuses(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	admitTwice := func(x *exchange) *reason {
		r.admit(x)
		x.limits.grants = nil // They belong to another request, which still runs.
		why, _ := x.limits.admit(x.call, x.under)
		return why
	}
	x := r.chat("")
	prompt := x.env.InputTokens(len(x.body))
	why := admitTwice(r.chat("", limitPerHour("input_tokens", prompt)))
	r.check("the code for a prompt as large as the limit", why.code, "")
	r.check("it names running requests", strings.HasSuffix(why.detail, "when one of them has finished."), true)

	why = admitTwice(r.chat("", limitPerHour("requests", 1), limitPerHour("requests", 1)))
	r.check("the first of two equal limits", findRefuser(why), "c-1")
	r.check("the detail for a limit that is used up", why.detail, "")

	perMinute := correctAll("rate", `"metric":"requests","limit":1,"window":"10m"`, "")
	why = admitTwice(r.chat("", perMinute, limitPerHour("distinct_apps", 1)))
	r.check("a counted application is not waited for", findRefuser(why), "c-1")

	queue := correctAll("rate", `"metric":"concurrent","limit":1,"on_exceed":"queue"`, "")
	x = r.chat("", queue)
	x.limits.patience = -1
	why = admitTwice(x)
	r.check("after the longest wait in a queue", findRefuser(why), "c-1")
	r.check("the detail for concurrent requests", why.detail, "")

	x = r.chat("", queue)
	disconnectClient(x)
	r.check("the reason if the client leaves the queue", findRefuser(admitTwice(x)), "")
	r.check("the request's state then", x.call.state.Load(), gone)

	x = r.chat("", correctAll("rate", `"metric":"requests","limit":1,"window":"1h","on_exceed":"queue"`, ""))
	r.check("a wait that is too long for a queue", findRefuser(admitTwice(x)), "c-1")
	r.check("it is told to wait for most of the window", x.call.retryAfter > 50*time.Minute, true)
}

func TestLimitStage_CountsInShadowMode(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	nothing := func(*exchange) {}
	for name, tc := range map[string]struct {
		metric string
		end    func(x *exchange)
		want   int64
	}{
		"served":                  {"output_tokens", nothing, 7},
		"refused by the provider": {"output_tokens", func(x *exchange) { x.tally.unused = true }, 0},
		"refused by the gateway":  {"output_tokens", func(x *exchange) { x.outcome.result = resultRefused }, 0},
		"a refused request":       {"requests", func(x *exchange) { x.outcome.result = resultRefused }, 1},
	} {
		x := r.chat("", correctAll("rate", `"metric":"`+tc.metric+`","limit":100,"window":"1h"`, `,"mode":"shadow"`))
		r.check(name+": reads usage without a reservation", x.limits.tallies(false), false)
		x.limits.shadow(x.call, x.under)
		r.check(name+": reads usage", x.limits.tallies(false), true)
		x.tally.usage = wire.Usage{Input: 1, Output: 7}
		tc.end(x)
		x.limits.settleShadows()
		r.check(name, sumCounted(x), tc.want)
	}

	x := r.chat("", correctAll("rate", `"metric":"input_tokens","limit":100,"window":"1h"`, `,"mode":"shadow"`))
	x.rt.Op = wire.OpCountTokens
	x.limits.shadow(x.call, x.under)
	r.check("counting tokens", sumCounted(x), int64(0))
}

func TestLimitStage_SettlesTokensBeforeTheRest(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	x := r.chat("", correctAll("rate", `"metric":"concurrent","limit":1`, ""), limitPerHour("output_tokens", 100))
	r.admit(x)
	r.check("metered", x.limits.metered(), true)
	x.tally.usage = wire.Usage{Input: 1, Output: 7}
	x.limits.settleTokens()
	r.check("metered afterwards", x.limits.metered(), false)
	r.check("concurrent requests", sumCounted(x), int64(1))
	x.limits.settle()
	r.check("concurrent requests at the end", sumCounted(x), int64(0))

	x = r.chat("", spendLimit)
	x.probe = new(order.Probe)
	r.admit(x)
	r.check("what a probe reserves", sumCounted(x), int64(1))
}
