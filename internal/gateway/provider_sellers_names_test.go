package gateway

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// possibleEntries are entries whose names compete with each other.
var possibleEntries = []settings.Model{
	{Name: "claude-x-aws", Upstream: "aws", UpstreamModel: awsID},
	{Name: "claude-x-old", Upstream: "aws", UpstreamModel: "anthropic.claude-x-20250101-v1:0"},
	{Name: "claude-x-vertex", Upstream: "google", UpstreamModel: "claude-x@20260101"},
	{Name: "claude-x@20270101", Upstream: "google"},
	{Name: "cloud", Upstream: "google", UpstreamModel: "claude-x@default", Aliases: []string{"claude-x"}},
	{Name: "claude-x", Upstream: "aws", UpstreamModel: "anthropic.claude-x-20240101-v1:0"},
	{Name: "helpdesk", Upstream: "aws", UpstreamModel: awsProfile, SameAs: "claude-x"},
	{Name: "claude-x", Upstream: "direct"},
	{Name: "claude-x", Upstream: "direct", Version: "claude-x-20260101"},
	{Name: "claude-x", Upstream: "direct", SameAs: "other"},
	{Name: "claude-x-20260101", Upstream: "direct"},
	{Name: "claude-x-20250101", Upstream: "direct", SameAs: "claude-x"},
	{Name: "direct", Upstream: "direct", UpstreamModel: "claude-x-20260101"},
	{Name: "claude", Upstream: "direct", Aliases: []string{"claude-x"}},
	{Name: "versioned", Upstream: "direct", UpstreamModel: "v", Version: "claude-x-20260101"},
	{Name: "other", Upstream: "direct"},
}

// listStopped returns the entries that a stop covers. With isTyped, its names are read as those of an operator.
func listStopped(k *catalog.Catalog, scope correction.Scope, isTyped bool) (names []string) {
	stop := []correction.Correction{{ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: scope, Reason: "test"}}
	if isTyped {
		stop = k.ResolveEmergency(order.Emergency{Corrections: stop}).Corrections
	}
	policy := must(correction.Compile(stop))
	for _, m := range k.Models {
		var request correction.Request
		var verdict correction.Verdict
		m.Describe(&request)
		policy.Decide(&request, correction.Span{}, &verdict)
		if !verdict.Allowed() {
			names = append(names, m.Name)
		}
	}
	return names
}

func TestSellers_AnEntryNeverFreesOthersFromAStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k, random := startClouds(t), rand.New(rand.NewPCG(42, 1))
		scopes := []correction.Scope{{Models: []string{"claude-x-2026-01-01"}}, {Versions: []string{"claude-x-20260101"}},
			{Models: []string{"claude-x"}, Versions: []string{"claude-x-20250101"}}}
		for _, m := range possibleEntries {
			scopes = append(scopes, correction.Scope{Models: []string{m.Name}})
		}
		for range 40 {
			var entries []settings.Model
			var before *catalog.Catalog
			for _, i := range random.Perm(len(possibleEntries))[:6] {
				added := possibleEntries[i]
				cfg := k.reconfigured(func(c *Config) {
					sellEverywhere(c)
					c.Models = slices.Insert(slices.Clone(entries), random.IntN(len(entries)+1), added)
				}, k.sim.URL())
				if slices.ContainsFunc(cfg.Gateway.Check(), func(f correction.FieldError) bool { return strings.HasPrefix(f.Field, "models") }) {
					continue
				}
				next := must(k.g.newCatalog(cfg, nil))
				for _, scope := range scopes {
					others := slices.DeleteFunc(listStopped(next, scope, false), func(name string) bool { return name == added.Name })
					isFreed := func(name string) bool { return !slices.Contains(others, name) }
					if before != nil && slices.ContainsFunc(listStopped(before, scope, false), isFreed) {
						t.Fatalf("adding %+v to %+v changes a stop of %v %v to %v", added, entries, scope.Models, scope.Versions, others)
					}
				}
				whole := listStopped(next, correction.Scope{Models: []string{"claude-x"}}, true)
				dated := listStopped(next, correction.Scope{Models: []string{"claude-x-20260101"}}, true)
				for _, m := range next.Models {
					if m.Endpoint.UsesCloudIDs() && (!slices.Contains(whole, m.Name) || m.Version == "claude-x-20260101" && !slices.Contains(dated, m.Name)) {
						t.Fatalf("among %+v, %s does not answer to its model's names: %v, %v", cfg.Models, m.Name, whole, dated)
					}
				}
				entries, before = cfg.Models, next
			}
			if before == nil {
				t.Fatal("no configuration was valid")
			}
		}
	})
}

func TestSellers_AddingTheMakersEntryKeepsAStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t, withoutDirectEntry)
		k.during(hardStop, "claude-x", func(id string) {
			err := k.g.Reload(t.Context(), k.reconfigured(func(c *Config) { sellEverywhere(c); c.Models[6].Name = "claude-x-20260101" }, k.sim.URL()))
			if err != nil {
				t.Fatal(err)
			}
			k.expect(424, id, "/model/claude-x-aws/converse", converseHello)
		})
		for name, want := range map[string]string{"claude-x": "[claude-x-aws claude-x-vertex helpdesk claude-x-20260101]", "claude-x-aws": "[claude-x-aws]"} {
			if got := listStopped(k.g.catalog(), correction.Scope{Models: []string{name}}, true); fmt.Sprint(got) != want {
				t.Errorf("a new stop of %s covers %v, want %s", name, got, want)
			}
		}
	})
}

func TestRestart_ReportsAModelThatEscapedACorrection(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s, data := newPlane(t), startSim(t), t.TempDir()
		start := func(change func(*Config)) (*Gateway, func()) {
			return p.launch(s, func(c *Config) { sellEverywhere(c); change(c); c.Data = data })
		}
		g, stop := start(func(*Config) {})
		id := p.apply(1, `{`+hardStop+`,"scope":{"models":["claude-x","llama-x"]},"reason":"test"}`)
		if notice := g.notice(); notice != "" {
			t.Errorf("before any change: %q", notice)
		}
		stop()
		unlink := func(c *Config) { c.Models[2].SameAs, c.Models[0].Name = "", "renamed" }
		for _, tc := range []struct {
			change func(*Config)
			want   string
		}{{unlink, "helpdesk"}, {unlink, "helpdesk"}, {func(*Config) {}, ""},
			{func(c *Config) { c.Models[6].Name, c.Models[6].UpstreamModel = "claude", "claude-x" }, ""}} {
			g, stop = start(tc.change)
			if notice := g.notice(); tc.want == "" && notice != "" || tc.want != "" && !strings.HasPrefix(notice, "correction "+id+" no longer applies to "+tc.want+",") {
				t.Errorf("got %q, want a notice about %q", notice, tc.want)
			}
			var beat order.Beat
			if (enforcer{g}).Describe(&beat); strings.Join(beat.Escaped, " ") != map[bool]string{true: id}[tc.want != ""] {
				t.Errorf("the heartbeat lists %v as escaped", beat.Escaped)
			}
			stop()
		}
		g, stop = start(unlink)
		defer stop()
		p.lift(1, id)
		p.await("the notice to end", func() bool { return g.notice() == "" })
	})
}
