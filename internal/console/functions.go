package console

import (
	"html/template"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/lib/words"
)

const (
	maxRowText = 200 // characters of a long text that a row shows
	maxNames   = 4   // names of a list that a sentence has
)

// more are functions like those of functions, for the pages about incidents, gateways and lists.
func (s *site) more() template.FuncMap {
	return template.FuncMap{
		"since":    func(t time.Time) string { return words.Span(s.Now().Sub(t)) },
		"left":     func(t time.Time) string { return words.Span(t.Sub(s.Now())) },
		"lasted":   func(from, to time.Time) string { return words.Span(to.Sub(from)) },
		"overdue":  func(t time.Time) bool { return past(t, s.Now()) },
		"near":     func(t time.Time) bool { return !t.IsZero() && t.Sub(s.Now()) < time.Hour },
		"command":  words.Command,
		"both":     words.And,
		"anyOf":    words.Either,
		"dollars":  dollars,
		"spend":    formatCostOrTokens,
		"few":      listNames,
		"short":    func(text string) string { return words.Shorten(text, maxRowText) },
		"scrolls":  scrolls,
		"oneOf":    oneOf,
		"allOf":    allOf,
		"people":   func(names []string) []string { return append([]string{""}, names...) },
		"sum":      func(a, b int) int { return a + b },
		"minus":    func(a, b int) int { return a - b },
		"next":     func(i int) int { return i + 1 },
		"rate":     rate,
		"event":    func(name string) string { return strings.ReplaceAll(strings.TrimSuffix(name, "_at"), "_", " ") },
		"nextOf":   nextOf,
		"impactOf": newImpactView,
		"first":    first,
		"isMarked": isMarked,
		"follows":  func(p api.Point) bool { return follows(&p) },

		"describeOutcomes": change.DescribeOutcomes,
		"listMarks":        listMarks,

		"apiURL":   linkToAPI,
		"link":     linkToRecord,
		"rolesFor": describeRequiredRoles,

		"linkToCriterion":      linkToCriterion,
		"unknownReasons":       listUnknownReasons,
		"limitsOf":             listLimits,
		"translateDoubt":       translateDoubt,
		"nameEndpoint":         nameEndpoint,
		"describeCapabilities": describeCapabilities,

		"alarming": func(i api.IncidentRow) bool {
			return urgent(i.Severity) && i.Kind != incident.Exercise && i.ClosedAt.IsZero()
		},
		"describeStop": describeStop,
		"served":       served,
		"unserved":     func(v api.Appeal) bool { return appeal.NotServed(&v) },
		"newestOf":     newestOf,
		"names": func(all []api.Point) []string {
			out := make([]string, len(all))
			for i := range all {
				out[i] = all[i].Name
			}
			return out
		},
	}
}

// listNames writes names for a sentence: "a, b and c", or "a, b, c and 5 more".
func listNames(names []string) string {
	if len(names) <= maxNames {
		return words.And(names)
	}
	return words.Few(names, maxNames-1)
}

// scrolls reports whether a text is so long that it gets a part of the page that scrolls. People who
// use a keyboard have to reach that.
func scrolls(text string) bool { return len(text) > 600 || strings.Count(text, "\n") > 8 }

// rate writes how many of something there are a minute.
func rate(n float64) string {
	if n > 0 && n < 10 {
		return strconv.FormatFloat(n, 'f', 1, 64)
	}
	return words.Number(int64(n + .5))
}

// stopFor returns the page on which what an incident is about can be restricted.
func stopFor(i api.IncidentRow) string {
	s := proposedScope(i.About())
	return stopAbout(url.Values{"incident": {i.ID}, "reason": {incident.SuggestedReason(i.Title, i.TLP, i.Restricted)}}, s.Models, s.Orgs, s.Users, s.Keys)
}

// first returns the first name of a list, quoted for a shell, or a placeholder.
func first(names []string) string {
	if len(names) == 0 {
		return "MODEL"
	}
	return words.Quote(words.Bare("model", names[0]))
}

// newestOf returns a list of corrections with the newest first.
func newestOf(all []api.Correction) []api.Correction {
	out := slices.Clone(all)
	slices.Reverse(out)
	return out
}

// served returns the models that gateways serve.
func served(all []api.Point) []string {
	names := map[string]bool{}
	for i := range all {
		for _, name := range all[i].Models {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}
