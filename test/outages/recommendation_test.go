package outages

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/sim"
)

func TestRecommendation_ServesTheCallersRoutes(t *testing.T) {
	play(t, `name: big, upstream: east, price: {input_per_m: 1, output_per_m: 1}
		name: vectors, upstream: west
		name: text-embedding-idle, upstream: west
		name: coder, upstream: west
		name: unused, upstream: other
		name: small, upstream: other, price: {input_per_m: 20, output_per_m: 20}`, func(t *testing.T, w *world) {
		for _, r := range []request{chat("big"), embed("vectors"), respond("coder"), chat("small")} {
			w.expect(200, 3, r)
		}
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 24, chat("big"))
		outage := w.expectFallbacks("big", "small", "unused")
		if !strings.Contains(outage.Step.Says, "20 times") || !strings.Contains(outage.Hints[0].Says, "no recent traffic") {
			t.Errorf("the advice omits the price or the lack of traffic: %+v, %+v", outage.Step, outage.Hints)
		}
		w.expectRefusal("failover big --to vectors", "embedding model")
		w.expectRefusal("failover unused --to text-embedding-idle", "embedding model")
		w.follow(outage.Step.Action)
		w.expectOutcomes("c-1", api.Outcomes{}, false)
		w.expect(200, 28, chat("big"))
		w.expectOutcomes("c-1", api.Outcomes{Served: 28}, false)
	})
}

func TestRecommendation_EmbeddingsStayWithTheirModel(t *testing.T) {
	play(t, `name: vectors, upstream: east
		name: other-vectors, upstream: other
		name: small, upstream: other`, func(t *testing.T, w *world) {
		w.expect(200, 3, embed("other-vectors"))
		w.east.Fail("vectors", sim.Overloaded)
		w.expect(503, 24, embed("vectors"))
		w.expectFallbacks("vectors")
		w.expectRefusal("failover vectors --to other-vectors", "same_as")
	})
}

const twoRegions = `name: big, upstream: east
	name: small, upstream: other
	name: big-west, upstream: west, upstream_model: big, same_as: big`

func TestRecommendation_PrefersAnotherDeployment(t *testing.T) {
	for name, r := range map[string]request{"chat": chat("big"), "embeddings": embed("big")} {
		t.Run(name, func(t *testing.T) {
			play(t, twoRegions, func(t *testing.T, w *world) {
				w.expect(200, 3, chat("small"))
				w.east.Fail(sim.AllModels, sim.Overloaded)
				w.other.Fail(sim.AllModels, sim.Overloaded) // Only west can serve, but Andon does not know that.
				w.expect(503, 24, r)
				w.follow(w.readOutage("big", api.OutageFailing).Step.Action)
				w.expect(200, 12, r)
				w.expectOutcomes("c-1", api.Outcomes{Served: 12}, false)
			})
		})
	}
}

func TestRecommendation_SkipsStoppedFailingAndUnpricedModels(t *testing.T) {
	const price = ", price: {input_per_m: 1, output_per_m: 1}\n"
	models := "name: big, upstream: east" + price + "name: bad, upstream: west" + price + "name: down, upstream: west" + price +
		"name: unpriced, upstream: other\n" + "name: good, upstream: other" + price
	play(t, models, func(t *testing.T, w *world) {
		w.run("stop bad --except org=initech --fallback none --reason harmful --yes")
		w.run("limit big --spend 50/1d --per key --reason budget")
		w.west.Fail("down", sim.Overloaded)
		w.expect(503, 4, chat("down")) // These are too few for a case.
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 24, chat("big"))
		w.expectFallbacks("big", "good")
		w.expectRefusal("failover big --to unpriced", "no price")
		w.run("stop down --fallback none --reason harmful --yes")
		w.expectRefusal("failover big --to down", "other corrections refuse")
	})
}

const withNeighbors = `name: big, upstream: east, fallback: small
	name: small, upstream: east
	name: neighbor, upstream: east
	name: elsewhere, upstream: west`

// failNeighbor lets all models of east serve, and then the neighbor of big fail some requests.
func (w *world) failNeighbor(failure sim.Failure, count int) {
	for _, model := range []string{"big", "small", "neighbor"} {
		w.expect(200, 3, chat(model))
	}
	w.east.Fail("neighbor", failure)
	w.expect(failure.Status, count, chat("neighbor"))
}

func TestRecommendation_WithdrawalSaysNothingAboutNeighbors(t *testing.T) {
	play(t, withNeighbors, func(t *testing.T, w *world) {
		w.failNeighbor(sim.Failure{Status: 410}, 6)
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 30, chat("big"))
		if outage := w.expectFallbacks("big", "small"); strings.Contains(outage.Step.Says, "usual fallback") {
			t.Errorf("the advice doubts the fallback: %s", outage.Step.Says)
		}
	})
}

func TestRecommendation_CallsASuspicionASuspicion(t *testing.T) {
	play(t, withNeighbors, func(t *testing.T, w *world) {
		w.failNeighbor(sim.Overloaded, 24)
		w.run("failover neighbor --to elsewhere")
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 30, chat("big"))
		says := w.expectFallbacks("big", "elsewhere").Step.Says
		if !strings.Contains(says, "may be down for the usual fallback small too") {
			t.Errorf("the advice does not say why it passes over the fallback: %s", says)
		}
	})
}
