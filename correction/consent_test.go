package correction

import "testing"

func TestNeedsConsent_SpendLimitThatBecomesAStop(t *testing.T) {
	t.Parallel()
	limit := Correction{Kind: Rate, Params: Params{Metric: MetricSpend, Amount: "50"}, Scope: Scope{All: true}}
	if !limit.NeedsConsent(nil) {
		t.Error("a spend limit without prices stops everything on an older gateway, but needs no consent")
	}
	if limit.NeedsConsent(KnownNeeds()) {
		t.Error("a current gateway needs consent")
	}
	priced, shadow := limit, limit
	priced.SubstituteTokens, shadow.Mode = 1000, Shadow
	if priced.NeedsConsent(nil) || shadow.NeedsConsent(nil) {
		t.Error("a token limit or a shadow needs consent")
	}
}
