package restrict

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// preview shows what a correction would do, and applies nothing.
func (c *command) preview(cmd *cobra.Command, cl *term.Client, d *term.Draft, glass bool) error {
	ctx := cmd.Context()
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
	s.line("Preview: %s. Nothing has changed.", term.Tidy(d.DescribeEffect(p.ListSize).Imperative))
	s.blast(&p, d.Scope.Has(correction.DimUsers|correction.DimKeys|correction.DimLists), c.Now())
	if err := s.flush(); err != nil {
		return err
	}
	refused := slices.ContainsFunc(p.Warnings, func(w api.Warning) bool { return w.Code == "refused_as_it_is" })
	proceeds := !refused && c.printTrial(p.Command)
	for _, w := range p.Warnings {
		c.Printf("warning: %s\n", term.Tidy(w.Detail))
	}
	if proceeds {
		c.suggestApplying(cmd)
	}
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
	return &sheet{c: c, colour: c.UsesColor()}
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

// blast draws a preview: the impact first, then who is affected, and what is unknown. If the scope names
// single callers and only one API key is affected, the callers are not listed again.
func (s *sheet) blast(p *api.Preview, namesCallers bool, now time.Time) {
	column := s.summarizeImpact(p)
	s.parts("ORG", column, p.ByOrg)
	if len(p.ByModel) > 1 || !namesCallers {
		s.parts("MODEL", column, p.ByModel)
	}
	if !namesCallers || len(p.Dependants) > 1 || slices.ContainsFunc(p.Dependants, func(d api.Dependant) bool { return d.Criticality != "unknown" }) {
		s.dependants(p.Dependants)
		s.countCallers(p)
		s.describePeriod(&p.Coverage, now)
	}
	if n := p.LiveStreams; n != nil && *n > 0 {
		s.line("This would end %s.", words.Plural(*n, "running request"))
	}
	for _, m := range term.Meant(p.Named) {
		s.line("%s", term.Tidy(m))
	}
	if text := term.Sessions(p.Sessions, p.MoreSessions); text != "" {
		s.line("Agent sessions: %s", term.Tidy(text))
	}
	if m := p.Monitor; m != nil && m.Scored > 0 {
		s.line("While only monitoring, detector %s flagged %s of %s (%s) with threshold %g.", term.Tidy(m.Name), words.Number(m.Flagged), words.Plural(m.Scored, "text"), term.Percent(float64(m.Flagged)/float64(m.Scored)), m.Threshold)
	}
	for _, f := range term.Fallen(p.Instead) {
		s.line("With this correction, callers of %s.", term.Tidy(f))
	}
	s.coverage(&p.Coverage)
	s.listUnknown(p.Unknown)
}

// summarizeImpact says what would have happened to recent requests, and returns the heading for their numbers.
func (s *sheet) summarizeImpact(p *api.Preview) (column string) {
	count := func(n *int64) int64 { return *cmp.Or(n, new(int64)) }
	verb, total := "affected", count(p.Requests)
	if total > 0 && count(p.Refused) == total && count(p.Substituted) == 0 {
		verb = "refused"
	}
	switch {
	case p.Known(p.Requests):
		share := ""
		if p.ShareOfTraffic != nil {
			share = " (" + term.Percent(*p.ShareOfTraffic) + ")"
		}
		s.line("This would have %s %s of %s recent requests%s.", verb, p.Qualify(p.Requests, words.Number(total)), words.Number(p.Coverage.Recorded), share)
	case p.Coverage.Answered == 0:
		s.line("The impact is unknown, because no gateway responded.")
	case p.Coverage.Recorded == 0:
		s.line("The impact is unknown, because the gateways have not recorded any requests.")
	default:
		s.line("The impact is unknown, because the records of %s cannot show it.", words.Plural(p.Coverage.Recorded, "recent request"))
	}
	row := func(n *int64, outcome string) {
		if count(n) > 0 {
			s.line("  %s %s", pad(words.Number(*n), len(words.Number(p.Coverage.Recorded))), outcome)
		}
	}
	if verb != "refused" {
		row(p.Refused, "refused")
	}
	row(p.Substituted, "served by a fallback model")
	row(p.Limited, "over the rate limit")
	row(p.Changed, "served with changes")
	row(p.Already, "already restricted by other corrections")
	row(p.Undecided, "possibly affected (the records lack the details to tell)")
	return strings.ToUpper(verb)
}

func (s *sheet) countCallers(p *api.Preview) {
	var counts []string
	add := func(n *int64, field, noun string) {
		if !p.Known(n) || *n == 0 {
			return
		}
		text := p.Qualify(n, words.Number(*n)+" "+words.Metric(*n, noun))
		if slices.Contains(p.Estimated, field) {
			text += " (estimated)"
		}
		counts = append(counts, text)
	}
	add(p.Users, "users", "users")
	add(p.Orgs, "orgs", "organizations")
	add(p.Keys, "keys", "API keys")
	if counts != nil {
		s.line("Affected callers: %s.", strings.Join(counts, ", "))
	}
}

func (s *sheet) describePeriod(v *api.Coverage, now time.Time) {
	if v.Recorded > 0 {
		s.line("Based on requests that %d of %d gateways recorded from %s until %s.", v.Answered, v.Points, v.Since.UTC().Format("2006-01-02 15:04 UTC"), words.Until(v.Until, now))
	}
}

// unknownFigures has words for the members of a preview that the API lists as unknown.
var unknownFigures = map[string]string{
	"requests": "affected requests", "share_of_traffic": "share of traffic", "dependants": "most affected callers",
	"live_streams": "running requests", "users": "users", "orgs": "organizations", "keys": "API keys",
}

func (s *sheet) listUnknown(unknown []string) {
	if figures := words.Join(", ", slicesx.Map(unknown, func(u string) string { return unknownFigures[u] })...); figures != "" {
		s.line("Not measured: %s.", figures)
	}
	for _, u := range unknown {
		if unknownFigures[u] == "" {
			s.line("Not measured: %s.", term.Tidy(strings.TrimSuffix(u, ".")))
		}
	}
}

// coverage says what makes the figures of a preview less reliable.
func (s *sheet) coverage(v *api.Coverage) {
	for _, text := range describeUnknownValues(v) {
		s.line("%s", s.warn(text))
	}
	if v.Lost > 0 {
		s.line("%s", s.warn("The figures leave out "+words.Plural(v.Lost, "request")+" that the gateways had no space to record."))
	}
	for _, n := range v.Notes {
		s.line("%s", s.dim(words.Sentence(n)))
	}
}

// rules says what happens to traffic of which a value is unknown.
var rules = map[string]string{
	"excluded": "are not affected", "included": "count as a match", "refused": "are refused, because they are not on the allowlist", "not spared": "are not exempt",
	"spared": "are exempt", "depends": "are matched against --when with an empty value", "counted by key": "are counted by API key, or else by organization",
}

// parts draws how the requests are spread.
func (s *sheet) parts(name, column string, list []api.Reach) {
	s.drawTable([]string{"  " + name, column, "TOTAL", "SHARE"}, slicesx.Map(list, func(p api.Reach) []string {
		return []string{"  " + s.c.Cut(called(p.Name), 28), words.Number(p.Requests), words.Number(p.Of), term.Percent(p.Share)}
	}))
}

// drawTable draws the first rows of a table, if it has any.
func (s *sheet) drawTable(head []string, rows [][]string) {
	const most = 8
	if len(rows) > 0 {
		term.Table(&s.b, append([][]string{head}, rows[:min(len(rows), most)]...))
	}
	if n := len(rows) - most; n > 0 {
		s.line("  %s", s.dim("and "+strconv.Itoa(n)+" more"))
	}
}

func called(name string) string {
	if name == "" {
		return "(unknown)"
	}
	return term.Tidy(name)
}

// dependants names who loses service: those whose criticality is known, then the
// busiest.
func (s *sheet) dependants(list []api.Dependant) {
	s.drawTable([]string{"  API KEY", "ORG", "AFFECTED", "SHARE", "CRITICALITY"}, slicesx.Map(list, func(d api.Dependant) []string {
		return []string{"  " + s.c.Cut(called(d.Key), 24), s.c.Cut(called(d.Org), 24), words.Number(d.Requests), term.Percent(d.Share), d.Criticality}
	}))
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
