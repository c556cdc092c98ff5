package console

import (
	"html/template"
	"net/url"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/pricetext"
	"andon/internal/lib/words"
)

// trafficFunctions are what the pages about traffic format values with, in addition to functions.
func (s *site) trafficFunctions() template.FuncMap {
	return template.FuncMap{
		"segment":    url.PathEscape, // of an address
		"price":      pricetext.Describe,
		"lacks":      lacks,
		"rateErrors": rateErrors,
		"took":       func(ms int64) string { return words.Span(time.Duration(ms) * time.Millisecond) },
		"second":     func(t time.Time) string { return second(t, s.Now()) },
		"cut":        func(n int, text string) string { return words.Shorten(text, n) },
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
func lacks(missing []api.MissingRecord) (out []lack) {
	names := map[string][]string{}
	var order []string
	for _, m := range missing {
		what := "all requests of"
		if !m.Until.IsZero() {
			what = "the requests before " + m.Until.UTC().Format("15:04:05") + " of"
		}
		key := what + "\n" + m.Why
		if names[key] == nil {
			order = append(order, key)
		}
		names[key] = append(names[key], m.Gateway)
	}
	for i, key := range order {
		if i == mostLacks && len(order) > mostLacks+1 {
			rest := 0
			for _, key := range order[i:] {
				rest += len(names[key])
			}
			return append(out, lack{"requests of " + words.Plural(int64(rest), "other gateway"), "for other reasons"})
		}
		what, why, _ := strings.Cut(key, "\n")
		who := names[key]
		if more := len(who) - mostLacks; more > 1 {
			who = append(who[:mostLacks:mostLacks], words.Plural(int64(more), "other gateway"))
		}
		out = append(out, lack{what + " " + strings.Join(who, ", "), why})
	}
	return out
}
