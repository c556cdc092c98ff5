package follow

import (
	"errors"

	"andon/internal/lib/bus"
)

// noteDenial remembers a request's error if it says that the bus denies a subject.
func (a *Agent) noteDenial(err error) {
	if denial, ok := errors.AsType[*bus.Denial](err); ok {
		a.denial.Store(denial)
	}
}

// ExplainWait adds a denial by the bus, if there is one, to the reason why the gateway still waits for its policy.
// It is safe for concurrent use.
func (a *Agent) ExplainWait(reason string) string {
	if denial := a.denial.Load(); denial != nil {
		return reason + ", because " + denial.Error()
	}
	return reason
}
