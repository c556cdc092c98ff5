package gateway

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/explain"
	"andon/internal/domain/limit"
	"andon/internal/gateway/blocked"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/store"
	"andon/internal/wire/wires"
	"andon/order"
)

// stageRig builds requests that have been read and decided, so that a test can call one stage without any server.
type stageRig struct {
	*testing.T
	base        *Gateway // It never starts, and only lends its clock and its metrics.
	classifiers map[string]filter.Scorer
}

func newStageRig(t *testing.T) *stageRig {
	trust := order.Trust{Control: []order.PublicKey{must(order.GenerateSigner()).Public()}}
	return &stageRig{T: t, base: must(create(Config{Gateway: settings.Default(), Data: t.TempDir(), Trust: trust}))}
}

// request returns a request on a gateway of its own. The corrections get the IDs c-1, c-2 and so on. The model costs
// 2 millionths of a dollar for each input token, and 10 for each output token.
func (r *stageRig) request(path, body string, corrections ...string) *exchange {
	log := slog.New(slog.DiscardHandler)
	fetch := func(context.Context, string) ([]byte, error) { return nil, fs.ErrNotExist }
	x := newExchange()
	x.g = &Gateway{
		log:       log,
		clock:     r.base.clock,
		metrics:   r.base.metrics,
		pseudo:    r.base.pseudo,
		current:   new(atomic.Pointer[ruleset.Ruleset]),
		compiler:  ruleset.Compiler{Log: log, Blocked: &blocked.Store{Files: store.Dir(r.base.cfg.Data + "/none"), Fetch: fetch, Log: log}},
		live:      new(registry),
		limits:    limit.New(),
		sessions:  r.base.sessions,
		decisions: new(explain.Log),
	}
	x.catalog = &catalog.Catalog{}
	x.r = httptest.NewRequest(http.MethodPost, path, nil)
	x.wr = wires.Guess(path, nil)
	x.rt, _ = x.wr.Match(http.MethodPost, path, "", x.r.Header.Get)
	if err := x.replaceBody([]byte(body)); err != nil {
		r.Fatal(err)
	}
	x.call = &call{
		req:   correction.Request{Model: "sim-large", Org: "acme", Key: "k-1", Generates: true},
		model: &catalog.Model{EffectivePrice: &order.Price{InputPerM: 2, OutputPerM: 10}},
		can:   upstream.Capabilities{Rewrite: true, Resend: true},
	}
	x.under = r.activate(x, corrections...)
	x.under.Policy.Decide(&x.call.req, correction.At(time.Now()), &x.verdict)
	x.limits.tariff = x.tariff(x.call.model)
	return x
}

// chat returns a chat request with further members.
func (r *stageRig) chat(members string, corrections ...string) *exchange {
	return r.request(chatPath, chat("sim-large", "hello", members), corrections...)
}

// activate replaces the corrections on a request's gateway.
func (r *stageRig) activate(x *exchange, corrections ...string) *ruleset.Ruleset {
	r.Helper()
	state := new(order.State)
	for i, text := range corrections {
		c, err := correction.Parse([]byte(text))
		if err != nil {
			r.Fatalf("%s: %v", text, err)
		}
		c.ID = "c-" + strconv.Itoa(i+1)
		state.Corrections = append(state.Corrections, &c)
	}
	rl := must(x.g.compiler.Compile(&follow.Ordered{State: state}, r.classifiers, nil))
	x.g.current.Store(rl)
	return rl
}

// admit reserves under the request's limits, which must have room for it.
func (r *stageRig) admit(x *exchange) {
	r.Helper()
	if why, _ := x.limits.admit(x.call, x.under); why != nil {
		r.Fatalf("refused: %+v", why)
	}
}

func (r *stageRig) check(what string, got, want any) {
	r.Helper()
	if !reflect.DeepEqual(got, want) {
		r.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

// disconnectClient makes the request's client leave.
func disconnectClient(x *exchange) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	x.r = x.r.WithContext(ctx)
}

// correctAll returns a correction for all requests, with further members.
func correctAll(kind, params, members string) string {
	return fmt.Sprintf(`{"kind":%q,"params":{%s},"scope":{"all":true},"reason":"test"%s}`, kind, params, members)
}

func limitPerHour(metric string, n int64) string {
	return correctAll("rate", fmt.Sprintf(`"metric":%q,"limit":%d,"window":"1h"`, metric, n), "")
}

// sumCounted returns what is counted under the correction c-1.
func sumCounted(x *exchange) int64 {
	now := x.g.limits.Now(x.g.clock.Mono())
	return x.g.limits.Used(now, func(string) bool { return true }, 1)["c-1"].Used
}

// findRefuser returns the ID of the correction that a reason names first, or "" without a reason.
func findRefuser(why *reason) string {
	if why == nil {
		return ""
	}
	return why.refused[0].Correction.ID
}
