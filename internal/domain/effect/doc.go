// Package effect is the one evaluator of corrections. Package correction decides about one request to
// one model. This package answers the questions that go beyond that:
//
//   - Which model finally serves a request? [World.Resolve] follows pins and fallbacks. A gateway takes
//     the same steps one at a time, with [World.Next] and [Route.FallBack], because filters and limits
//     can intervene between them.
//   - Whom does a correction affect? A [Population] is the set of requests that it applies to. A
//     [Forecast] tells what happens to a population, and an [Explainer] to a caller who is partly known.
//   - What can an endpoint do? A [Channel] limits the route of a request behind Envoy or LiteLLM, or in a
//     maker's own format on a cloud. A [Gap] tells how a gateway departs from a correction as a result.
//     At an agent's hook, [Channel.FindCheckEffect] tells what a correction does to a check.
//   - How do two corrections compare? See [Compare].
//
// No other package follows fallbacks or pins, so a preview, a notice or a proof cannot disagree with a
// gateway. A test in test/repository checks that.
//
// The package is pure: it does no I/O and reads no clock. Next and Resolve take no lock, and only a request that goes
// to a fallback allocates. Forecasts are about plain requests. They leave out what depends on a request's content or on
// counters, such as disabled features, filters and rate limits.
package effect
