package api

import (
	"slices"

	"andon/order"
)

// LetsThrough reports whether the gateway has a gap through which forbidden requests or responses can pass. With any
// other gap, it only refuses requests that the correction means to change or to reroute.
func (p PointEffect) LetsThrough() bool {
	return slices.ContainsFunc(p.Missing, func(c order.Capability) bool { return c != order.CanRewrite && c != order.CanReroute })
}

// OpenGaps is Gaps for only the gateways that let something through.
func (e Effect) OpenGaps() (gaps []string) {
	for _, p := range e.Points {
		if p.LetsThrough() {
			gaps = append(gaps, p.Gap)
		}
	}
	return gaps
}
