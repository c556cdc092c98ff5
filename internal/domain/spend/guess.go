package spend

import (
	"andon/internal/wire"
	"andon/order"
)

// The tokens that are reserved for work whose size a request does not show.
const (
	guessedPrompt = 128_000
	guessedAdvice = 16_000
)

// GuessAdvice returns what to reserve for the work of the second model, which reads the whole conversation each
// time that it is consulted. t.Second must not be nil.
func (t Tariff) GuessAdvice(input int64) int64 {
	dollars, _ := t.Second.Charge(order.Consumption{Input: max(input, guessedPrompt), Output: guessedAdvice})
	return countMillionths(dollars)
}

// GuessStoredPrompt returns what to reserve for a stored conversation of unknown size that precedes the input.
func (t Tariff) GuessStoredPrompt(input int64) int64 {
	return max(0, t.Count(wire.Usage{}, input+guessedPrompt)-t.Count(wire.Usage{}, input))
}

// GuessImages returns how much more the reserved output costs if it is images. A model with a rate for image
// output can draw without being asked to.
func (t Tariff) GuessImages(input, output int64) int64 {
	if t.Price == nil || t.Price.ImageOutputPerM == nil {
		return 0
	}
	written := wire.Usage{Output: min(output, maxReservedOutput)}
	drawn := written
	drawn.ImageOutput = written.Output
	return max(0, t.Count(drawn, input)-t.Count(written, input))
}
