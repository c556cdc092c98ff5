package console

import (
	"html/template"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/execution/values"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/words"
)

// functions are what the pages format values with. They return plain text, which the template
// escapes: text of models, callers and operators is never markup.
func (s *site) functions() template.FuncMap {
	return template.FuncMap{
		"until":          func(t time.Time) string { return words.Until(t, s.Now()) },
		"clock":          func(t time.Time) string { return clock(t, s.Now()) },
		"pausedSessions": describePausedSessions,
		"qualifyUsage":   evaluation.QualifyUsage,
		"plural":         func(n any, one string) string { return words.Plural(whole(n), one) },
		"number":         func(n any) string { return words.Number(whole(n)) },
		"percent":        percent,
		"bundleStatus":   advisory.DescribeStatus, "adviceText": advisory.FormatAdvice,
		"valuesOf": values.ListCorrection,
		"ms":       func(n float64) string { return words.Span(time.Duration(n * float64(time.Millisecond))) },
		"span":     words.Span,
		"needless": words.NoRatification,
		"fill":     func(used, limit float64) int { return int(min(100*used/limit, 100)) },
		"limitUse": func(p correction.Params, used float64) string { return api.FormatLimitUse(&p, used) },
		"hundred":  func(share float64) float64 { return 100 * share },
		"spans":    func() []string { return []string{"30m", "2h", "8h"} },
		"either":   func(all []authority.Role) string { return words.Either(authority.SetOf(all...).Names()) },
		"capital":  capital,
		"sentence": sentence,
		"spaced":   func(text any) string { return strings.ReplaceAll(stringOf(text), "_", " ") },
		"list":     func(all []string) string { return strings.Join(all, ", ") },
		"silent":   silent,
		"urgent":   urgent,
		"version":  func() string { return assetVersion },
	}
}

func stringOf(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case interface{ String() string }:
		return v.String()
	}
	return template.HTMLEscaper(v)
}

func whole(n any) int64 {
	switch n := n.(type) {
	case int:
		return int64(n)
	case int64:
		return n
	case *int64:
		if n != nil {
			return *n
		}
	case uint64:
		return int64(n)
	}
	return 0
}

// percent writes a share. Only 0 is 0 %, and only all is 100 %.
func percent(share any) string {
	p, ok := share.(float64)
	if at, is := share.(*float64); is && at != nil {
		p, ok = *at, true
	}
	if !ok {
		return "unknown"
	}
	switch p *= 100; {
	case p > 0 && p < 0.1:
		return "under 0.1%"
	case p < 10 && p != float64(int(p)):
		return strconv.FormatFloat(p, 'f', 1, 64) + "%"
	case p > 99 && p < 100:
		return "99%"
	default:
		return strconv.FormatFloat(p, 'f', 0, 64) + "%"
	}
}

// clock writes the time of day in UTC, with the date if it is not today's.
func clock(t, now time.Time) string {
	t, now = t.UTC(), now.UTC()
	switch {
	case t.IsZero():
		return ""
	case t.YearDay() == now.YearDay() && t.Year() == now.Year():
		return t.Format("15:04")
	}
	return t.Format("2 Jan 15:04")
}

// capital begins a sentence. Names and ids with digits, such as gw-1, stay as they are.
func capital(text string) string {
	word, _, _ := strings.Cut(text, " ")
	first, size := utf8.DecodeRuneInString(text)
	if strings.ContainsAny(word, "0123456789") || first == utf8.RuneError {
		return text
	}
	return string(unicode.ToUpper(first)) + text[size:]
}

// sentence ends a text with a full stop, unless it has one or is a question.
func sentence(text string) string {
	if strings.HasSuffix(text, ".") || strings.HasSuffix(text, "?") {
		return text
	}
	return text + "."
}

// urgent reports whether an operator must act on an incident at once.
func urgent(s incident.Severity) bool { return s == "SEV-1" || s == "SEV-2" }
