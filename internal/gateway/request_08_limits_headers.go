package gateway

import (
	"net/http"
	"strconv"
	"time"

	"andon/internal/domain/limit"
	"andon/internal/wire"
)

// rateHeaders sets the headers in which the provider reports its rate limits, so that clients
// which pace themselves by them also respect corrections. For each header, the limit with less
// capacity left counts. It changes nothing if the API has no such headers, or no rate
// correction applies to the call.
func (l *limitStage) rateHeaders(h http.Header) {
	x := l.x
	if len(l.rules) == 0 || x.wr == nil {
		return
	}
	api := x.wr.Traits()
	if api.RateHeaders == nil {
		return
	}
	now := x.g.limits.Now(x.g.clock.Mono())
	for _, r := range l.rules {
		names, ok := api.RateHeaders[r.Correction.Params.Metric]
		if !ok {
			continue
		}
		buckets, _, _ := l.ask(r, &x.call.req)
		for _, b := range buckets {
			s, _ := x.g.limits.Look(b.key, b.spec, now, 0)
			if r.Correction.IsBudget() {
				s.Limit = r.Correction.Params.Maximum()
				s.Reset = x.g.measureRestOfMonth()
			}
			if api.RateResetAt {
				tell(h, &names, s, x.g.clock.Now().Add(s.Reset).UTC().Format(time.RFC3339))
			} else {
				tell(h, &names, s, s.Reset.Round(time.Millisecond).String())
			}
		}
	}
}

// tell sets the three headers of a limit, unless they already report less capacity.
func tell(h http.Header, names *wire.RateHeaders, s limit.Status, reset string) {
	if have, err := strconv.ParseInt(h.Get(names.Remaining), 10, 64); err == nil && have <= s.Remaining {
		return
	}
	h[names.Limit] = []string{strconv.FormatInt(s.Limit, 10)}
	h[names.Remaining] = []string{strconv.FormatInt(s.Remaining, 10)}
	h[names.Reset] = []string{reset}
}
