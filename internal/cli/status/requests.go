package status

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
)

const maxListedRequests = order.MaxRecordedRequests - 1

// listRequests takes the address of the options, because arguments such as org=acme set flags.
func (c *command) listRequests(cmd *cobra.Command, args []string, o *requestsOptions) error {
	args, err := whoAmong(cmd, args, o)
	if err != nil {
		return err
	}
	who := strings.Join(args, "")
	request, err := c.selectRequests(who, o)
	if err != nil {
		return err
	}
	if o.export != "" {
		return c.exportRequests(cmd.Context(), request, o.export)
	}
	if o.change != "" && !cmd.Flags().Changed("limit") {
		o.limit = maxListedRequests
	}
	if err := checkBudget(o.budget); err != nil {
		return err
	}
	if cmd.Flags().Changed("budget") {
		request = request.With("budget", strconv.Itoa(int(o.budget.Seconds())))
	}
	stopProgress := c.showSearchProgress(o.budget)
	defer stopProgress()
	return term.Run(c.Command, cmd, request.With("limit", strconv.Itoa(o.limit)), func(l *api.RequestList) error {
		stopProgress()
		if len(l.Requests) == 0 && slices.Contains(kinds.Find(who), kinds.APIKey) { // A proxy may send keys that Andon has not issued.
			if err := c.CheckExists(cmd.Context(), who); err != nil {
				return err
			}
		}
		if o.callers && cmd.Flags().Changed("limit") && o.limit > 0 { // The API's limit applies only to requests.
			l.Callers = l.Callers[:min(len(l.Callers), o.limit)]
		}
		c.printRequestList(l, who, o)
		c.printFallbacks(cmd.Context(), request, l, o)
		if o.change != "" {
			c.suggestRollback(cmd, o.change)
		}
		return nil
	})
}

// selectRequests returns the API request with all filters, but without a limit.
func (c *command) selectRequests(who string, o *requestsOptions) (ops.Request[api.RequestList], error) {
	request := ops.Call(ops.ListRequests).
		With("who", who).
		With("model", o.model).
		WithFlag("answered", o.answered).
		With("org", o.org).
		With("outcome", strings.ReplaceAll(o.outcome, " ", "_")).
		With("correction", o.correction).
		With("change", o.change).
		With("version", o.version).
		WithFlag("declined", o.declined).
		With("mark", o.mark).
		With("tool", o.tool).
		With("trace_id", o.trace)
	if o.answered && o.model == "" {
		return request, term.Usagef("Name the model, such as --model sim-small --answered.",
			"--answered selects requests by the model that served them, so it needs --model.")
	}
	if o.oldest {
		request = request.With("order", "oldest")
	}
	for _, flag := range []struct{ name, text string }{{"since", o.since}, {"until", o.until}} {
		if flag.text == "" {
			continue
		}
		at, err := term.Past("--"+flag.name, flag.text, c.Now())
		if err != nil {
			return request, err
		}
		request = request.With(flag.name, at.UTC().Format(time.RFC3339Nano))
	}
	return request, nil
}

func (c *command) printRequestList(l *api.RequestList, who string, o *requestsOptions) {
	if o.callers {
		c.printCallers(l)
	} else {
		c.printRequests(l)
	}
	isEmpty := len(l.Requests) == 0
	if l.UpperBound {
		c.Printf("%s\n", change.UpperBoundNote)
	}
	if unchecked := l.DescribeUnchecked(); unchecked != "" {
		c.Printf("%s\n", unchecked)
	}
	areVictims := o.change != "" || o.version != ""
	// A list by model or correction has everyone who was affected, and its busiest caller is just a large customer.
	seeksCulprit := who != "" || o.callers && o.model == "" && o.correction == ""
	if !isEmpty && !areVictims && seeksCulprit {
		c.blockBusiest(l)
	}
	if !isEmpty && !areVictims && !o.callers {
		c.suggestInvestigation(l)
	}
	if (isEmpty || l.OlderDeleted && o.since == "") && !l.Since.IsZero() && l.UnreadBefore.IsZero() {
		c.Printf("The records cover the time since %s.\n", c.Clock(l.Since))
	}
	if isEmpty && o.model != "" && !o.answered {
		c.PrintHint("--model matches the model that callers asked for. To find requests that it served as a fallback, add --answered.")
	}
	if isEmpty && len(who) == 32 && strings.Trim(who, "0123456789abcdef") == "" {
		c.PrintHint("If you meant a trace ID, run: %s", words.ListRequests.With("--trace", who))
	}
	if isEmpty || o.callers { // Otherwise, printRequests has done it.
		c.printMissing(l.Missing, l.Lost)
	}
	c.suggestOlderSearch(l, o.budget)
}

// isFilter reports whether an argument is a filter such as org=acme. The name of a user can have an equals sign too.
func isFilter(arg string) bool {
	name, _, isPair := strings.Cut(arg, "=")
	return isPair && (term.IsDimension(name) || name == "outcome" || name == "correction")
}

// whoAmong reads arguments that are written as for corrections: org=acme and model=sim-large set
// their flags, and key=k-2 and user=u-17 are WHO, like --key and --user. It returns WHO, if that is given.
func whoAmong(cmd *cobra.Command, args []string, o *requestsOptions) (who []string, err error) {
	who = slicesx.Filter([]string{o.key, o.user}, func(value string) bool { return value != "" })
	for _, arg := range args {
		if !isFilter(arg) {
			who = append(who, arg)
			continue
		}
		name, value, _ := strings.Cut(arg, "=")
		name = strings.TrimSuffix(strings.ToLower(name), "s")
		values, err := term.Values(arg, value)
		if err != nil || len(values) != 1 {
			return nil, term.Usagef(name+"=VALUE", "The filter %q must have exactly one value.", arg)
		}
		switch value = values[0]; {
		case name == "key" || name == "user":
			who = append(who, value)
		case !slices.Contains([]string{"org", "model", "outcome", "correction", "version"}, name), cmd.Flags().Lookup(name) == nil:
			return nil, term.Usagef("Use key=ID, user=NAME, org=NAME or model=NAME.", "Cannot look up requests by %q.", arg)
		case cmd.Flags().Changed(name):
			return nil, term.Usagef("", "You passed the %s filter twice. Remove one of them.", name)
		default:
			if err := cmd.Flags().Set(name, value); err != nil {
				return nil, err
			}
		}
	}
	if len(who) > 1 {
		return nil, term.Usagef(words.ListRequests.With("k-17"), "You can look up only one API key, user or request at a time.")
	}
	return who, nil
}

func (c *command) printRequests(l *api.RequestList) {
	if len(l.Requests) == 0 {
		c.printNone("No recorded requests match.", l.Missing)
		return
	}
	rows := [][]string{{"TIME", "OUTCOME", "MODEL", "ORG", "KEY", "USER", "CAUSE", "REQUEST"}}
	for i := range l.Requests {
		r := &l.Requests[i]
		rows = append(rows, []string{r.At.Local().Format("2006-01-02 15:04:05"), ended(r), c.Cut(r.Model, 40), c.Cut(term.Dash(r.Org), 40), term.Dash(r.Key), term.Dash(r.User), term.Dash(why(r)), r.ID})
	}
	addOptionalColumn(rows, "HOOK", l.Requests, func(r order.RecordedRequest) string { return c.Cut(term.Tidy(r.DescribeCheck()), 80) })
	addOptionalColumn(rows, "RULES", l.Requests, func(r order.RecordedRequest) string { return c.describeRules(r.ListRules()) })
	addOptionalColumn(rows, "TRACE", l.Requests, func(r order.RecordedRequest) string { return r.TraceID })
	term.Table(c.Stdout, rows, term.StatusColumn("OUTCOME"))
	if l.Next != "" && len(l.Requests) == maxListedRequests {
		c.Printf("Showing %d of %s requests. To get all of them, use the same filters with %s\n", len(l.Requests), words.Number(l.Total), exportRequests.With("FILE"))
	} else if l.Next != "" {
		c.Printf("Showing %d of %s requests. Use --limit to show up to 500.\n", len(l.Requests), words.Number(l.Total))
	}
	c.printMissing(l.Missing, l.Lost)
}

// suggestInvestigation prints the next steps below a list that has requests.
func (c *command) suggestInvestigation(l *api.RequestList) {
	affected := slices.IndexFunc(l.Requests, func(r order.RecordedRequest) bool { return len(r.Corrections) > 0 })
	example := &l.Requests[max(affected, 0)]
	if haveMostlyFailed(l.Requests) {
		c.PrintHint("To see whether the provider has an outage, and how to fail over: %s", term.ShowStatus.With())
	} else if example.Hook == "" { // Gateways keep no traits of checks.
		c.PrintHint("To find related callers: %s", words.FindRelated.With("--like", example.ID))
	}
	c.PrintNext(words.ExplainRequest.On(example.ID))
}

// addOptionalColumn adds a column to a table of requests, unless none of them has a value for it.
func addOptionalColumn(rows [][]string, heading string, requests []order.RecordedRequest, valueOf func(order.RecordedRequest) string) {
	values := slicesx.Map(requests, valueOf)
	if !slices.ContainsFunc(values, func(value string) bool { return value != "" }) {
		return
	}
	rows[0] = append(rows[0], heading)
	for i, value := range values {
		rows[i+1] = append(rows[i+1], term.Dash(value))
	}
}

// haveMostlyFailed reports whether at least half of the requests have failed. Their callers are then victims.
func haveMostlyFailed(requests []order.RecordedRequest) bool {
	failed := slicesx.Count(requests, func(r order.RecordedRequest) bool { return r.Outcome == order.OutcomeFailed })
	return failed > 0 && 2*failed >= len(requests)
}

// ended says how a request ended, with its HTTP status. The status of a check says nothing, so it is left out.
func ended(r *order.RecordedRequest) string {
	if r.Hook != "" {
		return describeCheckOutcome(r.Outcome)
	}
	text := strings.ReplaceAll(r.Outcome, "_", " ")
	if r.ServedBy != "" {
		text += " " + r.ServedBy
	}
	if r.Status != 0 {
		text += " " + strconv.Itoa(r.Status)
	}
	return text
}

// describeCheckOutcome says how a check from a hook ended.
func describeCheckOutcome(outcome string) string {
	if outcome == order.OutcomeServed {
		return "allowed"
	}
	return strings.ReplaceAll(outcome, "_", " ")
}

// why names what caused the outcome of a request.
func why(r *order.RecordedRequest) string {
	text := strings.TrimSpace(r.Code + " " + strings.Join(r.Corrections, " "))
	if failure := outage.DescribeRequest(r); failure != "" {
		text = words.Join(", with ", failure, strings.Join(r.Corrections, " "))
	}
	if r.IsDeclined() && r.Code == "" {
		text = words.Join(", with ", "model declined", text)
	} else if !r.IsDeclined() {
		text = words.Join(", with ", strings.Join(r.Marks, ", "), text)
	}
	if len(r.Shadows) > 0 {
		text = strings.TrimSpace(text + " (shadow: " + strings.Join(r.Shadows, " ") + ")")
	}
	return text
}

func (c *command) printCallers(l *api.RequestList) {
	if len(l.Callers) == 0 {
		c.printNone("No recorded requests match.", l.Missing)
		return
	}
	rows := [][]string{{"REQUESTS", "NOT SERVED", "SPEND", "LAST SEEN", "ORG", "KEY", "APP", "USER"}}
	for _, r := range l.Callers {
		rows = append(rows, []string{
			words.Number(r.Requests), words.Number(r.NotServed), formatSpend(r.Spend), words.Until(r.Last, c.Now()),
			c.Cut(term.Dash(r.Org), 40), term.Dash(r.Key), c.Cut(term.Dash(r.App), 40), term.Dash(r.User),
		})
	}
	term.Table(c.Stdout, rows)
	if more := l.CallerCount - int64(len(l.Callers)); more > 0 {
		omitted := words.Plural(more, "other caller")
		if l.CallerCountEstimated {
			omitted = "about " + omitted
		}
		c.Printf("The table omits %s.\n", omitted)
	}
	if slices.ContainsFunc(l.Requests, func(r order.RecordedRequest) bool { return len(r.Tools) > 0 }) {
		c.PrintHint("To see what their agents have done: %s", words.ListAgents.With())
	}
}

// blockBusiest prints the command that shows what it would mean to block the caller with the most
// requests: its user if it has one, since many users can share a key.
func (c *command) blockBusiest(l *api.RequestList) {
	if len(l.Callers) == 0 || l.Callers[0].Key+l.Callers[0].User == "" || haveMostlyFailed(l.Requests) {
		return
	}
	who := &l.Callers[0]
	args := []string{words.Condition("key", who.Key)}
	if who.User != "" {
		args[0] = words.Condition("user", order.Pseudonym(who.User))
		if who.Org != "" {
			args = append(args, words.Condition("org", who.Org))
		}
	}
	c.PrintHint("To preview blocking the caller with the most requests: %s", words.Block.With(append(args, "--preview")...))
}

// printNone says that an answer is empty. It says none only if no gateway's requests are missing.
func (c *command) printNone(none string, missing []api.MissingRecord) {
	if len(missing) > 0 {
		none = "No requests were found, but some gateways' records are missing, so there may have been requests."
	}
	c.Printf("%s\n", none)
}

// describeOtherGateways returns a sentence to append about the other gateways of a group, or "" if it has none.
func describeOtherGateways(gap recordgap.Group) string {
	if len(gap.Others) == 0 {
		return ""
	}
	return " Earlier requests from " + gap.NameOthers() + " are missing for the same reason."
}

// mostMissing limits the warnings about gateways whose requests are missing.
const mostMissing = 10

// printMissing says which gateways' requests an answer lacks.
func (c *command) printMissing(missing []api.MissingRecord, lost int64) {
	unnamed := len(missing)
	for i, gap := range recordgap.Merge(missing) {
		if i == mostMissing {
			c.PrintWarning("Requests from %s are also missing. To list the gateways, add -o json.", words.Plural(int64(unnamed), "other gateway"))
			break
		}
		unnamed -= 1 + len(gap.Others)
		if gap.Kind == api.GapStoreDown {
			c.PrintWarning("The results have only what the gateways still keep, because ClickHouse could not be searched (%s).", term.Prose(gap.Why))
			continue
		}
		what := "all requests"
		period := recordgap.DescribePeriod(gap.MissingRecord, func(t time.Time) string { return t.Local().Format(time.DateTime) })
		if period != "" {
			what = "requests " + period
		}
		c.PrintWarning("The results omit %s from %s (%s).%s", what, recordgap.NameSource(gap.MissingRecord), term.Prose(gap.Why), describeOtherGateways(gap))
	}
	if lost > 0 {
		c.PrintWarning("The results may be incomplete, because gateways could not record %s.", words.Plural(lost, "request"))
	}
}
