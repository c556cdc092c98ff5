package usage

import (
	"maps"
	"slices"
	"time"

	"andon/internal/lib/timex"
	"andon/signaltype"
)

// This file has the fixed rule for API keys without a baseline. A key's last ten minutes must exceed three amounts: ten
// times its own busiest earlier ten minutes, the busiest ten minutes of any other key, and a minimum. If most of them
// went to a model that the key has never used, the other keys do not matter.

const (
	runawayMinutes = 10
	runawayFactor  = 10
	quietMinutes   = 20 // after the first request, in which every key is new
	settledMinutes = 5  // for which a key must have been in use before a model can be new to it

	minRunawaySpend  = 20 * signaltype.Unit
	minRunawayTokens = 5_000_000 // of models without a price

	maxModels     = 32 // of one key; beyond that, no model is new to it
	minutesPerDay = 24 * 60
)

// Bill is what requests have used.
type Bill struct {
	Tokens   int64
	Unpriced int64 // the tokens that have no price
	Spend    int64 // millionths of a dollar
}

func (b Bill) add(more Bill) Bill {
	sum := Amounts{b.Tokens, b.Unpriced, b.Spend}.add(Amounts{more.Tokens, more.Unpriced, more.Spend})
	return Bill{Tokens: sum[0], Unpriced: sum[1], Spend: sum[2]}
}

func (b Bill) raise(to Bill) Bill {
	return Bill{Tokens: max(b.Tokens, to.Tokens), Unpriced: max(b.Unpriced, to.Unpriced), Spend: max(b.Spend, to.Spend)}
}

// Runaways is the state of the fixed rule. Minutes are numbered from 1970.
type Runaways struct {
	Began   int64 // the minute of the first request
	Keys    map[caller]*recentBills
	Changed map[caller]bool // since the last check
	Tidied  int64           // the minute in which idle keys were last forgotten
}

// recentBills is the use of one API key.
type recentBills struct {
	First   int64            // the minute of its first request
	Models  map[string]int64 // the same for each model
	Minutes []minuteBill     // of the last twenty minutes, oldest first
	Peak    Bill             // the busiest ten minutes before the last ten, without those that were reported

	LastOver int64 // the last minute in which the rule held
	Reported Bill  // the busiest ten minutes that were reported
	NextNews int64 // the first minute in which it may be reported again
}

type minuteBill struct {
	Number int64
	Bill
	NewModels Bill // the part that went to models which the key has just begun to use
}

// AddBill counts what an API key has used of a model, for the fixed rule.
func (d *Detector) AddBill(at time.Time, org, key, model string, used Bill) {
	r := &d.Runaways
	who := caller{org, key}
	minute := at.Unix() / 60
	if key == "" || used == (Bill{}) || minute <= 0 {
		return
	}
	if r.Keys == nil {
		r.Keys = map[caller]*recentBills{}
	}
	if r.Changed == nil {
		r.Changed = map[caller]bool{}
	}
	if r.Began == 0 || minute < r.Began {
		r.Began = minute
	}
	bills := r.Keys[who]
	if bills == nil && len(r.Keys) >= MaxCallers {
		d.Skipped++
		return
	}
	// If the clock was set back, the minutes from the future must not silence the rule.
	if bills == nil || bills.findLastMinute() > minute+minutesPerDay {
		bills = &recentBills{First: minute, Models: map[string]int64{}}
		r.Keys[who] = bills
	}
	bills.add(minute, model, used)
	r.Changed[who] = true
}

func (b *recentBills) findLastMinute() int64 {
	if len(b.Minutes) == 0 {
		return b.First
	}
	return b.Minutes[len(b.Minutes)-1].Number
}

func (b *recentBills) add(minute int64, model string, used Bill) {
	b.learnUntil(minute)
	if _, isKnown := b.Models[model]; !isKnown && len(b.Models) < maxModels {
		b.Models[model] = minute
	}
	i, exists := slices.BinarySearchFunc(b.Minutes, minute, func(m minuteBill, number int64) int { return int(m.Number - number) })
	if !exists {
		b.Minutes = slices.Insert(b.Minutes, i, minuteBill{Number: minute})
	}
	m := &b.Minutes[i]
	m.Bill = m.add(used)
	if first := b.Models[model]; first >= b.First+settledMinutes && minute < first+runawayMinutes {
		m.NewModels = m.NewModels.add(used)
	}
}

// learnUntil raises the peak by all ten minutes that lie before the ten which end with a minute, and drops the minutes
// that no later sum needs.
func (b *recentBills) learnUntil(minute int64) {
	if minute <= b.findLastMinute() {
		return
	}
	for _, m := range b.Minutes {
		wasReported := m.Number < b.LastOver+runawayMinutes
		if m.Number <= minute-runawayMinutes && m.Number > b.findLastMinute()-runawayMinutes && !wasReported {
			sum, _ := b.sumUntil(m.Number)
			b.Peak = b.Peak.raise(sum)
		}
	}
	b.Minutes = slices.DeleteFunc(b.Minutes, func(m minuteBill) bool { return m.Number <= minute-2*runawayMinutes })
}

// sumUntil returns the use of the ten minutes that end with a minute, and the part of it that went to new models.
func (b *recentBills) sumUntil(minute int64) (sum, newModels Bill) {
	for _, m := range b.Minutes {
		if m.Number > minute-runawayMinutes && m.Number <= minute {
			sum = sum.add(m.Bill)
			newModels = newModels.add(m.NewModels)
		}
	}
	return sum, newModels
}

func (b *recentBills) accept() {
	b.Peak = b.Peak.raise(b.Reported)
	b.Reported = Bill{}
	b.LastOver = 0
}

// findBusiest returns the busiest ten minutes that were not reported, including the last ones.
func (b *recentBills) findBusiest() Bill {
	busiest := b.Peak
	for _, m := range b.Minutes {
		if m.Number >= b.LastOver+runawayMinutes {
			sum, _ := b.sumUntil(m.Number)
			busiest = busiest.raise(sum)
		}
	}
	return busiest
}

// checkRunaways applies the fixed rule to the keys that have been used since the last call.
func (d *Detector) checkRunaways(now time.Time) (found []Finding) {
	r := &d.Runaways
	for who := range r.Changed {
		bills := r.Keys[who]
		minute := bills.findLastMinute()
		if minute < r.Began+quietMinutes || d.isEstablished(who) {
			continue
		}
		f, isOver := r.applyRule(who, minute)
		if !isOver {
			continue
		}
		sum, _ := bills.sumUntil(minute)
		bills.LastOver = minute
		bills.Reported = bills.Reported.raise(sum)
		wasJustReported := d.Callers[who] != nil && d.Callers[who].Last < d.Callers[who].NextReport
		if minute >= bills.NextNews && !wasJustReported {
			bills.NextNews = minute + 60
			f.At = timex.Earlier(time.Unix((minute+1)*60, 0), timex.Later(now, time.Unix(minute*60, 0))).UTC()
			found = append(found, d.report(who, f))
		}
	}
	clear(r.Changed)
	r.forgetIdle(now.Unix() / 60)
	return found
}

func (d *Detector) isEstablished(who caller) bool {
	h := d.Callers[who]
	if h == nil {
		return false
	}
	_, established := h.computeCurrentBaseline()
	return established
}

// applyRule judges a key's ten minutes that end with a minute.
func (r *Runaways) applyRule(who caller, minute int64) (f Finding, isOver bool) {
	bills := r.Keys[who]
	sum, newModels := bills.sumUntil(minute)
	var pick func(Bill) int64
	switch {
	case sum.Spend > minRunawaySpend && sum.Spend/runawayFactor > bills.Peak.Spend:
		pick = func(b Bill) int64 { return b.Spend }
		f = Finding{Metric: signaltype.Spend, Used: float64(sum.Spend) / signaltype.Unit, Usual: float64(bills.Peak.Spend) / signaltype.Unit}
	case sum.Unpriced > minRunawayTokens && sum.Tokens/runawayFactor > bills.Peak.Tokens:
		pick = func(b Bill) int64 { return b.Tokens }
		f = Finding{Metric: signaltype.Tokens, Used: float64(sum.Tokens), Usual: float64(bills.Peak.Tokens)}
	default:
		return f, false
	}
	f.Rule = Runaway
	if 2*pick(newModels) > pick(sum) || bills.LastOver > minute-runawayMinutes {
		return f, true
	}
	for other, otherBills := range r.Keys {
		if other != who && pick(otherBills.findBusiest()) >= pick(sum) {
			return f, false
		}
	}
	return f, true
}

// forgetIdle deletes the keys that have not been used for as long as a baseline lasts, once a day.
func (r *Runaways) forgetIdle(minute int64) {
	if minute/minutesPerDay != r.Tidied/minutesPerDay {
		r.Tidied = minute
		maps.DeleteFunc(r.Keys, func(_ caller, b *recentBills) bool { return b.findLastMinute() < minute-baselineDays*minutesPerDay })
	}
}
