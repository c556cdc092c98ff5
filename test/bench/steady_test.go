//go:build slow

package main

import "testing"

func TestSpendBudgets_WaitsUntilEveryCheckKeepsSkipping(t *testing.T) {
	for name, c := range map[string]struct {
		counts       [][]float64 // for each budget, its skipped prompts at the start and after each step
		steps, spent int
	}{
		"another proxy":        {nil, minWarmUpSteps, 0},
		"skips of past rounds": {[][]float64{{9, 10, 10, 11, 12}}, 4, 1},
		"one lasts longer":     {[][]float64{{0, 1, 2, 3, 4, 5}, {0, 0, 0, 0, 1, 2}}, 5, 2},
		"within the budget":    {[][]float64{{9}}, maxWarmUpSteps, 0},
	} {
		steps := 0
		var budgets []budget
		for _, counts := range c.counts {
			budgets = append(budgets, budget{name, func() (float64, error) { return counts[min(steps, len(counts)-1)], nil }})
		}
		spent, err := spendBudgets(budgets, func() error {
			steps++
			return nil
		})
		if err != nil || steps != c.steps || len(spent) != c.spent {
			t.Errorf("%s: %d spent after %d steps, want %d after %d (%v)", name, len(spent), steps, c.spent, c.steps, err)
		}
	}
}
