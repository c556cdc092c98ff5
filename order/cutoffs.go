package order

import "time"

// Cutoffs divides the request records of each named gateway by the time at which they ended. ClickHouse answers for
// those before the gateway's cutoff, and the gateway for the rest. So a zero time leaves all records to the gateway.
type Cutoffs map[string]time.Time
