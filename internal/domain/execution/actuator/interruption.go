package actuator

import (
	"fmt"
	"time"

	"andon/api"
	"andon/internal/lib/words"
	"andon/ledger"
)

// Types of the ledger entries that say whether Andon can act on a target. Both have the body Interruption.
const (
	TypeInterrupted = "actuator.interrupted" // Andon no longer keeps the target in its desired state
	TypeResumed     = "actuator.resumed"     // the leader's settings have the actuator again
)

// Cause says why Andon no longer acts on a target.
type Cause string

// The causes of an Interruption.
const (
	EntriesLost  Cause = "entries_lost" // commands after the last recorded one may be lost
	CommandLost  Cause = "command_lost" // a copy outside the ledger shows that a disable was lost
	Unexplained  Cause = "unexplained"  // entries were lost, and the target is disabled without a recorded command
	Unconfigured Cause = "unconfigured" // the leader's settings lack the actuator
)

// Interruption records that Andon no longer acts on a target.
type Interruption struct {
	Name    string            `json:"name"`
	Desired api.ActuatorState `json:"desired"`
	Cause   Cause             `json:"cause"`
}

// Explain says what has happened and why, as a clause.
func (i Interruption) Explain() string {
	what := "Andon no longer keeps actuator " + i.Name + " disabled"
	if i.Desired == api.ActuatorEnabled {
		what = "Andon no longer tries to enable actuator " + i.Name
	}
	switch i.Cause {
	case CommandLost:
		return what + ", because the audit log has lost the command"
	case Unexplained:
		return "the target of actuator " + i.Name + " is disabled, but Andon does not keep it so, because the audit log may have lost the command"
	case Unconfigured:
		return what + ", because control.actuators on the leading control plane lacks it"
	}
	return what + ", because the audit log has lost entries, which may include a later command"
}

// Advise says what an operator should do. It ends with the command.
func (i Interruption) Advise() string {
	command := Repeat(i.Name, i.Desired).Command()
	if i.Cause == Unconfigured {
		return "Add the actuator, restart the control plane, and run: " + command
	}
	return "If the target should be " + string(i.Desired) + ", run: " + command
}

// Repeat returns the command that asks for a state.
func Repeat(name string, desired api.ActuatorState) *words.Action {
	if desired == api.ActuatorEnabled {
		return words.EnableActuator.On(name)
	}
	return words.DisableActuator.On(name)
}

// FoldInterruption checks an entry with an Interruption, and returns the function that applies it.
func (b *Book) FoldInterruption(e ledger.Entry, i Interruption) (func(), error) {
	r, known := b.Records[i.Name]
	replacesCommand := i.Cause == CommandLost || i.Cause == Unexplained
	if i.Name == "" || !known && !replacesCommand {
		return nil, fmt.Errorf("actuator %q has no command: %w", i.Name, api.ErrInconsistent)
	}
	return func() {
		if replacesCommand {
			r.Commanded = Commanded{Name: i.Name, Desired: i.Desired, Reason: "the command is missing from the audit log"}
			r.Entry, r.By, r.At = e.Seq, e.Actor, e.At.UTC()
			r.Suspended = true
		}
		switch {
		case e.Type == TypeResumed: // The confirmation of the next attempt ends the alert.
			r.Unconfigured = false
			r.Pending, r.Attempt = e.At.UTC(), nameAttempt(e)
		case i.Cause == Unconfigured:
			r.Unconfigured, r.Alerted = true, true
		default:
			r.SuspensionAlerted, r.Alerted = true, true
		}
		if b.Records == nil {
			b.Records = map[string]Record{}
		}
		b.Records[i.Name] = r
	}, nil
}

// Note is the copy of a command that is kept outside the ledger, to notice if the ledger loses it.
type Note struct {
	Name    string            `json:"name"`
	Desired api.ActuatorState `json:"desired"`
	At      time.Time         `json:"at"`
}
