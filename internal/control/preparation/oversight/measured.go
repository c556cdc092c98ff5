package oversight

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/assessment"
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

// verdictRow is the verdict of one correction or surface in the report.
type verdictRow struct {
	subject string
	result  string
	entry   uint64
}

// newVerdictRow returns a correction's row, with the entry that best supports it.
func newVerdictRow(c *state.Record, assessed assessment.History) verdictRow {
	row := verdictRow{subject: c.ID, result: words.Capital(string(assessed.Verdict)), entry: c.History[0].Entry}
	if assessed.Verdict == assessment.Unknown || assessed.HasEnded && assessed.Verdict == api.VerdictPending {
		row.result = "Unknown"
	}
	if last := assessed.Recorded.Last(); last.Entry != 0 && last.Verdict == assessed.Verdict {
		row.entry = last.Entry
	}
	failures := assessed.Recorded.ListFailures()
	if len(failures) == 0 {
		return row
	}
	row.entry = failures[0].Entry
	if !assessed.HasFailed() {
		row.result += ", but failed earlier"
	}
	return row
}

func (r *report) addVerdicts() {
	s := r.newMeasuredSection("Verdicts", "A verdict says whether a correction is known to work. These are the verdicts of the corrections that are active, "+
		"and the last verdicts of those that were applied in the period and have ended. Surfaces are listed if they have ever bypassed the gateways.",
		"Result", "Count", "Subjects")
	rows := r.verdicts
	r.View(func(from *state.State) {
		for _, surface := range r.plan.Surfaces {
			entry, isBypassed := fleet.FindSurfaceBypass(from, surface.Name)
			if isBypassed {
				rows = append(rows, verdictRow{surface.Name, "Bypassed surface", entry})
			} else if entry != 0 {
				rows = append(rows, verdictRow{surface.Name, "Surface that was bypassed earlier", entry})
			}
		}
	})
	subjects, entries := map[string][]string{}, map[string][]uint64{}
	for _, row := range rows {
		subjects[row.result] = append(subjects[row.result], row.subject)
		entries[row.result] = append(entries[row.result], row.entry)
	}
	for _, result := range slices.Sorted(maps.Keys(subjects)) {
		s.addCited(entries[result], result, strconv.Itoa(len(subjects[result])), words.Few(subjects[result], 20))
	}
	r.add(s, "No correction was active in this period.")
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
