package record

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/spend"
	"andon/internal/wire"
	"andon/order"
)

// billable reports whether a model worked on the call. Counting tokens and reading a stored
// response report tokens without using any.
func (x *row) billable(p *profile) bool {
	in, out, _ := x.used()
	switch {
	case p.counts || p.hook != "" || x.flags&flagUnused != 0:
		return false
	case p.basis == spend.Requests:
		return in+out > 0 || x.outcome == Served || x.outcome == Fallback
	case !p.req.Generates || !p.req.Brings: // An embedding has only input. Output is that of a stored response.
		return in > 0 && out == 0
	case x.outcome == Refused || x.outcome == Limited || x.outcome == Failed:
		return in+out > 0
	}
	return true
}

// chargeOf returns what a call has used and cost, at the current prices.
func (r *Recorder) chargeOf(p *profile, f found) spend.Charge {
	if !f.x.billable(p) {
		return spend.Charge{}
	}
	return f.charge(r.tariffOf(p))
}

// chargeOf is Recorder.chargeOf for a search, which looks up the prices of each profile once.
func (w *search) chargeOf(p *profile, f found) spend.Charge {
	if !f.x.billable(p) {
		return spend.Charge{}
	}
	tariff := w.tariffs[p]
	if tariff == nil {
		tariff = new(w.recorder.tariffOf(p))
		w.tariffs[p] = tariff
	}
	return f.charge(*tariff)
}

// charge returns the cost of a billable call.
func (f found) charge(tariff spend.Tariff) spend.Charge {
	used := f.s.applyOptions(&tariff, f.x)
	return tariff.Charge(used, int64(f.x.in))
}

// oneImage stands for the options of a request for images whose number is not known.
var oneImage = order.Breakdown{Images: 1}

// tariffOf returns the current prices of the model that served a profile's calls.
func (r *Recorder) tariffOf(p *profile) (tariff spend.Tariff) {
	if r.cfg.Tariff != nil {
		tariff = r.cfg.Tariff(p.findPricedModel())
	}
	tariff.Basis = p.basis
	if p.basis == spend.Requests && p.req.Features&correction.ImageOutput != 0 {
		tariff.Asked = &oneImage
	}
	return tariff
}

// findPricedModel returns the model that served a profile's calls.
func (p *profile) findPricedModel() (model, derivative, version string) {
	if p.served != "" {
		return p.served, p.derivative, p.servedVersion
	}
	return p.name, p.req.Derivative, p.req.Version
}

// findLatency returns a call's Facts.Latency. Only served calls count, because quick refusals would hide a slow model.
func (x *row) findLatency(p *profile) uint16 {
	if x.outcome != Served && x.outcome != Fallback || !x.billable(p) {
		return 0
	}
	return uint16(order.FindLatencyBucket(time.Duration(x.end()-x.at).Milliseconds()) + 1)
}

// applyOptions gives the tariff the options that a call asked for, and returns the call's usage.
func (s *segment) applyOptions(tariff *spend.Tariff, x *row) wire.Usage {
	used, asked := s.readUsage(x)
	tariff.Asked = cmp.Or(asked, tariff.Asked)
	return used
}

// sumUsage adds up the calls that match a search.
func (w *search) sumUsage() *order.RecordedUsage {
	ask := w.q.Usage
	sums := NewUsageSums(ask, w.busiestNames())
	w.scan(func(p *profile, f found) {
		w.total++
		if w.q.Who != "" { // The callers tell the control plane whether this is a lookup by name.
			w.count(p, f)
		}
		call := UsageGroup{Name: p.usageName(ask.By), Kind: f.x.findKind(p), Latency: f.x.findLatency(p), Requests: 1}
		if ask.Slot > 0 {
			call.Slot = int((f.end-w.slotStart)/int64(time.Second)) / ask.Slot
		}
		call.Charge = w.chargeOf(p, f)
		sums.Add(&call)
	})
	return sums.Finish()
}

// busiestNames returns the names by which usage is grouped, the one with the most calls first.
func (w *search) busiestNames() []string {
	if w.q.Usage.By == "" {
		return []string{""}
	}
	calls := map[string]int{}
	deadline := w.deadline
	w.deadline = deadline.Add(-w.budget * 3 / 5) // The sums need a second, slower scan.
	w.scan(func(p *profile, _ found) { calls[p.usageName(w.q.Usage.By)]++ })
	w.deadline = deadline
	if w.change != nil {
		w.changeCounts.Uncertain = 0 // The second scan counts them again.
	}
	if w.unchecked != nil {
		*w.unchecked = 0
	}
	if w.toolsIncomplete != nil {
		*w.toolsIncomplete = 0
	}
	return slices.SortedFunc(maps.Keys(calls), func(a, b string) int { return cmp.Or(calls[b]-calls[a], cmp.Compare(a, b)) })
}

func (p *profile) usageName(by string) string {
	switch by {
	case "org":
		return valid(p.req.Org)
	case "key":
		return p.req.Key
	case "model":
		return p.name
	}
	return ""
}
