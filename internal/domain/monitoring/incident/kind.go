package incident

// Kind says whether an incident is real or an exercise. It never changes.
type Kind string

// The kinds.
const (
	Real     Kind = "incident"
	Exercise Kind = "exercise"
)
