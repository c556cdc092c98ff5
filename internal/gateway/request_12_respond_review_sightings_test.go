package gateway

import (
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
	"andon/order"
)

const laggingReviewer = `"detector":"reviewer","action":"hold","lag":1,"hold_for":"1s"`

// startPeer starts a second gateway with the same detector, upstreams and pseudonym key.
func (r *reviewRig) startPeer() *Gateway {
	peer := r.plane.start(startSim(r.T), func(c *Config) {
		c.Name = "gw-peer"
		c.Hooks = r.g.cfg.Hooks
		c.Detectors = r.g.cfg.Detectors
		c.Upstreams = r.g.cfg.Upstreams
		c.PseudonymKey = r.g.cfg.PseudonymKey
	})
	r.plane.await("the second gateway's policy", func() bool { return peer.current.Load() != nil })
	return peer
}

func withPseudonymKey(change func(*Config)) func(*Config) {
	return func(c *Config) {
		c.PseudonymKey = strings.Repeat("k", 32)
		change(c)
	}
}

// check sends a check of Claude Code.
func (r *reviewRig) check(g *Gateway, body string) string {
	return send(r.T, g, "/andon/hooks/claude-code", body).body
}

// stepInSubagent asks for a subagent's first call.
func (r *reviewRig) stepInSubagent(g *Gateway, name, tool string) answer {
	return send(r.T, g, "/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"Help."}],"user":"`+tool+`"}`,
		"Andon-Session", name, "Andon-Parent-Session", "run-1")
}

func (r *reviewRig) wantLapses(g *Gateway, want map[order.LapseCause]int64) {
	r.Helper()
	all := g.hits.Report(g.current.Load().Policy)
	got := map[order.LapseCause]int64{}
	for _, lapse := range all[r.id].Lapses {
		got[lapse.Cause] = lapse.Count
	}
	if !maps.Equal(got, want) {
		r.Errorf("the lapses are %v, want %v", got, want)
	}
}

func TestSessionFilter_KnowsThatAnotherGatewayHasSteps(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", withPseudonymKey(toCallingProvider(t)))
		peer := r.startPeer()
		r.check(r.g, promptCheck(hook.ClaudeCode, "s-1", "Tidy up."))
		r.check(peer, toolCheck(hook.ClaudeCode, "s-1", "read", "x"))
		r.plane.await("the news from the second gateway", func() bool {
			r.check(r.g, toolCheck(hook.ClaudeCode, "s-1", "send", "x"))
			return strings.HasPrefix(r.describeLastInput(), "omitted user")
		})
		r.wantLapses(r.g, map[order.LapseCause]int64{order.LapsePartial: 1})
		r.wantLapses(peer, map[order.LapseCause]int64{order.LapsePartial: 1})

		r.check(peer, promptCheck(hook.ClaudeCode, "s-2", "Stay here."))
		r.check(peer, toolCheck(hook.ClaudeCode, "s-2", "read", "x"))
		r.wantInput("user read*")
	})
}

func TestSessionFilter_ReviewsASubagentsChecksWithItsSession(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", nil)
		r.check(r.g, promptCheck(hook.ClaudeCode, "s-1", "Tidy up."))
		r.check(r.g, toolCheck(hook.ClaudeCode, "s-1", "list", "x"))
		r.check(r.g, toolCheck(hook.ClaudeCode, "s-1", "read", "x", `,"agent_id":"a-1"`))
		r.wantInput("user list read*")
		r.check(r.g, toolCheck(hook.ClaudeCode, "s-1", "send", "x"))
		r.wantInput("user list read send*")
		r.wantLapses(r.g, nil)
	})
}

func TestSessionFilter_SubagentsShareTheLag(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, laggingReviewer, "enforce", withPseudonymKey(toCallingProvider(t)))
		peer := r.startPeer()
		if got := r.stepInSubagent(r.g, "sub-0", "crash"); got.status != http.StatusOK {
			t.Fatalf("the first response got %d %s", got.status, got.body)
		}
		r.plane.await("the news at the second gateway", func() bool {
			return peer.sightings.IsElsewhere(peer.hashSighting("lag", r.id, "acme", "run-1"))
		})
		for name, got := range map[string]answer{
			"another subagent":     r.stepInSubagent(r.g, "sub-1", "crash"),
			"the main agent":       r.step("ok", "crash"),
			"at a second gateway":  r.stepInSubagent(peer, "sub-2", "crash"),
			"with another history": r.stepInSubagent(r.g, "sub-0", "crash"),
		} {
			if got.status != http.StatusServiceUnavailable {
				t.Errorf("%s: got %d %s", name, got.status, got.body)
			}
		}
		r.wantLapses(r.g, map[order.LapseCause]int64{order.LapsePassed: 1, order.LapseRefused: 3})

		r.stepInSubagent(r.g, "sub-0", "read")
		if got := r.stepInSubagent(r.g, "sub-3", "crash"); got.status != http.StatusOK {
			t.Errorf("a review that passed did not restore the lag: %d %s", got.status, got.body)
		}
	})
}

func TestSessionFilter_StoresAnOpenReviewBeforeItsResponseGoesAhead(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, laggingReviewer, "enforce", toCallingProvider(t))
		r.gate.Lock()
		defer r.gate.Unlock()
		r.step("ok", "read")
		afterCrash := t.TempDir()
		stored := must(os.ReadFile(r.g.cfg.Data + "/reviews.json"))
		must(0, os.WriteFile(afterCrash+"/reviews.json", stored, 0o600))
		restarted := r.plane.start(startSim(t), func(c *Config) {
			c.Name = "gw-restarted"
			c.Data = afterCrash
		})
		r.plane.await("the policy", func() bool { return restarted.current.Load() != nil })
		r.wantLapses(restarted, map[order.LapseCause]int64{order.LapseLost: 1})
	})
}

func TestSessionFilter_HasNoLagIfItCannotStoreAnOpenReview(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, laggingReviewer, "enforce", toCallingProvider(t))
		must(0, os.MkdirAll(r.g.cfg.Data+"/reviews.json/in-the-way", 0o700))
		if got := r.step("ok", "crash"); got.status != http.StatusServiceUnavailable {
			t.Errorf("got %d %s", got.status, got.body)
		}
	})
}

func TestSessionFilter_CountsPrechecksOfSessionsThatAvoidTheProxy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		newReviewRig(t, blockingReviewer, "enforce", withPrecheck(t)).checkPrechecksAreCounted()
	})
}

func withPrecheck(t *testing.T) func(*Config) {
	return withPseudonymKey(func(c *Config) {
		toCallingProvider(t)(c)
		c.Hooks = settings.Hooks{Agents: true, Precheck: true}
	})
}

// checkPrechecksAreCounted sends the checks of two sessions to two gateways. Only one session uses a proxy.
func (r *reviewRig) checkPrechecksAreCounted() {
	peer := r.startPeer()
	r.step("ok", "read")
	r.plane.await("the news at the second gateway", func() bool {
		return peer.sightings.IsElsewhere(peer.hashSighting("proxy", "acme", "run-1"))
	})
	for _, g := range []*Gateway{r.g, peer} {
		r.check(g, toolCheck(hook.ClaudeCode, "run-1", "read", "x"))
		r.check(g, promptCheck(hook.ClaudeCode, "run-2", "Tidy up."))
		r.wantLapses(g, nil)
		r.check(g, toolCheck(hook.ClaudeCode, "run-2", "wipe", "x"))
		r.wantLapses(g, map[order.LapseCause]int64{order.LapsePrechecked: 1})
	}
}

func TestSessionFilter_ProviderToolsAreNoLapse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", toCallingProvider(t))
		send(t, r.g, "/v1/responses", `{"model":"sim-large","input":"Tidy up.","tools":[{"type":"web_search"}],"user":"read"}`)
		r.awaitCounts(order.SessionReviews{Passed: 1, Unreviewed: 1})
		r.wantLapses(r.g, nil)
	})
}

func TestSessionFilter_TheGateOfARestorationReviewsSessions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", toCallingProvider(t))
		stages := &restoring{plane: r.plane, g: r.g}
		r.plane.mu.Lock()
		r.plane.onBeat = func(b order.Beat, _ *order.Lease) { stages.stages = b.Stages }
		r.plane.mu.Unlock()
		r.plane.issue(order.Order{Drop: []string{r.id}})
		r.plane.giveBack(`{"kind":"capability","params":{"filter":{"direction":"output","in":["session"],`+blockingReviewer+
			`}},"scope":{"all":true},"reason":"test"}`, forAll("rs-1.1"))
		want := order.StageCounts{}
		for _, c := range []struct {
			tool                      string
			checked, finds, unchecked int64
		}{{"edit", 1, 0, 0}, {"wipe", 1, 1, 0}, {"crash", 0, 0, 1}} {
			if got := r.step("ok", "read", c.tool); got.status != http.StatusOK {
				t.Fatalf("%s got %d %s", c.tool, got.status, got.body)
			}
			want.Served++
			want.Checked += c.checked
			want.Finds += c.finds
			want.Unchecked += c.unchecked
			stages.counts("rs-1.1", want)
		}
		r.wantInput("system user read tool_result crash*")
	})
}

func TestToolFilter_CountsPrechecksOfSessionsThatAvoidTheProxy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := &reviewRig{T: t, plane: newPlane(t)}
		r.g = r.plane.start(startSim(t), withPrecheck(t))
		r.id = r.plane.apply(1, `{"kind":"capability","params":{"filter":{"direction":"output","in":["tool-calls"],`+
			`"detector":"patterns","patterns":["wipe"],"action":"block"}},"scope":{"all":true},"reason":"test"}`)
		r.checkPrechecksAreCounted()
	})
}
