package reconcile

import (
	"bytes"

	"andon/internal/control/core"
	"andon/ledger"
)

// repeated begins the reason of a revocation that is repeated after a restore. Entries of several types and of every
// release hold it, so it is part of the stored format and must not be reworded.
const repeated = "repeated after a restore; first at "

func isRepeated(e ledger.Entry) bool {
	return e.Actor == core.System && bytes.Contains(e.Body, []byte(repeated))
}
