// Package sealing has the commands for sealing and destroying a model's weights.
package sealing

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

var (
	withdrawCustody   = words.NewVerb("custody.withdraw", "corrections", "custody", "withdraw")
	sealWeights       = words.NewVerb("custody.seal", "corrections", "custody", "seal")
	unsealWeights     = words.NewVerb("custody.unseal", "corrections", "custody", "unseal")
	closeCustody      = words.NewVerb("custody.close", "corrections", "custody", "close")
	writeCertificate  = words.NewVerb("custody.write_certificate", "corrections", "custody", "certificate")
	verifyCertificate = words.NewVerb("custody.verify_certificate", "corrections", "custody", "verify")
)

// command is one command of this package.
type command struct{ *term.Command }

// New returns the command andon corrections custody.
func New(t *term.Command) *cobra.Command {
	c := &command{t}
	return c.custodyCmd()
}
