package probe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// ViaPublic is the value of VerifiedPoint.Via for the public address of a surface.
const ViaPublic = "public"

// NotServed explains why a gateway has no rows although it had checks.
const NotServed = "the gateway does not serve the kind of request that the correction restricts"

// Point converts the row for the API. The caller sets the gateway's name and the time.
func (r *Row) Point() api.VerifiedPoint {
	return api.VerifiedPoint{
		Wire:      r.Wire,
		State:     r.State,
		Affected:  r.Affected,
		Neighbour: r.Neighbour,
		Why:       r.Why,
		HiddenBy:  r.HiddenBy,
	}
}

// Whole combines the results of all gateways and surfaces into one verdict, which is that of the worst result. The
// results of one gateway must be adjacent. Whole sorts points so that the worst comes first.
func Whole(points []api.VerifiedPoint) api.Verified {
	v := api.Verified{Points: points}
	for i, effective := 0, true; i < len(points); i++ {
		p := &points[i]
		v.At = timex.EarlierNonZero(v.At, p.At)
		effective = effective && p.State == verdict.Effective
		if p.Via != ViaPublic && i+1 < len(points) && points[i+1].Name == p.Name && points[i+1].Via != ViaPublic {
			continue
		}
		if p.Via != ViaPublic {
			v.Gateways++
			if effective {
				v.Effective++
			}
			if p.Via == "itself" {
				v.Itself++
			}
		}
		effective = true
	}
	slices.SortStableFunc(points, func(a, b api.VerifiedPoint) int {
		if verdict.Worse(a.State, b.State) {
			return -1
		} else if verdict.Worse(b.State, a.State) {
			return 1
		}
		return 0
	})
	if v.Gateways == 0 && (len(points) == 0 || points[0].State == verdict.Effective) {
		v.State = verdict.Unknown
		v.Why = "no gateway serves requests that the correction applies to"
		return v
	}
	worst := &points[0]
	v.State = worst.State
	if v.State == verdict.Effective {
		return v
	}
	var names []string
	for _, p := range points {
		if p.State == v.State && p.Name != worst.Name && (len(names) == 0 || names[len(names)-1] != p.Name) {
			names = append(names, p.Name)
		}
	}
	where := strings.TrimSuffix(worst.Name+", "+worst.Wire, ", ")
	if worst.Via == ViaPublic {
		where = "surface " + worst.Name
	}
	v.Why = where + ": " + cmp.Or(worst.Why, verdict.Words(v.State))
	if len(names) > 0 {
		v.Why += fmt.Sprintf(" (same result at %s)", words.Plural(int64(len(names)), "other location"))
	}
	return v
}

// StepView converts the suggested next step after a verdict for the API.
func StepView(step words.Step) *api.ProbeStep {
	return &api.ProbeStep{Says: step.Says, Command: step.Action.Command(), Action: step.Action}
}

// ApplyDoubt changes an effective verdict to unknown if there is a reason why its probes prove nothing.
func ApplyDoubt(v *api.Verified) {
	if v.State == verdict.Effective && v.Unproven != "" {
		v.Doubt(v.Unproven)
		v.MatchesNoKey = v.Unproven == verdict.NoIssuedKey
	}
}
