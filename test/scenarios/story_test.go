package scenarios

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/slicesx"
)

// timeline collects the lines of a story in any order.
type timeline []timedLine

// timedLine is one line of a story.
type timedLine struct {
	at   time.Duration
	text string
}

// addLine adds what someone did or saw at a time.
func (l *timeline) addLine(at time.Duration, who, text string) {
	text = strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n"+strings.Repeat(" ", 19))
	*l = append(*l, timedLine{at: at, text: fmt.Sprintf("%5s  %-8s  %s\n", formatTime(at), who, text)})
}

// formatTime returns a time as minutes and seconds.
func formatTime(at time.Duration) string {
	return fmt.Sprintf("%d:%02d", int(at.Minutes()), int(at.Seconds())%60)
}

// tellStory describes a scenario's models, and then what happened in order.
func tellStory(s *scenario, r *record, findings []finding) string {
	var story strings.Builder
	var lines timeline
	for _, m := range s.world {
		fmt.Fprintf(&story, "%s %s\n", m.formatEntry(), m.kind.label)
		for _, c := range s.callers {
			if c.model == m.name && c.quirk == "" {
				fmt.Fprintf(&story, "    %-7s %s stream=%t%s\n", c.org, c.route, c.isStreamed, strings.ReplaceAll(c.options, ",", " "))
			}
		}
		lines.addResults(r, m.name)
	}
	for _, c := range s.callers {
		if c.quirk != "" {
			lines.addLine(c.startsAt, "event", fmt.Sprintf("A caller of %s at %s %s from now on.", c.model, c.org, c.quirk))
		}
	}
	for _, e := range s.events {
		lines.addLine(e.at, "event", e.text)
	}
	lines.addReactions(r)
	for _, f := range findings {
		lines.addLine(f.at, "JUDGE", f.text)
	}
	slices.SortStableFunc(lines, func(a, b timedLine) int { return cmp.Compare(a.at, b.at) })
	for _, line := range lines {
		story.WriteString(line.text)
	}
	return story.String()
}

// addReactions adds what Andon said and what the operator did.
func (l *timeline) addReactions(r *record) {
	for _, a := range r.alerts {
		l.addLine(a.at, "webhook", "["+a.Key+"] "+a.Says)
	}
	for _, m := range r.messages {
		if m.isPage {
			l.addLine(m.at, "pager", "A page arrives.")
		} else {
			l.addLine(m.at, "chat", "A message arrives.")
		}
	}
	for _, c := range r.commands {
		output := slices.Collect(strings.Lines(c.output))
		beginning := strings.Join(output[:min(len(output), 4)], "")
		l.addLine(c.at, "operator", fmt.Sprintf("%s (exit code %d)\n%s", c.action.Command(), c.exitCode, beginning))
	}
	for _, c := range r.claims {
		l.addLine(c.at, "Andon", c.subject+" is "+c.state+".")
	}
}

// addResults adds what a model's ordinary callers got, for each half minute that differs from the one before.
func (l *timeline) addResults(r *record, model string) {
	const period = 30 * time.Second
	previous := []string{"served by " + model}
	for until := period; until <= scenarioLength; until += period {
		counts := map[string]int{}
		for _, q := range r.requests {
			if q.model == model && q.quirk == "" && q.sentAt.Truncate(period) == until-period {
				counts[describeResult(q)]++
			}
		}
		results := slices.Sorted(maps.Keys(counts))
		if len(results) > 0 && !slices.Equal(results, previous) {
			parts := slicesx.Map(results, func(result string) string { return fmt.Sprint(counts[result], " ", result) })
			l.addLine(until, "callers", model+", sent in the last 30 s: "+strings.Join(parts, ", "))
		}
		previous = results
	}
}

// describeResult says what a request got, and where.
func describeResult(q *request) string {
	reached := slicesx.SortUnique(slicesx.Map(q.attempts, func(a attempt) string { return a.target.name }))
	place := cmp.Or(strings.Join(reached, " and "), "the gateway")
	switch {
	case q.isOverdue():
		return "left waiting at " + place
	case q.hasFailed():
		return fmt.Sprintf("failed with %d at %s", q.status, place)
	}
	return "served by " + slicesx.Find(reached, q.isServedBy)
}
