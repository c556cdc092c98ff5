package audit

import (
	"time"

	"golang.org/x/mod/sumdb/note"
)

// isOwnCheckpoint reports whether this ledger's key has signed a checkpoint. If the ledger contradicts such a
// checkpoint, it has lost entries. A gateway cannot make one up.
func (c *Service) isOwnCheckpoint(checkpoint string) bool {
	verifier, err := note.NewVerifier(c.Cfg.LedgerKey)
	if err != nil {
		return false
	}
	_, err = note.Open([]byte(checkpoint), note.VerifierList(verifier))
	return err == nil
}

// FindRollbackWitness returns a gateway that has cosigned entries which this ledger has lost, or "" if there is none.
// It ignores what was cosigned or reported before the last loss that Andon has acted on.
func (c *Service) FindRollbackWitness(lastLoss time.Time) (gateway string) {
	c.Seen.Mu.Lock()
	defer c.Seen.Mu.Unlock()
	for name, s := range c.Seen.seen {
		if s.lossProven.After(lastLoss) && s.at.After(lastLoss) && (gateway == "" || name < gateway) {
			gateway = name
		}
	}
	return gateway
}
