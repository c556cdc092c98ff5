package custody

import (
	"fmt"
	"time"

	"andon/api"
)

// A copy can be out of control: published, leaked, or held by someone who does not respond. It
// cannot be sealed or destroyed. The other copies can, and the case and its certificate name
// the copy that remains.

// outOfControl says since when a copy is out of control, and how that is known.
type outOfControl struct {
	Since time.Time `json:"since"`
	Known string    `json:"known"` // how it is known
	By    string    `json:"by"`    // operator who recorded it
	At    time.Time `json:"at"`
}

// OutStep records that a copy is out of control.
type OutStep struct {
	Since time.Time `json:"since"`
	Known string    `json:"known"`
}

func (b *OutStep) Apply(x *Step) error {
	if err := x.during("You cannot mark a model copy as outside your control.", CaseOpen, CaseSealed); err != nil {
		return err
	}
	c := x.K.copy(x.Target)
	if c == nil {
		return noCopy(x.Target)
	}
	if c.Status == copyDestroying || c.Status == copyDestroyed {
		return OutOfOrder("Model copy "+c.ID+" was destroyed, so it cannot be marked as outside your control.", "Add the leaked copy to the inventory separately.")
	}
	if err := checkOut(b.Since, b.Known, x.At); err != nil {
		return err
	}
	c.Status, c.Out = copyOut, &outOfControl{Since: b.Since.UTC(), Known: b.Known, By: x.Actor, At: x.At}
	x.unsettled() // the operators who approved did not know about it
	return nil
}

func checkOut(since time.Time, known string, now time.Time) error {
	if since.IsZero() || since.After(now) {
		return api.BadField("since", "The date when you lost control of the model copy is missing or in the future. Use your best estimate of that date.")
	}
	return line("known", known)
}

// Remain describes the copies that cannot be sealed or destroyed.
func (k *Case) Remain() (out []string) {
	for _, c := range k.Copies {
		if c.Out != nil {
			out = append(out, fmt.Sprintf("Model copy %s (%s at %s, held by %s) has been outside your control since %s: %s", c.ID, c.Kind, api.Short(c.Location), api.Short(c.Holder), c.Out.Since.Format(time.DateOnly), c.Out.Known))
		}
	}
	return out
}
