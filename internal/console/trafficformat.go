package console

import (
	"html/template"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/lib/pricetext"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// trafficFunctions are what the pages about traffic format values with, in addition to functions.
func (s *site) trafficFunctions() template.FuncMap {
	return template.FuncMap{
		"segment":        url.PathEscape, // of an address
		"price":          pricetext.Describe,
		"lacks":          func(missing []api.MissingRecord) []lack { return lacks(missing, s.Now()) },
		"isUnknownModel": func(name string) bool { return name == order.UnknownModel },
		"rateErrors":     rateErrors,
		"took":           func(ms int64) string { return words.Span(time.Duration(ms) * time.Millisecond) },
		"second":         func(t time.Time) string { return second(t, s.Now()) },
		"cut":            func(n int, text string) string { return words.Shorten(text, n) },
	}
}

// second writes the time of day in UTC to the second, with the date if it is not today's.
func second(t, now time.Time) string {
	t, now = t.UTC(), now.UTC()
	if t.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return t.Format("15:04:05")
	}
	return t.Format("2 Jan 15:04:05")
}

// figureRating marks a bad figure with a color and a word. The zero value marks nothing.
type figureRating struct{ Tone, Word string }

// rateErrors calls an error rate high from 5%, and elevated from 1%.
func rateErrors(failed, requests int64) figureRating {
	switch {
	case failed == 0:
		return figureRating{}
	case 20*failed >= requests:
		return figureRating{"bad", "High"}
	case 100*failed >= requests:
		return figureRating{"warn", "Elevated"}
	}
	return figureRating{}
}

// lack is what an answer lacks for one reason.
type lack struct {
	Gateways string // with whose requests, such as "all requests of gw-1, gw-2"
	Why      string
}

// mostLacks limits the reasons that a page names, and the gateways of each.
const mostLacks = 3

// lacks says in a few lines whose requests an answer lacks, however many gateways there are.
func lacks(missing []api.MissingRecord, now time.Time) (out []lack) {
	byReason := map[gapReason][]recordgap.Group{}
	var reasons []gapReason
	for _, gap := range recordgap.Merge(missing) {
		reason := gapReason{gap.Why, !gap.Until.IsZero()}
		if byReason[reason] == nil {
			reasons = append(reasons, reason)
		}
		byReason[reason] = append(byReason[reason], gap)
	}
	unnamed := len(missing)
	for i, reason := range reasons {
		if i == mostLacks && len(reasons) > mostLacks+1 {
			return append(out, lack{"requests of " + words.Plural(int64(unnamed), "other gateway"), "for other reasons"})
		}
		gaps := byReason[reason]
		unnamed -= len(gaps) + len(gaps[0].Others)
		if reason.hasEnd {
			out = append(out, describeEndedGap(gaps[0], now))
		} else {
			out = append(out, describeOpenGaps(gaps))
		}
	}
	return out
}

// gapReason identifies the gaps that share a line.
type gapReason struct {
	why    string
	hasEnd bool
}

// describeEndedGap describes the gateways whose requests are missing until a time.
func describeEndedGap(gap recordgap.Group, now time.Time) lack {
	what := "the requests " + recordgap.DescribePeriod(gap.MissingRecord, func(t time.Time) string { return second(t, now) })
	if gap.Gateway != api.StoreName {
		what += " of " + gap.Gateway
	}
	if len(gap.Others) > 0 {
		what += " (and earlier ones of " + gap.NameOthers() + ")"
	}
	return lack{what, gap.Why}
}

// describeOpenGaps describes the gateways whose requests are missing until now for one reason.
func describeOpenGaps(gaps []recordgap.Group) lack {
	if gaps[0].Gateway == api.StoreName {
		return lack{"the requests that only ClickHouse has", gaps[0].Why}
	}
	what := "the latest requests of "
	if slices.ContainsFunc(gaps, func(gap recordgap.Group) bool { return gap.Since.IsZero() }) {
		what = "all requests of "
	}
	names := slicesx.Map(gaps, func(gap recordgap.Group) string { return gap.Gateway })
	if more := len(names) - mostLacks; more > 1 {
		names = append(names[:mostLacks], words.Plural(int64(more), "other gateway"))
	}
	return lack{what + strings.Join(names, ", "), gaps[0].Why}
}
