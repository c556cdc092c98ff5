package record

import (
	"strings"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/order"
)

// Compared describes requests that a comparison counts in the same way.
type Compared struct {
	order.CohortID
	IsAfter bool
	Prompt  order.PromptHash
	IsError bool // They failed, or the provider rejected them.
	Verdict mark.Verdict
}

// CohortCounter builds the answer to an order.CompareAsk.
type CohortCounter struct {
	order.Comparison
	keys      map[string]order.ChangedKey
	positions map[order.CohortID]int
}

// NewCohortCounter returns a counter without cohorts.
func NewCohortCounter(ask *order.CompareAsk) *CohortCounter {
	c := &CohortCounter{keys: map[string]order.ChangedKey{}, positions: map[order.CohortID]int{}}
	for _, key := range ask.Keys {
		c.keys[key.Key] = key
	}
	return c
}

// Add counts a number of requests.
func (c *CohortCounter) Add(r Compared, requests int64) {
	counts := order.ResponseCounts{Requests: requests}
	if r.Verdict != mark.Unchecked {
		counts.Checked = requests
	}
	if r.Verdict == mark.Present {
		counts.Declined = requests
	} else if r.IsError {
		counts.Failed = requests
	}
	cohort := c.findCohort(r.CohortID)
	if r.IsAfter {
		cohort.After.Add(counts)
	} else {
		cohort.Before.Add(counts)
	}
	earlier, changed, isConstant := c.keys[cohort.Key].FindConstantPrompts()
	if isConstant && r.Prompt == earlier {
		cohort.Earlier.Add(counts)
	} else if isConstant && r.Prompt == changed {
		cohort.Changed.Add(counts)
	}
}

// findCohort returns a cohort, which it adds if necessary. If there is no room, it returns a pooled one.
func (c *CohortCounter) findCohort(id order.CohortID) *order.Cohort {
	position, isKnown := c.positions[id]
	if !isKnown && len(c.Cohorts) >= order.MaxCohorts {
		id.Key = order.OtherKeys
		if id.Corrections != "" {
			id.Corrections = "some"
		}
		position, isKnown = c.positions[id]
	}
	if !isKnown {
		position = len(c.Cohorts)
		c.positions[id] = position
		c.Cohorts = append(c.Cohorts, order.Cohort{CohortID: id})
	}
	return &c.Cohorts[position]
}

// compareSides counts the requests before and after a change.
func (w *search) compareSides() *order.Comparison {
	ask := w.q.Compare
	counter := NewCohortCounter(ask)
	w.scan(func(p *profile, f found) {
		x := f.x
		if !isTraffic(p.req.Org, p.hook) || x.outcome != Served && x.outcome != Failed {
			return
		}
		changedAt := ask.At
		sender := findSender(p, counter.keys)
		if len(ask.Keys) > 0 {
			key, isListed := counter.keys[sender]
			if !isListed || !p.takesPrompt() {
				return
			}
			changedAt = key.Since
		}
		hasNewVersion := ask.Version != "" && string(f.s.namedVersion(x)) == ask.Version
		r := Compared{
			Key: sender, Corrections: strings.Join(p.corrections, ","),
			IsAfter: hasNewVersion || !time.Unix(0, f.end).Before(changedAt),
			Prompt:  x.prompt,
			IsError: x.outcome == Failed || x.call&0xffff >= 400,
			Verdict: f.s.readVerdict(x),
		}
		if user := x.first(); user != 0 {
			r.UserGroup = 1 + int(user>>8%order.UserGroups)
		}
		counter.Add(r, 1)
	})
	return &counter.Comparison
}
