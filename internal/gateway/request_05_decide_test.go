package gateway

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// The same models twice: as a gateway is configured, and as the control plane describes them to the evaluator.
var (
	configuredModels = []settings.Model{
		{Name: "big", Upstream: "sim", Version: "big-2", Versions: []settings.Version{{Version: "big-1"}}, Fallback: "mid"},
		{Name: "big-med", Upstream: "sim", Base: "big"},
		{Name: "mid", Upstream: "sim", Version: "mid-2", Versions: []settings.Version{{Version: "mid-1"}}, Fallback: "small"},
		{Name: "small", Upstream: "sim", Version: "small-1"},
	}
	evaluatedModels = effect.Catalog{
		"big":     {Name: "big", Base: "big", Version: "big-2", Versions: []string{"big-1"}, Fallback: "mid"},
		"big-med": {Name: "big-med", Base: "big", Derivative: "big-med", Tuned: true, Version: "big-med", Fallback: "mid"},
		"mid":     {Name: "mid", Base: "mid", Version: "mid-2", Versions: []string{"mid-1"}, Fallback: "small"},
		"small":   {Name: "small", Base: "small", Version: "small-1"},
	}
	evaluatedKeys = []order.Key{
		{ID: "k-2", Org: "acme", User: "u-1", Tier: "gold", Attributes: []string{"app=reader"}},
		{ID: "k-3", Org: "acme", User: "u-2", Tier: "free", Attributes: []string{"app=writer", "device=d-1"}},
		{ID: "k-4", Org: "globex", User: "u-1", Tier: "free", Attributes: []string{"device=d-1"}},
		{ID: "k-5", Org: "initech"},
	}
)

// correctionSource draws corrections from few values, so that they often apply to the same requests.
type correctionSource struct{ *rand.Rand }

func (s correctionSource) one(of ...string) string { return of[s.IntN(len(of))] }

func (s correctionSource) some(of ...string) []string {
	return slices.Compact([]string{s.one(of...), s.one(of...)}[:1+s.IntN(2)])
}

func (s correctionSource) addCaller(scope *correction.Scope) {
	switch s.IntN(7) {
	case 0, 1, 2:
		scope.Orgs = s.some("acme", "globex", "initech")
	case 3:
		scope.Users = s.some("u-1", "u-2")
	case 4:
		scope.Tiers = s.some("gold", "free")
	case 5:
		scope.Attributes = s.some("app=reader", "app=writer", "device=d-1")
	case 6:
		scope.When = s.one(`org == "acme"`, `model == "mid"`, `model == "big" && tier == "free"`)
	}
}

func (s correctionSource) scope() (scope correction.Scope) {
	switch s.IntN(6) {
	case 0:
		s.addCaller(&scope)
		return scope
	case 1:
		scope.Versions = s.some("big-1", "big-2", "mid-1", "mid-2")
	default:
		scope.Models = s.some("big", "big", "big-med", "mid", "mid", "small")
	}
	if s.IntN(3) == 0 {
		s.addCaller(&scope)
	}
	return scope
}

func (s correctionSource) correction(id string) correction.Correction {
	c := correction.Correction{ID: id, Reason: "random", Scope: s.scope(), Fallback: s.one("", "", "", "", correction.NoFallback, "big", "mid", "small")}
	switch s.IntN(10) {
	case 0, 1, 2, 3, 4:
		c.Kind, c.Params.Level = correction.Stop, s.one("L1", "L2", "L3", "L3")
	case 5:
		c.Kind, c.Params.Mode = correction.Access, "block"
	case 6:
		c.Kind, c.Params.Mode = correction.Access, "allow_only"
		s.addCaller(&c.Scope)
	default:
		model := s.one("big", "mid")
		c.Kind, c.Params.Pin, c.Scope.Models, c.Scope.Versions = correction.Capability, model+s.one("-1", "-1", "-2", "-9"), []string{model}, nil
	}
	switch s.IntN(12) {
	case 0, 1:
		c.Except = new(s.scope())
	case 2:
		c.Share = 0.5
	case 3:
		c.Scope.Unknown = "include"
	case 4:
		c.Mode = correction.Shadow
	case 5, 6:
		stage := correction.Clause{Stage: id, Scope: correction.Scope{All: true}, Proven: true}
		if s.IntN(2) == 0 {
			stage.Scope = correction.Scope{Orgs: s.some("acme", "globex")}
		}
		if s.IntN(2) == 0 {
			stage.Share, stage.Seed, stage.By = 0.5, id, s.one("user", "key", "org")
		}
		c.Returned = []correction.Clause{stage}
	}
	return c
}

// valid draws corrections until it has n that compile.
func (s correctionSource) valid(firstID, n int) (all []correction.Correction) {
	for len(all) < n {
		c := s.correction(fmt.Sprint("c-", firstID+len(all)))
		if _, err := correction.Compile([]correction.Correction{c}); err == nil {
			all = append(all, c.Ordered())
		}
	}
	return all
}

// observation is what a real request got.
type observation struct {
	model, version string   // Both are empty if it was refused.
	corrections    []string // Those that the response names.
}

func observeRequest(t *testing.T, g *Gateway, key *order.Key, name, nonce string) observation {
	t.Helper()
	a := send(t, g, "/v1/chat/completions", chat(name, nonce+"\nsim: tokens=1"), "Authorization", "Bearer ak_"+key.ID)
	seen := observation{corrections: strings.Fields(strings.ReplaceAll(a.header.Get("Andon-Corrections"), ",", " "))}
	if a.status != http.StatusOK {
		return seen
	}
	var body struct {
		Model string `json:"model"`
	}
	if err := json.Unmarshal([]byte(a.body), &body); err != nil {
		t.Fatal(err)
	}
	// The provider reports the name that it was asked for, which is that of a model or of a version.
	if m := evaluatedModels[body.Model]; m != nil {
		seen.model, seen.version = m.Name, m.Version
	} else {
		seen.model, _, _ = strings.Cut(body.Model, "-")
		seen.version = body.Model
	}
	return seen
}

func listedModels(t *testing.T, g *Gateway, key *order.Key) (names []string) {
	t.Helper()
	req := must(http.NewRequest(http.MethodGet, "http://"+g.Addr()+"/v1/models", nil))
	req.Header.Set("Authorization", "Bearer ak_"+key.ID)
	resp := must(bubble.Client(t).Do(req))
	defer resp.Body.Close()
	var list struct {
		Data []struct {
			ID string `json:"id"`
		} `json:"data"`
	}
	if err := json.UnmarshalRead(resp.Body, &list); err != nil {
		t.Fatal(err)
	}
	for _, m := range list.Data {
		names = append(names, m.ID)
	}
	return names
}

// contradicts reports whether a forecast excludes what a request got.
func contradicts(impact effect.Impact, seen observation) bool {
	if seen.model == "" {
		return impact.Refused == effect.None
	}
	return impact.Refused == effect.All || !slices.Contains(impact.ServedBy, seen.model)
}

// Under random stops, blocks, allow-only corrections and pins, with fallbacks, shares, exceptions and stages,
// every answer of the evaluator must agree with what a real gateway does.
func TestEvaluator_AgreesWithARealGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		keys := slices.Clone(evaluatedKeys)
		for i := range keys {
			sum := sha256.Sum256([]byte("ak_" + keys[i].ID))
			keys[i].Hash = hex.EncodeToString(sum[:])
		}
		p.issue(order.Order{PutKeys: keys})
		g := p.start(startSim(t), func(c *Config) { c.Models = configuredModels })

		source, counts, rounds := correctionSource{rand.New(rand.NewPCG(1, 2))}, map[string]int{}, 3000
		if testing.Short() {
			rounds = 250
		}
		var ids []string
		for round := 0; round < rounds && !t.Failed(); round++ {
			active := source.valid(10*round+1, 1+source.IntN(5))
			if round%3 == 0 { // Without this, few requests would get to a fallback that is pinned.
				active = append(active, correction.Correction{ID: fmt.Sprint("c-", 10*round), Kind: correction.Stop, Reason: "random",
					Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: []string{"big"}}})
			}
			p.issue(order.Order{Put: slices.Clone(active), Drop: ids})
			p.enforced(1)
			world := effect.World{Policy: must(correction.Compile(active)), Models: evaluatedModels, Now: correction.At(time.Now())}
			snapshot := effect.Snapshot{Models: evaluatedModels}
			ids = nil
			for i := range active {
				snapshot, ids = snapshot.With(&active[i]), append(ids, active[i].ID)
			}
			key := &keys[source.IntN(len(keys))]
			caller := effect.Caller{Verified: true, Known: map[string]bool{},
				Org: key.Org, User: key.User, Key: key.ID, Tier: key.Tier, Attributes: key.Attributes}
			for d := range correction.AllDims.Each() {
				caller.Known[d.Name()] = true
			}
			enforced := slices.DeleteFunc(slices.Clone(active), func(c correction.Correction) bool { return c.Mode == correction.Shadow })
			explainer := must(effect.Explain(&caller, enforced, evaluatedModels, nil, world.Now))
			listed := listedModels(t, g, key)

			for _, name := range []string{"big", "big-1", "big-med", "mid", "mid-1", "small"} {
				asked := evaluatedModels.Model(name)
				if base, isVersion := strings.CutSuffix(name, "-1"); isVersion {
					asked = evaluatedModels.Model(base).AtVersion(name)
				}
				seen := observeRequest(t, g, key, name, fmt.Sprint(round, name))
				fail := func(format string, args ...any) {
					t.Errorf("%s asks for %s and gets %+v, but %s\nactive: %s", key.ID, name, seen, fmt.Sprintf(format, args...), must(json.Marshal(active)))
				}

				route, trial, resolved := effect.NewRoute(asked, effect.Constraints{}), effect.Trial{Request: caller.Request()}, ""
				var refusedFirstBy []*correction.Rule
				steps := 0
				if last := world.Resolve(&route, &trial, func(step effect.Step) {
					if steps++; steps == 1 {
						refusedFirstBy = slices.Clone(step.Refused)
					}
				}); last.Kind == effect.Serve {
					resolved = route.Model.Version
				}
				if resolved != seen.version {
					fail("Resolve returns %q", resolved)
				}
				if evaluatedModels[name] != nil && slices.Contains(listed, name) != (seen.model != "") {
					fail("the model list has %v", listed)
				}
				explained := explainer.Model(asked, caller.Request())[0]
				if (explained.Outcome == "refused") != (seen.model == "") || explained.Outcome == "fallback" && explained.By != seen.model {
					fail("the explanation is %+v", explained)
				}
				for _, who := range []correction.Scope{{}, {Orgs: []string{key.Org}}, {Orgs: []string{key.Org, "globex"}, Keys: []string{key.ID}}} {
					impact := snapshot.Forecast(evaluatedModels.Requests(who), nil).Impact(asked)
					if counts[fmt.Sprint("forecasts with extent ", impact.Refused)]++; contradicts(impact, seen) {
						fail("the forecast for %s is %+v", &who, impact)
					}
				}
				for _, r := range refusedFirstBy {
					if impact := snapshot.ForecastRefused(r.Correction).Impact(asked); r.Correction.Params.Pin == "" && contradicts(impact, seen) {
						fail("the forecast for the requests that %s refuses is %+v", r.Correction.ID, impact)
					}
				}
				for i := range enforced {
					c := &enforced[i]
					q := caller.Request()
					asked.Describe(&q)
					applies := must(effect.NewMatcher(c, nil)).Applies(&q) != effect.None
					if refuses := slices.ContainsFunc(refusedFirstBy, func(r *correction.Rule) bool { return r.Correction.ID == c.ID }); c.Params.Pin == "" && applies != refuses {
						fail("the matcher of %s says %v", c.ID, applies)
					}
				}

				switch {
				case seen.model == "":
					counts["refusals"]++
				case route.Fallbacks() > 0 && seen.version != evaluatedModels[seen.model].Version:
					counts["pinned fallbacks"]++
				case route.Fallbacks() > 1:
					counts["second fallbacks"]++
				}
				if len(trial.Verdict.Returned) > 0 {
					counts["requests in a stage"]++
				}
			}
		}
		t.Log(counts)
		if len(counts) < 7 || slices.Min(slices.Collect(maps.Values(counts))) < 5 {
			t.Errorf("the random corrections cover too few cases: %v", counts)
		}
	})
}

func TestModelList_LeavesOutAModelWhoseFallbackIsStoppedToo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		key := &order.Key{ID: strings.TrimPrefix(secret, "ak_")}
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		if got := listedModels(t, g, key); !slices.Equal(got, []string{"sim-large", "sim-small"}) {
			t.Errorf("while the fallback serves, the list has %v", got)
		}
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`)
		if got := listedModels(t, g, key); len(got) > 0 {
			t.Errorf("with both models stopped, the list has %v", got)
		}
	})
}
