package restrict

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// preview shows what a correction would do, and applies nothing.
func (c *command) preview(cmd *cobra.Command, cl *term.Client, d *term.Draft, glass bool) error {
	request := term.SendDraft(ops.PreviewCorrection, d).WithFlag("break_glass", glass)
	if c.Output == "json" {
		return c.printSortedJSON(cmd.Context(), cl, request.Message)
	}
	p, err := term.Do(cmd.Context(), cl, request)
	if err != nil {
		return err
	}
	if filter, ok := d.Params["filter"].(correction.Filter); ok && p.Prompt != nil {
		filter.Exact = p.Prompt.Exact
		d.Params["filter"] = filter
	}
	c.Printf("Preview: %s. Nothing has changed.\n", term.Tidy(d.DescribeEffect(&p).Imperative))
	c.printImpact(&p, &d.Scope, c.Now())
	if p.Prompt != nil {
		c.Printf("%s\n", systemPromptLimit)
	}
	for _, sentence := range p.Notices.Describe() {
		c.Printf("%s\n", sentence)
	}
	refused := slices.ContainsFunc(p.Warnings, func(w api.Warning) bool { return w.Code == "refused_as_it_is" })
	mistake := slicesx.Find(p.Warnings, api.Warning.IsMistake)
	proceeds := !refused && mistake.Code == "" && c.printTrial(p.Command)
	for _, w := range p.Warnings {
		c.PrintWarning("%s", term.Prose(term.Tidy(w.Detail)))
	}
	isDuplicate := slices.ContainsFunc(p.Warnings, func(w api.Warning) bool { return w.Code == "duplicate" || w.Code == "already" })
	switch {
	case mistake.Action != nil:
		c.PrintNext(mistake.Action.Switch("preview"))
	case mistake.Code != "":
		c.PrintHint("Andon would refuse this correction. To apply it anyway, replace --preview by --yes.")
	case isDuplicate: // The warning names the correction that already has this effect.
	case proceeds && slices.ContainsFunc(p.Warnings, isAboutUnknownName):
		c.PrintHint("Check the name in the warning above. If it is correct, repeat the command without --preview.")
	case proceeds && p.Prompt.OffersCommon():
		c.offerCommonText(cmd, p.Prompt)
	case proceeds:
		c.suggestApplying(cmd)
	}
	return nil
}

// isAboutUnknownName reports whether a warning says that a tool, version or agent session may be mistyped.
func isAboutUnknownName(w api.Warning) bool {
	return w.Code == "unknown_tool" || w.Code == "unknown_version" || w.Code == "unknown_session"
}

// printImpact prints a preview: the impact first, then who is affected, and what is unknown. If the scope names
// single callers and only one API key is affected, the callers are not counted.
func (c *command) printImpact(p *api.Preview, scope *correction.Scope, now time.Time) {
	if matches := p.Prompt.CountedMatches(); matches != nil { // The other figures cannot show what a filter matches.
		c.Printf("%s\n", matches.Describe())
		c.printCoverage(selectCoverage(p))
		return
	}
	if p.OtherTraffic != "" {
		c.printAgentImpact(p)
		return
	}
	column := c.printImpactSummary(p)
	c.printCustomers(p, column)
	namesCallers := scope.Has(correction.DimUsers | correction.DimKeys | correction.DimLists)
	if len(p.ByModel) > 1 || !namesCallers && len(scope.Models) != 1 {
		c.printShares("MODEL", column, p.ByModel)
	}
	if !namesCallers || len(p.Dependants) > 1 || slices.ContainsFunc(p.Dependants, hasCriticality) {
		c.printCallerCounts(p)
		c.printPeriod(&p.Coverage, now)
	}
	c.printRunning(p)
	for _, m := range term.Meant(p.Named) {
		c.Printf("%s\n", term.Tidy(m))
	}
	if text := term.Sessions(p.Sessions, p.MoreSessions); text != "" {
		c.Printf("Agent sessions: %s\n", term.Tidy(text))
	}
	if m := p.Monitor; m != nil && m.Scored > 0 {
		c.Printf("While only monitoring, detector %s flagged %s of %s (%s) with threshold %g.\n", term.Tidy(m.Name), words.Number(m.Flagged), words.Plural(m.Scored, "text"), term.Percent(float64(m.Flagged)/float64(m.Scored)), m.Threshold)
	}
	for _, f := range term.Fallen(p.Instead) {
		c.Printf("With this correction, callers of %s.\n", term.Tidy(f))
	}
	c.printCoverage(selectCoverage(p))
	c.printUnknown(p.Unknown)
}

// printRunning prints the running requests and background jobs that a correction would end.
func (c *command) printRunning(p *api.Preview) {
	if n := p.LiveStreams; n != nil && *n > 0 {
		c.Printf("This would end %s.\n", words.Plural(*n, "running request"))
	}
	for _, sentence := range p.DescribeJobs() {
		c.Printf("%s\n", sentence)
	}
}

// printAgentImpact prints the preview of a correction for certain agents. Gateways count only their running requests.
func (c *command) printAgentImpact(p *api.Preview) {
	c.Printf("%s\n", term.Tidy(p.OtherTraffic))
	if text := term.Sessions(p.Sessions, p.MoreSessions); text != "" {
		c.Printf("Agent sessions: %s\n", term.Tidy(text))
	}
	c.printRunning(p)
	for _, m := range term.Meant(p.Named) {
		c.Printf("%s\n", term.Tidy(m))
	}
	for _, f := range term.Fallen(p.Instead) {
		c.Printf("In these sessions, callers of %s.\n", term.Tidy(f))
	}
	c.printCoverage(selectCoverage(p))
}

// printImpactSummary says what would have happened to recent requests, and returns the heading for their numbers.
func (c *command) printImpactSummary(p *api.Preview) (column string) {
	count := func(n *int64) int64 { return *cmp.Or(n, new(int64)) }
	verb, total := "affected", count(p.Requests)
	if total > 0 && count(p.Refused) == total && count(p.Substituted) == 0 {
		verb = "refused"
		if p.Rules != nil && p.Rules.Action == "hold" {
			verb = "held"
		}
	}
	switch {
	case p.DetectorFailure != nil && p.DetectorFailure.RefusesAll && p.CountRefusals() != nil:
		c.Printf("%s\n", describeRefusals(p))
		return strings.ToUpper(verb)
	case p.Known(p.Requests):
		share := ""
		if p.ShareOfTraffic != nil {
			share = " (" + term.Percent(*p.ShareOfTraffic) + ")"
		}
		c.Printf("This would have %s %s of %s recent requests%s.\n", verb, p.Qualify(p.Requests, words.Number(total)), words.Number(p.Coverage.Recorded), share)
	case p.Coverage.Answered == 0:
		c.Printf("The impact is unknown, because no gateway responded.\n")
	case p.Coverage.Recorded == 0:
		c.Printf("The impact is unknown, because the gateways have not recorded any requests.\n")
	default:
		c.Printf("The impact is unknown, because the records of %s cannot show it.\n", words.Plural(p.Coverage.Recorded, "recent request"))
	}
	row := func(n *int64, outcome string) {
		if count(n) > 0 {
			c.Printf("  %*s %s\n", len(words.Number(p.Coverage.Recorded)), words.Number(*n), outcome)
		}
	}
	if verb == "affected" {
		row(p.Refused, "refused")
	}
	row(p.Substituted, "served by a fallback model")
	row(p.Limited, "over the rate limit")
	row(p.Changed, "served with changes")
	row(p.Already, "already restricted by other corrections")
	row(p.Undecided, "possibly affected (the records lack the details to tell)")
	c.printRuleMatches(p.Rules)
	return strings.ToUpper(verb)
}

func (c *command) printCallerCounts(p *api.Preview) {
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
		c.Printf("Affected callers: %s.\n", strings.Join(counts, ", "))
	}
}

func (c *command) printPeriod(v *api.Coverage, now time.Time) {
	if v.Recorded > 0 {
		c.Printf("Based on requests that %s recorded from %s until %s.\n", nameSources(v), v.Since.UTC().Format("2006-01-02 15:04 UTC"), words.Until(v.Until, now))
	}
}

// nameSources says whose records a preview has counted.
func nameSources(v *api.Coverage) string {
	gateways := fmt.Sprintf("%d of %d gateways", v.Answered, v.Points)
	if slices.ContainsFunc(v.Records, func(r api.RecordView) bool { return r.Name == api.StoreName }) {
		return "ClickHouse and " + gateways
	}
	return gateways
}

// unknownFigures has words for the members of a preview that the API lists as unknown.
var unknownFigures = map[string]string{
	"requests": "affected requests", "share_of_traffic": "share of traffic", "dependants": "most affected callers",
	"live_streams": "running requests", "users": "users", "orgs": "organizations", "keys": "API keys",
}

func (c *command) printUnknown(unknown []string) {
	if figures := words.Join(", ", slicesx.Map(unknown, func(u string) string { return unknownFigures[u] })...); figures != "" {
		c.Printf("Not measured: %s.\n", figures)
	}
	for _, u := range unknown {
		if unknownFigures[u] == "" {
			c.Printf("Not measured: %s.\n", term.Tidy(strings.TrimSuffix(u, ".")))
		}
	}
}

// printCoverage says what makes the figures of a preview less reliable.
func (c *command) printCoverage(v *api.Coverage) {
	for _, text := range describeUnknownValues(v) {
		c.Printf("%s\n", term.Caution(term.Tidy(text)))
	}
	if v.Lost > 0 {
		c.Printf("%s\n", term.Caution("The figures leave out "+words.Plural(v.Lost, "request")+" that the gateways had no space to record."))
	}
	for _, n := range v.Notes {
		c.Printf("%s\n", term.Faint(term.Tidy(words.Sentence(n))))
	}
}

// rules says what happens to traffic of which a value is unknown.
var rules = map[string]string{
	"excluded": "are not affected", "included": "count as a match", "refused": "are refused, because they are not on the allowlist", "not spared": "are not exempt",
	"spared": "are exempt", "depends": "are matched against --when with an empty value", "counted by key": "are counted by API key, or else by organization",
}

// printShares prints how the requests are spread.
func (c *command) printShares(name, column string, list []api.Reach) {
	c.printFirstRows([]string{"  " + name, column, "TOTAL", "SHARE"}, slicesx.Map(list, func(p api.Reach) []string {
		return []string{"  " + c.Cut(called(p.Name), 28), words.Number(p.Requests), words.Number(p.Of), term.Percent(p.Share)}
	}))
}

// printFirstRows prints the first rows of a table, if it has any.
func (c *command) printFirstRows(head []string, rows [][]string) {
	const most = 8
	if len(rows) > 0 {
		term.Table(c.Stdout, append([][]string{head}, rows[:min(len(rows), most)]...))
	}
	if n := len(rows) - most; n > 0 {
		c.Printf("  %s\n", term.Faint("and "+strconv.Itoa(n)+" more"))
	}
}

func called(name string) string {
	if name == "" {
		return "(unknown)"
	}
	return term.Tidy(name)
}

// printCustomers prints one table of who is affected: the organizations, or the API keys of the only organization. It
// then names the callers that have a criticality, because the table may leave them out.
func (c *command) printCustomers(p *api.Preview, column string) {
	if len(p.ByOrg) > 1 || len(p.Dependants) <= len(p.ByOrg) {
		c.printShares("ORG", column, p.ByOrg)
	} else {
		c.printFirstRows([]string{"  API KEY", "ORG", column, "SHARE"}, slicesx.Map(p.Dependants, func(d api.Dependant) []string {
			return []string{"  " + c.Cut(called(d.Key), 24), c.Cut(called(d.Org), 24), words.Number(d.Requests), term.Percent(d.Share)}
		}))
	}
	critical := slicesx.Map(slicesx.Filter(p.Dependants, hasCriticality), func(d api.Dependant) string {
		return term.Tidy(words.Join(" of ", d.Key, d.Org) + " (" + d.Criticality + ")")
	})
	if len(critical) > 0 {
		c.Printf("  Criticality: %s\n", words.Few(critical, 8))
	}
}

func hasCriticality(d api.Dependant) bool { return d.Criticality != "unknown" }

// drawBar draws a share of one.
func drawBar(share float64) term.Text {
	const width = 20
	n := int(share*width + 0.5)
	if share > 0 && n == 0 {
		n = 1
	}
	n = max(0, min(n, width))
	return term.Textf("%s%s", term.Alarm(strings.Repeat("█", n)), term.Faint(strings.Repeat("·", width-n)))
}
