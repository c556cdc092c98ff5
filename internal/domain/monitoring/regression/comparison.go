// Package regression decides whether clearly more requests are declined, or fail, than before. A Watch compares the
// requests around a changed system prompt or version. KeyRates needs no change, and finds only rises to a majority of
// declined responses. Both use the test in weigh. Doubling is the test for the other marks. The package does no I/O.
//
// Guarantees:
//   - Requests are compared only with requests of the same API key, so a shift between keys is no rise. A Watch also
//     compares only requests under the same corrections.
//   - A Watch compares a constant prompt only with the prompt that it replaces, whatever else the key sends.
//   - For a Watch, a user who sent a minority of the earlier requests cannot cause a rise alone. For KeyRates, no two
//     users can.
//   - A rise is both large and very unlikely to be chance, even though it is tested many times.
//   - The memory of KeyRates is bounded, whatever names callers invent.
package regression

import (
	"andon/order"
)

// minRepeats is how often both prompts of an API key must have been sent to be taken as constant.
const minRepeats = 3

// Sides counts the requests before and after a change.
type Sides struct {
	Before order.ResponseCounts
	After  order.ResponseCounts
}

// add adds the counts of other requests.
func (s *Sides) add(other Sides) {
	s.Before.Add(other.Before)
	s.After.Add(other.After)
}

// Comparison has what all gateways together have counted around a change.
type Comparison struct {
	Total   Sides
	IsExact bool // All requests were assigned to their side by their prompt, and none by its time.

	cohorts map[order.CohortID]Sides
}

// Compare merges the cohorts of several gateways.
func Compare(cohorts []order.Cohort) Comparison {
	byPrompt := map[string]Sides{}
	for _, cohort := range cohorts {
		sum := byPrompt[cohort.Key]
		sum.add(Sides{Before: cohort.Earlier, After: cohort.Changed})
		byPrompt[cohort.Key] = sum
	}
	c := Comparison{IsExact: true, cohorts: map[order.CohortID]Sides{}}
	for _, cohort := range cohorts {
		sides := Sides{Before: cohort.Earlier, After: cohort.Changed}
		ofKey := byPrompt[cohort.Key]
		if min(ofKey.Before.Requests, ofKey.After.Requests) < minRepeats {
			sides = Sides{Before: cohort.Before, After: cohort.After}
			c.IsExact = false
		}
		c.Total.add(sides)
		sides.add(c.cohorts[cohort.CohortID])
		c.cohorts[cohort.CohortID] = sides
	}
	return c
}

// noUserGroup makes listStrata keep all users.
const noUserGroup = -1

// listStrata returns the rates of each API key under each set of corrections, without one group of users.
func (c *Comparison) listStrata(measure Measure, omitted int) (strata []Rise) {
	sums := map[order.CohortID]Sides{}
	for id, sides := range c.cohorts {
		if id.UserGroup == omitted {
			continue
		}
		id.UserGroup = 0
		sides.add(sums[id])
		sums[id] = sides
	}
	for _, sides := range sums {
		strata = append(strata, Rise{Measure: measure, Before: measure.read(sides.Before), After: measure.read(sides.After)})
	}
	return strata
}

// findRise returns the rates of a measure, and whether it has clearly risen.
func (c *Comparison) findRise(measure Measure) (Rise, bool) {
	all := weigh(c.listStrata(measure, noUserGroup))
	if !all.shows(strongEvidence) || all.After.Events < minEvents {
		return all.Rise, false
	}
	for group := 1; group <= order.UserGroups; group++ {
		strata := c.listStrata(measure, group)
		var earlierTrials int64
		for _, s := range strata {
			earlierTrials += s.Before.Trials
		}
		isMinority := 2*earlierTrials > measure.read(c.Total.Before).Trials
		if isMinority && !weigh(strata).shows(someEvidence) {
			return all.Rise, false
		}
	}
	return all.Rise, true
}

// SuggestsRise reports whether a measure has probably risen. It needs less evidence than a case does.
func (c *Comparison) SuggestsRise(measure Measure) bool {
	return weigh(c.listStrata(measure, noUserGroup)).shows(someEvidence)
}
