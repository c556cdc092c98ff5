package console

import (
	"fmt"
	"html/template"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// chart draws how the requests for a model ended over time, as paths of an SVG: served above a
// line, and below it what the model did not answer. So it can be read without colour. Both parts
// have the same scale, but what is below is at least visible.
type chart struct {
	Width, Height, Base int
	Served              string // area above the line
	Restricted          string // bars below it: refused, cut, answered by a fallback
	Failed              string // bars below those
	Unknown             string // the part of the line for which a gateway's requests are missing
	Says                string // the same in words
	Marks               []mark

	served, restricted, failed int64
	slots                      int // how many it shows: the last ones that are over
}

// mark is a moment in a chart.
type mark struct {
	X    int
	At   time.Time
	Says string
	Link string
}

// What happened to requests, in the order in which a chart shows it.
var (
	wereServed     = []string{order.OutcomeServed, order.OutcomeChanged}
	wereRestricted = []string{order.OutcomeRefused, order.OutcomeCut, order.OutcomeFallback}
	haveFailed     = []string{order.OutcomeFailed}
)

// columns is the number of points of a chart at most.
const columns = 120

// step is the width of a point. A bar leaves a gap.
const step = 4

// sums returns the requests in each point of a chart with at most n points. It leaves out the last
// slot, which is not over, and as many of the first ones as make no whole point.
func sums(t *api.Traffic, m *order.ModelTraffic, n int, outcomes []string) []int64 {
	slots := t.Slots() - 1
	if slots < 1 {
		return nil
	}
	each := slotsEach(slots, n)
	out := make([]int64, slots/each)
	for _, o := range outcomes {
		list := *m.Of(o)
		if len(list) < slots {
			continue
		}
		for i, x := range list[slots%each : slots] {
			out[i/each] += x
		}
	}
	return out
}

// slotsEach returns how many slots make one point, if there are to be at most n.
func slotsEach(slots, n int) int { return (slots + n - 1) / n }

// place returns where a moment is in the chart; at its edge, if it is before or after what it shows.
func (c *chart) place(t *api.Traffic, at time.Time) int {
	slot := time.Duration(t.Slot) * time.Second
	before := float64(t.Until.Add(-slot).Sub(at)) / float64(time.Duration(max(c.slots, 1))*slot) // the end, as a part of the width
	return int(math.Round(float64(c.Width) * min(1, max(0, 1-before))))
}

// draw draws the requests for a model. height is that of the picture, base that of the line.
func draw(t *api.Traffic, m *order.ModelTraffic, n, height, base int) *chart {
	up, down, bad := sums(t, m, n, wereServed), sums(t, m, n, wereRestricted), sums(t, m, n, haveFailed)
	c := &chart{Width: max(len(up), 1) * step, Height: height, Base: base}
	if len(up) > 0 {
		c.slots = slotsEach(t.Slots()-1, n) * len(up)
	}
	most := int64(1)
	for i := range up {
		most = max(most, up[i], down[i]+bad[i])
		c.served, c.restricted, c.failed = c.served+up[i], c.restricted+down[i], c.failed+bad[i]
	}
	var bars, worst strings.Builder
	area, last := "M0 "+strconv.Itoa(base), base
	for i := range up {
		x := i * step
		if y := base - scaled(up[i], most, base-2); y != last {
			if i > 0 {
				area += "H" + strconv.Itoa(x)
			}
			area += "V" + strconv.Itoa(y)
			last = y
		}
		d, b := scaled(down[i], most, height-base-1), scaled(bad[i], most, height-base-1)
		d = min(d, height-base-1-min(b, 2))
		b = min(b, height-base-1-d)
		bar(&bars, x, base+1, d)
		bar(&worst, x, base+1+d, b)
	}
	if c.served > 0 {
		c.Served = area + "H" + strconv.Itoa(c.Width) + "V" + strconv.Itoa(base) + "Z"
	}
	c.Restricted, c.Failed = bars.String(), worst.String()
	if until, some := unknown(t); some {
		x := c.Width
		if !until.IsZero() {
			x = c.place(t, until)
		}
		c.Unknown = "M0 " + strconv.Itoa(base) + "H" + strconv.Itoa(x)
	}
	c.Says = c.says()
	return c
}

// scaled returns a height for n, where most has the full one. Only 0 has none.
func scaled(n, most int64, full int) int {
	if n == 0 || full < 1 {
		return 0
	}
	return max(int(n*int64(full)/most), min(2, full))
}

func bar(b *strings.Builder, x, y, height int) {
	if height > 0 {
		fmt.Fprintf(b, "M%d %dh%dv%dh-%dz", x, y, step-1, height, step-1)
	}
}

// unknown returns until when requests of some gateway are missing; the zero time stands for all of
// them.
func unknown(t *api.Traffic) (until time.Time, some bool) {
	for _, m := range t.Missing {
		if m.Until.IsZero() {
			return time.Time{}, true
		}
		until = timex.Later(until, m.Until)
		some = true
	}
	return until, some
}

func (c *chart) says() string {
	all := []string{number(c.served) + " served"}
	if c.restricted > 0 {
		all = append(all, number(c.restricted)+" refused, cut or answered by a fallback")
	}
	if c.failed > 0 {
		all = append(all, number(c.failed)+" failed")
	}
	return strings.Join(all, ", ")
}

// mark adds a moment to the chart, unless it is outside.
func (c *chart) mark(t *api.Traffic, at time.Time, says, link string) {
	if at.Before(t.Since) || !at.Before(t.Until) {
		return
	}
	c.Marks = append(c.Marks, mark{c.place(t, at), at, says, link})
}

// aMinute returns how many requests ended in one of these ways within the minute before now. Of the
// slot in which that minute began, it takes a part.
func aMinute(t *api.Traffic, m *order.ModelTraffic, now time.Time, outcomes ...string) int64 {
	last, width := t.Slots()-1, time.Duration(t.Slot)*time.Second
	if last < 0 {
		return 0
	}
	sum := 0.0
	for _, o := range outcomes {
		list := *m.Of(o)
		for i := last; i >= 0 && i < len(list); i-- {
			begin := t.Since.Add(time.Duration(i) * width)
			end := begin.Add(width)
			if i == last { // it is not over
				end = now
			}
			within := min(end.Sub(begin), end.Sub(now.Add(-time.Minute)))
			if within <= 0 && i != last {
				break
			}
			if i == last || within >= end.Sub(begin) {
				sum += float64(list[i])
			} else {
				sum += float64(list[i]) * float64(within) / float64(width)
			}
		}
	}
	return int64(math.Round(sum))
}

// pictures are the SVGs of charts: small ones beside text, and one across the page.
var pictures = template.Must(template.New("svg").Parse(`<svg{{with .Class}} class="{{.}}"{{end}} viewBox="0 0 {{.Width}} {{.Height}}" preserveAspectRatio="none" role="img" aria-label="{{.Says}}">` +
	`{{with .Served}}<path class="a1" d="{{.}}"/>{{end}}{{with .Restricted}}<path class="a2" d="{{.}}"/>{{end}}{{with .Failed}}<path class="a3" d="{{.}}"/>{{end}}` +
	`<path class="l0" d="M0 {{.Base}}.5H{{.Width}}"/>{{with .Unknown}}<path class="o4" d="{{.}}"/>{{end}}{{range .Marks}}<path class="l2" d="M{{.X}} 0V{{$.Height}}"/>{{end}}</svg>`))

// svg returns the chart's picture with a class of the stylesheet.
func (c *chart) svg(class string) (template.HTML, error) {
	var b strings.Builder
	err := pictures.Execute(&b, struct {
		*chart
		Class string
	}{c, class})
	return template.HTML(b.String()), err // the template has escaped it
}

// Small returns the picture for a row.
func (c *chart) Small() (template.HTML, error) { return c.svg("spark") }

// Large returns the picture for a figure.
func (c *chart) Large() (template.HTML, error) { return c.svg("") }

// trafficFunctions are what the pages about traffic format values with, in addition to functions.
func (s *site) trafficFunctions() template.FuncMap {
	return template.FuncMap{
		"segment":  url.PathEscape, // of an address
		"lacks":    lacks,
		"outcomes": func() []string { return append([]string{"not_served"}, order.Outcomes...) },
		"took":     func(ms int64) string { return words.Span(time.Duration(ms) * time.Millisecond) },
		"second":   func(t time.Time) string { return second(t, s.Now()) },
		"cut":      func(n int, text string) string { return words.Shorten(text, n) },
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

// chartAge is how many seconds old the counts of a chart may be.
const chartAge = "60"
