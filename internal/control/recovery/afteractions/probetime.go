package afteractions

import (
	"andon/api"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/ledger"
)

// probeEntryType is the type of the entries that readProbed reads.
const probeEntryType = verdict.Type

// readProbed notes for which corrections probes have succeeded, if an entry says so. A postmortem uses that only for
// its duration "probe". Whether a correction has worked comes from its assessment.
func readProbed(e ledger.Entry, x *draft.Entry) error {
	change, err := api.Read[verdict.Change](e.Body)
	if change.State == verdict.Effective {
		x.Probed = change.Corrections()
	}
	return err
}
