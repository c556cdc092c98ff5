package wire

import (
	"cmp"

	"andon/order"
)

// Usage is the usage of a call as the provider reports it.
type Usage struct {
	Input  int64 // tokens, cached ones included
	Output int64 // tokens, reasoning included
	Cached int64 // the part of Input that was read from the provider's cache
	Tools  int64 // calls of tools that the provider has run, if it counts them

	CacheWrite int64 // the part of Input that was written to that cache

	order.Breakdown

	// Steps is nil unless the provider ran a model several times for this call, or ran another model. The token
	// counts above include all steps. It is a pointer so that Usage stays comparable, and the list never changes.
	Steps *[]Step
}

// Step is one run of a model within a call. Each step is priced by itself.
type Step struct {
	Model string // the provider's name for the model; "": the model of the call

	Input, Output, Cached, CacheWrite, CacheWrite1h int64 // as in Usage
}

// Most raises u's counts to those of v that are larger, and takes the tier, region and steps that v has.
// Cached stays at most Input.
func (u *Usage) Most(v *Usage) {
	u.Input = max(u.Input, v.Input)
	u.Output = max(u.Output, v.Output)
	u.Tools = max(u.Tools, v.Tools)
	u.Cached = min(max(u.Cached, v.Cached), u.Input)
	u.CacheWrite = min(max(u.CacheWrite, v.CacheWrite), u.Input)
	u.Tier = cmp.Or(v.Tier, u.Tier)
	u.Region = cmp.Or(v.Region, u.Region)
	u.Steps = cmp.Or(v.Steps, u.Steps)
	theirs := v.Counts()
	for i, count := range u.Counts() {
		*count = max(*count, *theirs[i])
	}
}
