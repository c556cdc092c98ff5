package sealing

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/domain/execution/custody"
	"andon/internal/ops"
)

// stepCmds returns the commands that change a custody record.
func (c *command) stepCmds() []*cobra.Command {
	return []*cobra.Command{
		c.addCopyCmd(),
		c.declareInventoryCmd(),
		c.transferCopyCmd(),
		c.markOutOfControlCmd(),
		c.acceptTransferCmd(),
		c.recordCredentialCmd(),
		c.proposeCmd(),
		c.approveCmd(),
		c.withdrawCmd(),
		c.sealCmd(),
		c.unsealCmd(),
		c.checkLegalHoldCmd(),
		c.destroyCopyCmd(),
		c.witnessCmd(),
		c.closeCmd(),
	}
}

func (c *command) addCopyCmd() *cobra.Command {
	var body custody.CopyStep
	s := c.newStep("copy CASE --kind weights --location … --holder … --digest sha256:…",
		"Add a copy of the model's weights to the inventory",
		`copy case-1 --kind backup --location "tape 7" --holder acme --digest sha256:…`)
	s.addRequired(&body.Kind, "kind", "kind of copy: weights, checkpoint, replica, backup or partner")
	s.addRequired(&body.Location, "location", "where the copy is stored")
	s.addRequired(&body.Holder, "holder", "team or organization that has the copy")
	var since string
	s.addOptional(&since, "since", "date or time when you lost control of the copy, if you did")
	s.addCheck(func() (err error) {
		body.Since, err = parseSince(since)
		return err
	})
	s.addOptional(&body.Known, "known", "how you learned that you lost control of the copy")
	const digestHelp = "SHA-256 hash of the copy, as sha256:HEX"
	s.addOptional(&body.Digest, "digest", digestHelp)
	s.addCheck(func() error {
		if since != "" { // Nobody may be able to compute the hash of a copy that is out of control.
			return nil
		}
		return c.Need(&body.Digest, "--digest", digestHelp)
	})
	return s.build(1, func(args []string) stepRequest {
		return ops.Send(ops.AddCopy, body, args[0])
	})
}

func (c *command) declareInventoryCmd() *cobra.Command {
	var body custody.InventoryStep
	s := c.newStep("inventory CASE --none partner,… --statement TEXT",
		"Declare that the inventory lists every copy of the model",
		`inventory case-1 --none partner,replica --statement "The inventory is complete."`)
	s.addRequired(&body.Statement, "statement", "your statement that no other copies exist")
	s.cmd.Flags().StringSliceVar(&body.None, "none", nil, "kinds of copies that do not exist for this model, such as replica,partner")
	return s.build(1, func(args []string) stepRequest {
		return ops.Send(ops.DeclareInventory, body, args[0])
	})
}

func (c *command) transferCopyCmd() *cobra.Command {
	var body custody.TransferStep
	s := c.newStep("transfer CASE COPY --to OPERATOR --holder … --location … --seal …",
		"Hand a copy of the model to another operator for safekeeping",
		`transfer case-1 m-1 --to lead-1 --holder vault --location "safe 3" --seal 17`)
	s.addRequired(&body.To, "to", "name or ID of the operator who receives the copy")
	s.addRequired(&body.Holder, "holder", "team or organization that will keep the copy")
	s.addRequired(&body.Location, "location", "where the copy will be stored")
	s.addRequired(&body.Seal, "seal", "number of the physical seal, or ID of the key, that secures the copy")
	return s.build(2, func(args []string) stepRequest {
		body.Copy = args[1]
		return ops.Send(ops.OfferTransfer, body, args[0])
	})
}

func (c *command) markOutOfControlCmd() *cobra.Command {
	var body custody.OutStep
	s := c.newStep("out-of-control CASE COPY --since DAY --known TEXT",
		"Record that a copy of the model was published, leaked or not returned",
		`out-of-control case-1 m-3 --since 2026-11-20 --known "posted on a forum; the digest fits"`)
	var since string
	s.addRequired(&since, "since", "date or time when you lost control of the copy")
	s.addCheck(func() (err error) {
		body.Since, err = parseSince(since)
		return err
	})
	s.addRequired(&body.Known, "known", "how you learned that you lost control of the copy")
	return s.build(2, func(args []string) stepRequest {
		return ops.Send(ops.MarkOutOfControl, body, args[0], args[1])
	})
}

func (c *command) acceptTransferCmd() *cobra.Command {
	var body custody.AcceptStep
	s := c.newStep("accept CASE TRANSFER --digest sha256:…",
		"Confirm that you received a copy of the model",
		"accept case-1 t-1 --digest sha256:…")
	s.addRequired(&body.Digest, "digest", "SHA-256 hash of the copy that you received, as sha256:HEX")
	return s.build(2, func(args []string) stepRequest {
		return ops.Send(ops.AcceptTransfer, body, args[0], args[1])
	})
}

func (c *command) recordCredentialCmd() *cobra.Command {
	var body custody.CredentialStep
	s := c.newStep("credential CASE NAME [--withdrawn --evidence TEXT]",
		"Record a credential for the model, or that it was revoked",
		`credential case-1 "upstream openai" --withdrawn --evidence "ticket 81"`)
	const evidenceHelp = "ticket or document that proves the revocation"
	s.addOptional(&body.Evidence, "evidence", evidenceHelp)
	s.cmd.Flags().BoolVar(&body.Withdrawn, "withdrawn", false, "record that the credential was revoked")
	s.addCheck(func() error {
		if !body.Withdrawn {
			return nil
		}
		return c.Need(&body.Evidence, "--evidence", evidenceHelp)
	})
	return s.build(2, func(args []string) stepRequest {
		body.Name = args[1]
		return ops.Send(ops.WithdrawCredential, body, args[0])
	})
}

func (c *command) proposeCmd() *cobra.Command {
	var body custody.ProposeStep
	s := c.newStep("propose CASE seal|unseal|destroy --reason TEXT",
		"Propose to seal, unseal or destroy weights, replacing any proposal",
		`propose case-1 destroy --reason "board decision 13"`)
	s.addReason(&body.Reason)
	return s.build(2, func(args []string) stepRequest {
		body.Action = args[1]
		return ops.Send(ops.ProposeCustody, body, args[0])
	})
}

func (c *command) approveCmd() *cobra.Command {
	var body custody.ApproveStep
	s := c.newStep("approve CASE seal|unseal|destroy --reason TEXT",
		"Approve a proposal to seal, unseal or destroy a model's weights",
		`approve case-1 seal --reason "checked the list of copies"`)
	s.addReason(&body.Reason)
	return s.build(2, func(args []string) stepRequest {
		body.Action = args[1]
		return ops.Send(ops.ApproveCustody, body, args[0])
	})
}

func (c *command) withdrawCmd() *cobra.Command {
	var body custody.WithdrawStep
	s := c.newStep("withdraw CASE --reason TEXT",
		"Withdraw a proposal, and lift the stop if the model is not sealed",
		`withdraw case-1 --reason "a false alarm"`)
	s.addWait()
	s.addReason(&body.Reason)
	return s.build(1, func(args []string) stepRequest {
		return ops.Send(ops.WithdrawCustody, body, args[0])
	})
}

func (c *command) sealCmd() *cobra.Command {
	var body custody.SealStep
	s := c.newStep("seal CASE --reason TEXT",
		"Record that every copy of the model is locked away (L5)",
		`seal case-1 --reason "board decision 12"`)
	s.addReason(&body.Reason)
	return s.build(1, func(args []string) stepRequest {
		return ops.Send(ops.SealCustody, body, args[0])
	})
}

func (c *command) unsealCmd() *cobra.Command {
	var body custody.UnsealStep
	s := c.newStep("unseal CASE --reason TEXT",
		"Return a sealed model to service after approval",
		`unseal case-1 --reason "cleared by the board"`)
	s.addWait()
	s.addReason(&body.Reason)
	return s.build(1, func(args []string) stepRequest {
		return ops.Send(ops.UnsealCustody, body, args[0])
	})
}

func (c *command) checkLegalHoldCmd() *cobra.Command {
	var body custody.LegalHoldStep
	s := c.newStep("legal-hold CASE --clear|--held --checked-by NAME --reference TEXT",
		"Record whether there is a legal duty to keep the model",
		`legal-hold case-1 --clear --checked-by counsel --reference "memo 12"`)
	s.addRequired(&body.CheckedBy, "checked-by", "person or team that checked for a legal hold")
	s.addRequired(&body.Reference, "reference", "document or ticket with the result of the check")
	body.Clear = s.cmd.Flags().Bool("clear", false, "record that there is no legal duty to keep the model")
	held := s.cmd.Flags().Bool("held", false, "record that the model must be kept, which blocks its destruction")
	s.addCheck(func() error {
		if *held != *body.Clear {
			return nil
		}
		return term.Usagef("Use --held if there is a legal duty to keep the model, or --clear if there is none.",
			"Pass exactly one of --clear and --held to record the result of the legal hold check.")
	})
	return s.build(1, func(args []string) stepRequest {
		return ops.Send(ops.CheckLegalHold, body, args[0])
	})
}

func (c *command) destroyCopyCmd() *cobra.Command {
	var body custody.DestroyStep
	s := c.newStep("destroy CASE COPY --method TEXT",
		"Record that you destroyed a copy of the model",
		`destroy case-1 m-1 --method "shredded"`)
	s.addRequired(&body.Method, "method", "how the copy was destroyed")
	s.addOptional(&body.Evidence, "evidence", "log or document that proves the destruction")
	return s.build(2, func(args []string) stepRequest {
		return ops.Send(ops.DestroyCopy, body, args[0], args[1])
	})
}

func (c *command) witnessCmd() *cobra.Command {
	var body custody.WitnessStep
	s := c.newStep("witness CASE COPY --statement TEXT",
		"Confirm that you saw another operator destroy a copy of the model",
		`witness case-1 m-1 --statement "I watched the destruction."`)
	s.addRequired(&body.Statement, "statement", "what you saw of the destruction")
	return s.build(2, func(args []string) stepRequest {
		return ops.Send(ops.WitnessDestruction, body, args[0], args[1])
	})
}

func (c *command) closeCmd() *cobra.Command {
	var body custody.FinishStep
	s := c.newStep("close CASE --reason TEXT",
		"Close the custody record after every copy is destroyed (L6)",
		`close case-1 --reason "all copies are destroyed"`)
	s.addReason(&body.Reason)
	return s.build(1, func(args []string) stepRequest {
		return ops.Send(ops.CloseDestruction, body, args[0])
	})
}
