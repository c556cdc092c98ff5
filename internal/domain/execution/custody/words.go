package custody

// The descriptions of steps, given the copy or the transfer that they are about.

func (b *CopyStep) Words(string) string {
	if b.isOutOfControl() {
		return "model copy recorded as outside the organization's control (" + b.Kind + " at " + b.Location + "): " + b.Known
	}
	return "model copy added to the inventory (" + b.Kind + " at " + b.Location + ", held by " + b.Holder + ")"
}

func (b *InventoryStep) Words(string) string {
	return "inventory of model copies declared complete: " + b.Statement
}

func (b *TransferStep) Words(string) string {
	return "model copy " + b.Copy + " offered to " + b.To + ", to be held by " + b.Holder + " at " + b.Location
}

func (b *AcceptStep) Words(target string) string {
	return "transfer " + target + " of a model copy accepted"
}

func (b *CredentialStep) Words(string) string {
	if b.Withdrawn {
		return "model credential " + b.Name + " revoked"
	}
	return "model credential " + b.Name + " added to the inventory"
}

func (b *ProposeStep) Words(string) string {
	return "proposal to " + b.Action + " the weights: " + b.Reason
}

func (b *ApproveStep) Words(string) string {
	return "proposal to " + b.Action + " the weights approved: " + b.Reason
}

func (b *WithdrawStep) Words(string) string { return "proposal withdrawn: " + b.Reason }

func (b *SealStep) Words(string) string { return "weights sealed: " + b.Reason }

func (b *UnsealStep) Words(string) string { return "weights unsealed: " + b.Reason }

func (b *LegalHoldStep) Words(string) string {
	if b.Clear == nil || !*b.Clear {
		return "the model is under a legal hold, according to " + b.CheckedBy + ": " + b.Reference
	}
	return "the model is not under a legal hold, according to " + b.CheckedBy + ": " + b.Reference
}

func (b *DestroyStep) Words(target string) string {
	return "model copy " + target + " destroyed (" + b.Method + ")"
}

func (b *OutStep) Words(target string) string {
	return "model copy " + target + " is outside the organization's control: " + b.Known
}

func (b *WitnessStep) Words(target string) string {
	return "destruction of model copy " + target + " witnessed: " + b.Statement
}

func (b *FinishStep) Words(string) string { return "weights destroyed: " + b.Reason }
