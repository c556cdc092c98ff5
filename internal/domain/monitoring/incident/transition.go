package incident

// These are the types of a Transition. They are named after the ledger entries that usually cause them.
const (
	TransitionOpened   = "incident.opened"
	TransitionSplit    = "incident.split"    // The incident was split off from another.
	TransitionSeverity = "incident.severity" // An operator has set the severity, or a merge has raised it.
	TransitionReopened = "incident.reopened"
	TransitionClosed   = "incident.closed" // The incident was closed, or merged into another.
)

// Transition is a change of whether an incident is open, or of its severity.
type Transition struct {
	Meta
	Type string
}

// IsSevere reports whether the incident is SEV-1 or SEV-2.
func (in *Incident) IsSevere() bool { return in.Severity == Sev1 || in.Severity == Sev2 }

// NeedsAlert reports whether the incident is real, severe and not closed.
func (in *Incident) NeedsAlert() bool {
	return in.Kind != Exercise && in.IsSevere() && in.Status != StatusClosed
}
