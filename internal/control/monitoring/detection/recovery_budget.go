package detection

import (
	"andon/internal/control/execution/probes"
	"andon/internal/domain/monitoring/outage"
)

const (
	// burstTokens pays for two recoveries of a model that uses its whole output limit in every test.
	burstTokens = 2 * outage.ChecksToRecover * probes.ModelCheckTokens

	// tokensPerInterval is what the tests of one failover may use on average after that.
	tokensPerInterval = 64
)

// checkBudget bounds the output tokens that the tests of one failover use. The zero value has used none.
type checkBudget struct {
	used int64 // less tokensPerInterval for each interval since
}

// spendTokens counts the output of a round of tests, and returns the number of intervals until the next round.
func (b *checkBudget) spendTokens(tokens int64) (intervals int64) {
	b.used += tokens
	excess := b.used - burstTokens
	intervals = max(1, (excess+tokensPerInterval-1)/tokensPerInterval)
	b.used = max(0, b.used-intervals*tokensPerInterval)
	return intervals
}
