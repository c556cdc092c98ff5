package restrict

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"andon/api"
	"andon/internal/cli/term"
)

// preview shows what a correction would do, and applies nothing.
func (c *command) preview(ctx context.Context, cl *term.Client, d *term.Draft, glass bool) error {
	if c.Output == "json" {
		var raw map[string]any
		if err := cl.Do(ctx, http.MethodPost, "/corrections/preview"+term.BreakGlassQuery(glass), nil, d, &raw); err != nil {
			return err
		}
		return c.JSON(raw)
	}
	var p api.Preview
	if err := cl.Do(ctx, http.MethodPost, "/corrections/preview"+term.BreakGlassQuery(glass), nil, d, &p); err != nil {
		return err
	}
	s := c.sheet()
	s.line("%s", s.bold(d.Describe()))
	s.line("nothing is applied")
	s.blast(&p, c.Now())
	s.line("")
	if slices.ContainsFunc(p.Warnings, func(w api.Warning) bool { return w.Code == "refused_as_it_is" }) {
		s.line("nothing was applied; the same command without --preview is refused, unless --unknown-version says that it is meant")
		return s.flush()
	}
	for _, line := range trialLines(p.Command, c.Now()) {
		s.line("%s", term.Tidy(line))
	}
	if err := s.flush(); err != nil {
		return err
	}
	printToEnrol(c.Command, p.Command)
	return nil
}

// sheet is a page for people. What comes from elsewhere is made harmless before
// it is put on it; colours stand only where a terminal shows them.
type sheet struct {
	c      *command
	b      strings.Builder
	colour bool
}

func (c *command) sheet() *sheet {
	_, plain := c.Lookup("NO_COLOR")
	return &sheet{c: c, colour: c.Terminal && !plain}
}

func (s *sheet) line(format string, args ...any) {
	s.b.WriteString(strings.TrimRight(term.Sprintf(format, args...), " "))
	s.b.WriteByte('\n')
}

func (s *sheet) paint(code, text string) string {
	if text = term.Tidy(text); !s.colour || text == "" {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}

func (s *sheet) bold(text string) string { return s.paint("1", text) }

func (s *sheet) dim(text string) string { return s.paint("2", text) }

func (s *sheet) warn(text string) string { return s.paint("33", text) }

func (s *sheet) flush() error {
	_, err := fmt.Fprint(s.c.Stdout, s.c.Again(s.b.String()))
	return err
}

// blast draws a preview: coverage first, then what it would do, who is behind it,
// and what nobody knows.
func (s *sheet) blast(p *api.Preview, now time.Time) {
	for _, m := range term.Meant(p.Named) {
		s.line("%s", term.Tidy(m))
	}
	for _, w := range p.Warnings {
		s.line("%s", s.warn("warning: "+term.Tidy(w.Detail)))
	}
	s.coverage(&p.Coverage, now)
	s.line("")
	s.line("%s", s.bold("it would reach"))
	width := 1
	for _, n := range []*int64{p.Reached, p.Requests, p.Users, p.Orgs, p.Keys, p.LiveStreams} {
		if n != nil {
			width = max(width, len(term.Number(*n)))
		}
	}
	row := func(label string, n *int64, also string) {
		value := "not known"
		if n != nil {
			value = pad(term.Number(*n), width)
		}
		s.line("  %-16s %s  %s", label, value, also)
	}
	recorded := func(label string, n *int64, also string) {
		if !p.Known(n) {
			n, also = nil, ""
		} else if p.Partial() {
			also = strings.TrimSpace("or more  " + also)
		}
		row(label, n, also)
	}
	var share string
	if p.ShareOfTraffic != nil {
		share = term.Percent(*p.ShareOfTraffic) + " of traffic  " + s.bar(*p.ShareOfTraffic)
	}
	recorded("requests", p.Requests, share)
	for _, r := range []struct {
		label string
		n     *int64
		also  string
	}{
		{"  refused", p.Refused, ""}, {"  another model", p.Substituted, "answers in its place"}, {"  limited", p.Limited, "by the limit, replayed"}, {"  changed", p.Changed, "served, but not as asked"},
		{"  already", p.Already, "restricted by other corrections anyway"}, {"not decided", p.Undecided, "cannot be determined from the traffic records"},
	} {
		if r.n != nil && *r.n > 0 {
			row(r.label, r.n, s.dim(r.also))
		}
	}
	about := func(name string) string {
		if slices.Contains(p.Estimated, name) {
			return s.dim("about")
		}
		return ""
	}
	recorded("users", p.Users, about("users"))
	recorded("orgs", p.Orgs, about("orgs"))
	recorded("keys", p.Keys, about("keys"))
	row("running now", p.LiveStreams, s.dim("would be cut"))
	if text := term.Sessions(p.Sessions, p.MoreSessions); text != "" {
		s.line("  %-16s %s", "sessions", text)
	}
	if m := p.Monitor; m != nil && m.Scored > 0 {
		s.line("  as a monitor, %s flagged %s of %s (%s) with threshold %g", term.Tidy(m.Name), term.Number(m.Flagged), term.Plural(m.Scored, "text"), term.Percent(float64(m.Flagged)/float64(m.Scored)), m.Threshold)
	}
	for _, f := range term.Fallen(p.Instead) {
		s.line("  callers of %s", term.Tidy(f))
	}
	s.parts("by model", p.ByModel)
	s.parts("by org", p.ByOrg)
	s.dependants(p.Dependants)
	if len(p.Unknown) > 0 {
		s.line("")
		s.line("%s", s.bold("not known"))
		for _, u := range p.Unknown {
			s.line("  %s", term.Tidy(strings.ReplaceAll(u, "_", " ")))
		}
	}
}

func (s *sheet) coverage(v *api.Coverage, now time.Time) {
	s.line("")
	s.line("%s", s.bold("coverage"))
	s.line("  %s, reported by %d of %s", term.Tidy(v.Basis), v.Answered, term.Plural(int64(v.Points), "connected gateway"))
	if v.Recorded > 0 {
		s.line("  %s requests recorded since %s (%s), until %s", term.Number(v.Recorded), v.Since.UTC().Format("2006-01-02 15:04 UTC"), term.Span(now.Sub(v.Since)), term.Until(v.Until, now))
	}
	for _, d := range v.Dimensions {
		name := term.Tidy(strings.ReplaceAll(d.Dimension, "_", " "))
		if d.Unknown == 0 {
			s.line("  %s: known for all of it", name)
			continue
		}
		s.line("  %s", s.warn(fmt.Sprintf("for %s of traffic the value of %s is unknown: %s", term.Percent(d.Share), name, rules[d.Rule])))
	}
	if v.Lost > 0 {
		s.line("  %s", s.warn(term.Plural(v.Lost, "request")+" not recorded, since the record was full"))
	}
	for _, n := range v.Notes {
		s.line("  %s", s.dim(term.Tidy(n)))
	}
}

// rules says what happens to traffic of which a value is unknown.
var rules = map[string]string{
	"excluded": "not reached", "included": "reached", "refused": "refused, since it is not on the list", "not spared": "not spared",
	"spared": "spared", "depends": "--when decides, with an empty value", "counted by key": "counted by the caller's key, else by its org",
}

// parts draws how the requests are spread.
func (s *sheet) parts(title string, list []api.Reach) {
	const most = 8
	if len(list) == 0 {
		return
	}
	s.line("")
	s.line("%s", s.bold(title))
	name, count, of := 0, 0, 0
	shown := list[:min(len(list), most)]
	for _, p := range shown {
		name, count, of = max(name, min(utf8.RuneCountInString(called(p.Name)), 28)), max(count, len(term.Number(p.Requests))), max(of, len(term.Number(p.Of)))
	}
	for _, p := range shown {
		s.line("  %s  %s of %s  %s  %s", padRight(term.Shorten(called(p.Name), 28), name), pad(term.Number(p.Requests), count), pad(term.Number(p.Of), of), pad(term.Percent(p.Share), 6), s.bar(p.Share))
	}
	if n := len(list) - most; n > 0 {
		s.line("  %s", s.dim("and "+strconv.Itoa(n)+" more"))
	}
}

func called(name string) string {
	if name == "" {
		return "(not known)"
	}
	return term.Tidy(name)
}

// dependants names who loses service: those whose criticality is known, then the
// busiest.
func (s *sheet) dependants(list []api.Dependant) {
	const most = 8
	if len(list) == 0 {
		return
	}
	s.line("")
	s.line("%s", s.bold("most affected callers"))
	name, org, count := 0, 0, 0
	shown := list[:min(len(list), most)]
	for _, d := range shown {
		name, org = max(name, min(utf8.RuneCountInString(called(d.Key)), 24)), max(org, min(utf8.RuneCountInString(called(d.Org)), 24))
		count = max(count, len(term.Number(d.Requests)))
	}
	for _, d := range shown {
		critical := "criticality " + term.Tidy(d.Criticality)
		if d.Criticality != "unknown" {
			critical = s.warn(critical)
		} else {
			critical = s.dim(critical)
		}
		s.line("  %s  %s  %s  %s of its traffic  %s", padRight(term.Shorten(called(d.Key), 24), name), padRight(term.Shorten(called(d.Org), 24), org), pad(term.Number(d.Requests), count), pad(term.Percent(d.Share), 6), critical)
	}
	if n := len(list) - most; n > 0 {
		s.line("  %s", s.dim("and "+strconv.Itoa(n)+" more"))
	}
}

// bar draws a share of one.
func (s *sheet) bar(share float64) string {
	const width = 20
	n := int(share*width + 0.5)
	if share > 0 && n == 0 {
		n = 1
	}
	n = max(0, min(n, width))
	return s.paint("31", strings.Repeat("█", n)) + s.dim(strings.Repeat("·", width-n))
}

func pad(text string, width int) string {
	return strings.Repeat(" ", max(0, width-utf8.RuneCountInString(text))) + text
}

func padRight(text string, width int) string {
	return text + strings.Repeat(" ", max(0, width-utf8.RuneCountInString(text)))
}
