package custody

// The descriptions of steps, given the copy or the transfer that they are about.

func (b *CopyStep) Words(string) string {
	if b.isOutOfControl() {
		return "copy listed as out of control (" + b.Kind + " at " + b.Location + "): " + b.Known
	}
	return "copy listed (" + b.Kind + " at " + b.Location + ", held by " + b.Holder + ")"
}

func (b *InventoryStep) Words(string) string { return "inventory declared complete: " + b.Statement }

func (b *TransferStep) Words(string) string {
	return "copy " + b.Copy + " offered to " + b.To + ", to be held by " + b.Holder + " at " + b.Location
}

func (b *AcceptStep) Words(target string) string { return "transfer " + target + " accepted" }

func (b *CredentialStep) Words(string) string {
	if b.Withdrawn {
		return "credential " + b.Name + " withdrawn"
	}
	return "credential " + b.Name + " listed"
}

func (b *ProposeStep) Words(string) string { return "proposal to " + b.Action + ": " + b.Reason }

func (b *ApproveStep) Words(string) string {
	return "proposal to " + b.Action + " approved: " + b.Reason
}

func (b *WithdrawStep) Words(string) string { return "withdrawn: " + b.Reason }

func (b *SealStep) Words(string) string { return "sealed: " + b.Reason }

func (b *UnsealStep) Words(string) string { return "unsealed: " + b.Reason }

func (b *LegalHoldStep) Words(string) string {
	if b.Clear == nil || !*b.Clear {
		return "a legal hold is in place, says " + b.CheckedBy + ": " + b.Reference
	}
	return "no legal hold is in place, says " + b.CheckedBy + ": " + b.Reference
}

func (b *DestroyStep) Words(target string) string {
	return "copy " + target + " destroyed (" + b.Method + ")"
}

func (b *OutStep) Words(target string) string {
	return "copy " + target + " is out of control: " + b.Known
}

func (b *WitnessStep) Words(target string) string {
	return "destruction of copy " + target + " witnessed: " + b.Statement
}

func (b *FinishStep) Words(string) string { return "destroyed: " + b.Reason }
