package oversight

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// The sections in this file contain measurements, and the public report has them too. Only their last column may have
// names, thresholds or texts of operators.

// newMeasuredSection returns a section whose last column is left out of the public report.
func (r *report) newMeasuredSection(title, text string, columns ...string) *section {
	if r.Public {
		columns = columns[:len(columns)-1]
	}
	return newSection(title, text, columns...)
}

func (r *report) addResponseTimes() {
	const omitted = "exercises, and incidents that the operator who requested the report may not see."
	s := r.newMeasuredSection("Response times", "These figures leave out "+omitted,
		"Measure", "Samples", "Median", "90th percentile", "Maximum", "Over the threshold")
	metrics, cited := r.measures.MeasureReal(r.op, r.Since)
	for _, d := range metrics.Distributions {
		if d.Count+d.Pending+d.Unknown == 0 {
			continue
		}
		format := func(value *float64) string {
			switch {
			case value == nil:
				return "Not measured"
			case d.Unit == "requests":
				return formatCount(int(*value), "request")
			}
			return words.Span(time.Duration(*value * float64(time.Second)))
		}
		samples := words.Join(", ", formatIfAny(d.Count, "measured"), formatIfAny(d.Pending, "pending"), formatIfAny(d.Unknown, "unknown"))
		over := fmt.Sprintf("%d of %d (default: %s)", d.Over+d.Overdue, d.Count+d.Pending, format(&d.Threshold))
		s.addCited(cited[d.Name], words.Capital(d.Says), samples, format(d.P50), format(d.P90), format(d.Max), over)
	}
	r.add(s, "No incident, case or correction was measured in this period. The report leaves out "+omitted)
}

func formatIfAny(n int, adjective string) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n) + " " + adjective
}

func (r *report) addDrills(from *state.State) {
	s := r.newMeasuredSection("Drills and conformance checks", "These drills ended in the period, newest first.", "Kind", "Ended", "Result", "Measured", "Details")
	missing := slicesx.Union(plan.DrillKinds, []string{drill.Conformance})
	for _, d := range slices.Backward(from.Drills.All()) {
		if d.Result.State == drill.Running || d.EndedAt.Before(r.Since) {
			continue
		}
		v := d.View(nil)
		measured := "Took " + drill.Span(v.TookMS)
		if v.WorstMS != nil {
			measured = "Slowest halt: " + drill.Span(*v.WorstMS)
		}
		if d.What == plan.DrillFallback {
			measured = words.Capital(d.Load().DescribeLoad())
		}
		result := words.Capital(v.State)
		if d.IsTooShort() {
			result = "Too short to count"
		} else if d.Result.State != drill.Aborted {
			missing = slices.DeleteFunc(missing, func(kind string) bool { return kind == v.What })
		}
		s.addCited([]uint64{d.First, d.Last}, words.Capital(v.What), formatTime(d.EndedAt), result, measured, words.Join(", ", v.ID, v.Subject)+": "+v.Summary)
	}
	if len(missing) > 0 {
		s.Text = append(s.Text, "No result was recorded for these kinds: "+formatList(missing)+".")
	}
	r.add(s, "No drill or conformance check was recorded in this period.")
}

// findLastHaltDrill returns the last halt drill of the period that has a result, or nil.
func (r *report) findLastHaltDrill(from *state.State) *drill.Drill {
	held := slicesx.Find(from.Drills.Held(), func(h plan.DrillHeld) bool { return h.What == plan.DrillHalt })
	if d := from.Drills.Get(held.ID); d != nil && !d.EndedAt.Before(r.Since) {
		return d
	}
	return nil
}

func (r *report) addHaltBySurface(from *state.State) {
	d := r.findLastHaltDrill(from)
	if r.Public || d == nil || len(d.Result.Surfaces) == 0 {
		return
	}
	s := newSection("Time to halt by surface", "The halt drill of "+formatTime(d.EndedAt)+" measured these times. "+
		"Each is the time of the slowest gateway that serves the surface.", "Surface", "Time to halt", "Previous drill")
	for _, surface := range d.View(nil).Surfaces {
		took, before := "Not measured, because "+surface.Problem, "Not measured"
		if surface.HaltMS != nil {
			took = drill.Span(*surface.HaltMS)
		}
		if surface.PreviousMS != nil {
			before = drill.Span(*surface.PreviousMS)
		}
		s.addCited([]uint64{d.Last}, surface.Name, took, before)
	}
	r.add(s)
}

// probeResult is the last result of the probes of a correction.
type probeResult struct {
	id      string
	applied time.Time
	last    verdict.Recorded
}

func readProbeResult(from *state.State, c *state.Record) probeResult {
	last := from.Verdicts.Of(c.ID)
	if last.State == "" {
		last.Entry = c.History[0].Entry
		if verified := from.Measures.Verification(c.ID); verified != nil {
			last.State = verdict.Effective
			last.Entry = verified.Entry
		}
	}
	return probeResult{id: c.ID, applied: c.Created(), last: last}
}

func (r *report) addProbes() {
	s := r.newMeasuredSection("Probes", "Probes are test requests that verify a correction or a surface from the outside. "+
		"These are the last recorded results for surfaces, and for corrections that are active or were applied in the period.", "Result", "Count", "Subjects")
	subjects, entries := map[string][]string{}, map[string][]uint64{}
	add := func(subject string, last verdict.Recorded) {
		result := words.Capital(verdict.Words(last.State))
		if last.State == "" {
			result = "No result"
		} else if last.State == verdict.Unknown && verdict.Failed(last.Was) {
			result = words.Capital(verdict.Words(last.Was)) + " until it ended"
		}
		subjects[result], entries[result] = append(subjects[result], subject), append(entries[result], last.Entry)
	}
	probed := r.probed
	for len(probed) > 0 && probed[0].applied.Before(r.Since) {
		add(probed[0].id, probed[0].last)
		probed = probed[1:]
	}
	r.View(func(from *state.State) {
		for _, surface := range r.plan.Surfaces {
			if last := from.Verdicts.Of(verdict.Change{Surface: surface.Name}.Subject()); last.State != "" {
				add(last.Subject(), last)
			}
		}
	})
	for _, c := range probed {
		add(c.id, c.last)
	}
	for _, result := range slices.Sorted(maps.Keys(subjects)) {
		s.addCited(entries[result], result, strconv.Itoa(len(subjects[result])), words.Few(subjects[result], 20))
	}
	r.add(s, "This report has no probe results for the period.")
}

func (r *report) addActuators(from *state.State) {
	s := r.newMeasuredSection("Actuators", "An actuator switches something that gateways cannot stop. Each time runs from the command until a check "+
		"observed the desired state. At most the last 100 commands of each actuator are listed.", "Command", "Time", "Result", "Actuator")
	for _, name := range slices.Sorted(maps.Keys(from.Actuators.Records)) {
		for _, x := range slices.Backward(from.Actuators.Records[name].Results) {
			if x.At.Before(r.Since) || from.HiddenFrom(r.op, x.Incident) {
				continue
			}
			command, result, entries := "Enable", "Not confirmed", []uint64{x.Command}
			if x.Desired == api.ActuatorDisabled {
				command = "Disable"
			}
			if x.Confirmed != 0 {
				result, entries = "Confirmed after "+words.Span(x.Took), append(entries, x.Confirmed)
			}
			if x.Comebacks > 0 {
				result += ", but the target came back " + formatTimes(x.Comebacks)
				entries = append(entries, x.CameBack)
			}
			s.addCited(entries, command, formatTime(x.At), result, name)
		}
	}
	var names []string
	for i := range r.Cfg.Actuators {
		names = append(names, r.Cfg.Actuators[i].Name)
	}
	configured := "Configured actuators: " + formatList(names) + "."
	if r.Public {
		configured = "The installation has " + formatCount(len(names), "actuator") + "."
	}
	s.Text = append(s.Text, configured)
	r.add(s, "No actuator was used in this period.", configured)
}
