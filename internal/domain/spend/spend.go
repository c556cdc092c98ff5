// Package spend says what a request costs, and what it reserves under a spend limit. Limits,
// session clamps, signals, the request history and previews all price requests with it.
package spend

import (
	"math"

	"andon/internal/domain/limit"
	"andon/internal/wire"
	"andon/order"
)

// Basis is what a provider charges for on a route. The request history stores its values.
type Basis uint8

// The bases.
const (
	Tokens   Basis = iota
	Requests       // The route may report no tokens.
	Nothing        // No model runs, or the requests are counted separately, as those of a batch are.
)

// BasisOf returns the basis of an operation.
func BasisOf(op wire.Op) Basis {
	switch op {
	case wire.OpGenerate, wire.OpEmbed, wire.OpRealtime:
		return Tokens
	case wire.OpCountTokens, wire.OpListModels, wire.OpGetModel, wire.OpBatch, wire.OpFile, wire.OpStored, wire.OpAccount:
		return Nothing
	}
	return Requests
}

// Tariff prices the requests to one model on one route.
type Tariff struct {
	Price *order.Price // nil: the model has none
	Basis Basis

	// Asked holds the options that the request asks for, each with a count of at least 1. They decide the
	// reservation, and whatever the response does not report. It may be nil.
	Asked *order.Breakdown

	// Second is the price of the most expensive other model that the request names, such as an advisor. It may be nil.
	Second *order.Price

	// Models prices the steps that other models have run. It may be nil.
	Models PriceFinder `json:"-"`
}

// PriceFinder knows the prices of a provider's models.
type PriceFinder interface {
	// FindPrice returns the price of the model that the provider calls name, or nil.
	FindPrice(name string) *order.Price
}

// IsFree reports whether requests cost nothing, so that no spend limit refuses them.
func (t Tariff) IsFree() bool {
	return t.Basis == Nothing || t.Price.IsFree() && (t.Second == nil || t.Second.IsFree())
}

// IsKnown reports whether every request can be priced, whatever its response reports.
func (t Tariff) IsKnown() bool {
	switch {
	case t.Basis == Nothing || t.Price.IsFree():
		return true
	case t.Price == nil:
		return false
	case t.Basis == Tokens || t.isSearch():
		return !t.Price.OnlyPerRequest
	}
	return t.Price.PerRequest != nil || t.countImages() > 0 && (t.Price.PerImage != nil || t.Price.ImageOutputPerM != nil)
}

// Cost returns the cost in US dollars of the reported usage. If u has no input tokens, it is an estimate: the
// request then costs the estimated input tokens and u's output, at the rates that it asks for.
func (t Tariff) Cost(u wire.Usage, estimatedInput int64) (dollars float64, priced bool) {
	if t.Basis == Nothing || t.Price == nil {
		return 0, t.Price != nil
	}
	used := t.measure(&u, estimatedInput)
	if u.Steps != nil && t.Basis == Tokens {
		return t.chargeSteps(used, *u.Steps), t.IsKnown()
	}
	dollars, priced = t.Price.Charge(used)
	if u.Input == 0 && t.Second != nil {
		second, _ := t.Second.Charge(order.Consumption{Input: used.Input, Output: used.Output})
		dollars = max(dollars, second)
	}
	return dollars, priced
}

// CountBatch is Count for the requests of a batch, which have so many tokens in all.
func (t Tariff) CountBatch(input, output, longestPrompt int64) int64 {
	dollars, _ := t.Price.Charge(order.Consumption{Input: input, Output: output, LongestPrompt: longestPrompt,
		Tier: order.TierBatch})
	return countMillionths(dollars)
}

// Count is Cost in millionths of a dollar. It rounds up, because tiny requests would otherwise be free.
func (t Tariff) Count(u wire.Usage, estimatedInput int64) int64 {
	dollars, _ := t.Cost(u, estimatedInput)
	return countMillionths(dollars)
}

func countMillionths(dollars float64) int64 {
	const floatError = 1e-6
	return int64(math.Ceil(min(dollars, 1e9)*1e6 - floatError))
}

// maxReservedOutput keeps agents with large output limits from blocking each other.
const maxReservedOutput = 4096

// Reserve returns the reservation for so many tokens. All of it has to fit into the limit, unless
// output is only a guess because the request has no output limit.
func (t Tariff) Reserve(input, output int64, guessed bool) limit.Ask {
	n := max(1, t.Count(wire.Usage{Output: min(output, maxReservedOutput)}, input))
	if guessed {
		return limit.Ask{N: n, AtMost: true, Least: t.Count(wire.Usage{Output: min(output, 1)}, input)}
	}
	return limit.Ask{N: n, AtMost: true, Least: n}
}

// ChargesOutput reports whether a longer response costs more.
func (t Tariff) ChargesOutput() bool { return t.Basis == Tokens && t.priceOutput(1) > 0 }

// priceOutput returns the price of a million output tokens after so many input tokens, at the rates that the
// request asks for.
func (t Tariff) priceOutput(input int64) float64 {
	with, _ := t.Cost(wire.Usage{Output: 1e6 + 1}, input)
	without, _ := t.Cost(wire.Usage{Output: 1}, input)
	return with - without
}

// AffordableOutput returns how many output tokens an amount pays for, after the prompt. The amount is in
// millionths of a dollar. The tariff must charge for output.
func (t Tariff) AffordableOutput(amount, input int64) int64 {
	left := amount - t.Count(wire.Usage{}, input)
	tokens := int64(min(max(float64(left), 0)/t.priceOutput(input), 1<<40))
	if t.Count(wire.Usage{Output: tokens + 1}, input) <= amount { // The prompt's cost was rounded up.
		tokens++
	}
	return tokens
}
