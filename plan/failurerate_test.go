package plan

import (
	"slices"
	"strings"
	"testing"
)

func TestParseFailureRate(t *testing.T) {
	for text, want := range map[string]FailureRate{
		"1%": 0.01, "0.01": 0.01, " 0.7 %": 0.007, "0.02%": 0.0002, "50%": 0.5,
		"": 0, "0": 0, "1": 0, "5": 0, "-1%": 0, "51%": 0, "0.01%": 0, "NaN": 0, "%": 0, "low": 0,
	} {
		got, err := ParseFailureRate(text)
		if got != want || (err != nil) != (want == 0) {
			t.Errorf("%q gives %v and %v, want %v", text, got, err, want)
		}
	}
}

func TestFailureRate_RunsAreTheFewestThatShowIt(t *testing.T) {
	for rate, want := range map[FailureRate]int{0.05: 59, 0.01: 299, 0.5: 5, minFailureRate: 14978} {
		runs := rate.Runs()
		if runs != want || FailureBound(runs) > rate || FailureBound(runs-1) <= rate {
			t.Errorf("%s needs %d runs, which show %s; want %d", rate, runs, FailureBound(runs), want)
		}
	}
}

func TestMaxFailureRates_LoadAndApplyToWorseIncidents(t *testing.T) {
	loaded := loadText(t, goodPlan+"max_failure_rates: {2: 1%, 3: 0.02}\n")
	data, err := loaded.Canonical()
	if err != nil || !strings.Contains(string(data), `"max_failure_rates":{"2":0.01,"3":0.02}`) {
		t.Fatalf("%v: %s", err, data)
	}
	p, err := Parse(data)
	if err != nil {
		t.Fatal(err)
	}
	for severity, want := range map[int]FailureRate{1: 0.01, 2: 0.01, 3: 0.02, 4: 0} {
		if got := p.MaxFailureRate(severity); got != want {
			t.Errorf("severity %d has the rate %s, want %s", severity, got, want)
		}
	}
}

func TestMaxFailureRates_Faults(t *testing.T) {
	for text, want := range map[string]string{
		"{5: 1%}":        "must be 1, 2, 3 or 4",
		"{SEV-1: 1%}":    "whole number",
		"{1: 1}":         "not a failure rate",
		"{1: 0}":         "not a failure rate",
		"{1: 2%, 2: 1%}": "looser than the 1%",
		"{1: 1%}\nevaluations: {calls: 200, for: 1h, dollars: 5}": "needs 299 runs",
	} {
		_, err := Load(folder("plan.yaml", goodPlan+"max_failure_rates: "+text+"\n"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %q", text, err, want)
		}
	}
}

func TestMaxFailureRates_InvalidEntryCausesNoOtherFault(t *testing.T) {
	_, err := Load(folder("plan.yaml", goodPlan+"max_failure_rates: {1: 2%, 3: x, 7: 1%}\n"))
	if err == nil || strings.Contains(err.Error(), "looser") {
		t.Errorf("the error is %v", err)
	}
}

func TestMaxFailureRates_WhatLoosens(t *testing.T) {
	load := func(rates string) *Plan {
		if rates == "" {
			return loadText(t, goodPlan)
		}
		return loadText(t, goodPlan+"max_failure_rates: "+rates+"\nevaluations: {for: 1h, dollars: 5}\n")
	}
	for _, c := range []struct {
		before, after string
		loosens       bool
	}{
		{"", "{1: 1%}", false}, {"{1: 2%}", "{1: 1%}", false}, {"", "{4: 20%}", true},
		{"{1: 1%}", "{1: 2%}", true}, {"{1: 1%}", "", true}, {"{1: 1%, 2: 2%}", "{1: 1%}", true},
	} {
		loosens := slices.ContainsFunc(Diff(load(c.before), load(c.after)), func(change Change) bool {
			return strings.HasPrefix(change.Field, "max_failure_rates") && change.Loosens != ""
		})
		if loosens != c.loosens {
			t.Errorf("from %q to %q loosens: %t", c.before, c.after, loosens)
		}
	}
}
