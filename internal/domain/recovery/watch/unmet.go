package watch

import (
	"slices"

	"andon/internal/domain/recovery"
)

// dueForUnmet returns the entry that pauses a restoration when an eval fails or a criterion is not met, so that
// operators are alerted, or the entry that ends such a pause. It returns nil if neither is due.
//
// The pause is not what holds the restoration: the gates do, also for an eval that only lacks a current result.
func dueForUnmet(r *recovery.Record, in *Input) *recovery.Event {
	switch {
	case r.State == recovery.Running && r.Agreed && slices.ContainsFunc(in.Unmet, recovery.Unmet.IsCertain):
		return r.Event(recovery.TypePaused, recovery.ByUnmet, recovery.ListUnmet(in.Unmet))
	case r.State == recovery.Paused && r.Cause == recovery.ByUnmet && len(in.Unmet) == 0:
		return r.Event(recovery.TypeResumed, "", "no eval or criterion is blocking the restoration anymore")
	}
	return nil
}
