package custody

import (
	"strconv"
	"strings"

	"andon/api"
)

// LegalHoldStep records a check whether the model has to be kept for legal reasons.
type LegalHoldStep struct {
	Clear     *bool  `json:"clear"` // true: it does not have to be kept
	CheckedBy string `json:"checked_by"`
	Reference string `json:"reference"`
}

func (b *LegalHoldStep) Apply(x *Step) error {
	if err := x.during("You cannot record a legal hold check for the model.", CaseOpen, CaseSealed); err != nil {
		return err
	}
	if b.Clear == nil {
		return api.BadField("clear", "The result of the legal hold check is required. Set clear to false if the model must be kept, and to true otherwise.")
	}
	if err := lines("checked_by", b.CheckedBy, "reference", b.Reference); err != nil {
		return err
	}
	x.K.LegalHolds = append(x.K.LegalHolds, LegalHold{*b.Clear, b.CheckedBy, b.Reference, x.Actor, x.At})
	return nil
}

func noCopy(id string) error {
	return api.NewProblem("not_found", describeMissingCopy(id))
}

func describeMissingCopy(id string) string {
	return "The custody record has no model copy " + strconv.Quote(api.Short(id)) + ". Use an ID from its inventory, such as m-1."
}

// DestroyStep records that a copy was destroyed. It only counts with a witness.
type DestroyStep struct {
	Method   string `json:"method"`
	Evidence string `json:"evidence,omitempty"`
}

func (b *DestroyStep) Apply(x *Step) error {
	if err := x.during("You cannot destroy a copy of the model.", CaseSealed); err != nil {
		return err
	}
	c := x.K.copy(x.Target)
	if c == nil {
		return noCopy(x.Target)
	}
	if err := line("method", b.Method); err != nil {
		return err
	}
	if err := api.CheckLine("evidence", b.Evidence, maxCustodyText); err != nil {
		return err
	}
	if lacks := x.K.LacksDestruction(x.S, x.At); len(lacks) > 0 {
		return OutOfOrder("Model copy "+c.ID+" cannot be destroyed yet.", lacks...)
	}
	if c.Status != CopySealed {
		return OutOfOrder("Model copy "+c.ID+" cannot be destroyed.", "Its status is "+strings.ReplaceAll(c.Status, "_", " ")+", but must be sealed.")
	}
	if m := x.K.Motion; !m.Begun {
		m.Begun, m.Approvals = true, m.Counted(x.S)
	}
	c.Status, c.Destroyed = copyDestroying, &destruction{By: x.Actor, At: x.At, Method: b.Method, Evidence: b.Evidence}
	return nil
}

// WitnessStep records that another operator witnessed the destruction.
type WitnessStep struct {
	Statement string `json:"statement"`
}

func (b *WitnessStep) Apply(x *Step) error {
	if err := x.during("You cannot confirm the destruction of a model copy.", CaseSealed); err != nil {
		return err
	}
	c := x.K.copy(x.Target)
	if c == nil {
		return noCopy(x.Target)
	}
	if err := ReasonField("statement", b.Statement); err != nil {
		return err
	}
	switch {
	case c.Status != copyDestroying:
		return OutOfOrder("Model copy "+c.ID+" has no destruction that is waiting for a witness to confirm it.", "Its status is "+strings.ReplaceAll(c.Status, "_", " ")+".")
	case c.Destroyed.By == x.Actor:
		return api.NewProblem("not_independent", "You destroyed this copy of the model yourself, so another operator must confirm the destruction.")
	}
	d := *c.Destroyed
	d.Witness, d.Witnessed, d.Statement = x.Actor, x.At, b.Statement
	c.Status, c.Destroyed = copyDestroyed, &d
	return nil
}

// FinishStep completes the destruction (L6).
type FinishStep struct {
	Reason string `json:"reason"`
}

func (b *FinishStep) Apply(x *Step) error {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return err
	}
	if err := x.during("The model cannot be marked as destroyed.", CaseSealed); err != nil {
		return err
	}
	lacks := x.K.undestroyed(len(x.K.LacksDestruction(x.S, x.At)) == 0)
	if len(x.K.Copies) == 0 || !x.K.Begun() {
		lacks = append(lacks, "No copy of the model has been destroyed.")
	}
	if len(lacks) > 0 {
		return OutOfOrder("The model cannot be marked as destroyed yet.", lacks...)
	}
	x.retire() // with everyone who approved it while copies were destroyed
	x.K.Level = "L6"
	x.end(CaseDestroyed)
	return nil
}
