package notice

import "time"

// LegacyTimeLayout is how releases up to f3384aa4 wrote a time in a notice. It must not change.
const LegacyTimeLayout = "2 Jan 2006, 15:04 UTC"

// legacyPromiseLine returns the line with which releases up to f3384aa4 promised the next update.
func legacyPromiseLine(nextUpdate time.Time) string {
	return "Next update: by " + nextUpdate.UTC().Format(LegacyTimeLayout)
}
