package restrict

import (
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// rateMetrics are the metrics that have a flag of their own.
var rateMetrics = []struct{ flag, metric string }{
	{"requests", "requests"}, {"input-tokens", "input_tokens"}, {"uncached-input-tokens", "uncached_input_tokens"}, {"output-tokens", "output_tokens"},
	{"total-tokens", "total_tokens"}, {"tool-calls", "tool_calls"}, {"concurrent", "concurrent"},
	{"distinct-users", "distinct_users"}, {"distinct-apps", "distinct_apps"}, {"spend", correction.MetricSpend},
}

func limitVerb() *verb {
	l := &limitFlags{short: make([]string, len(rateMetrics))}
	return &verb{
		use: "limit [MODEL…] --requests 10/1m --reason TEXT", kind: correction.Rate, bare: "model",
		commonFlags: "requests total-tokens spend per reason preview for except incident",
		short:       "Set a rate limit on requests, tokens, tool calls or spend",
		long: `Set a rate limit that all gateways share. Requests over the limit get status 429, or wait for up to
30 seconds with --on-exceed queue. The sliding window can be from 1s to 31d.
--requests 10/1m is short for --metric requests --limit 10 --window 1m.

Token limits use the provider's counts, including cached input, reasoning and conversation
compaction. --uncached-input-tokens leaves out tokens read from the provider's cache. Requests
that only count tokens have a separate counter.

--spend counts US dollars at the prices in gateway.models, and refuses requests that have no price.

A limit per month is a budget. It counts the calendar month in UTC, starts from what its callers
have already used, and alerts at 80%.

Without --per, all callers in scope share one limit. With --per user, key, org or ip, each gets its
own. If that value is unknown, the request counts toward its API key, or else its organization.`,
		example: `  andon limit --requests 10/1m --per key --all --reason "load"
  andon limit sim-large --output-tokens 5000/1h --per user --reason "abuse"
  andon limit --spend 50/1d --per key --all --reason "cap the cost of a stolen key"
  andon limit org=acme --spend 500/month --reason "team budget"
  andon limit --spend 800/month --instead-of c-4 --reason "larger team"
  andon limit --concurrent 4 --per org org=acme --reason "runaway agent"
  andon limit --metric tool_calls --limit 100 --window 1d --per user --all --reason "scripts"`,
		flags:  l.add,
		params: l.params,
	}
}

// limitFlags are the flags of andon limit.
type limitFlags struct {
	short                                        []string // the values of the flags of rateMetrics
	metric, most, window, per, exceed, insteadOf string
}

func (l *limitFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	for i, m := range rateMetrics {
		example := "maximum " + words.Metric(0, m.metric) + " per time window, such as 10/1m or 100/hour"
		if m.metric == "concurrent" {
			example = "maximum number of requests that run at the same time"
		} else if m.metric == correction.MetricSpend {
			example = "maximum US dollars per time window, such as 50/1d or 500/month"
		}
		f.StringVar(&l.short[i], m.flag, "", example)
		term.MustNotBeEmpty(cmd, m.flag)
	}
	f.StringVar(&l.metric, "metric", "", "what to count, such as requests; use with --limit and --window")
	f.StringVar(&l.most, "limit", "", "maximum amount of --metric per window")
	f.StringVar(&l.window, "window", "", "length of the sliding window for --metric, from 1s to 31d, or month")
	f.StringVar(&l.per, "per", "", "count separately for each user, org, key, ip or model (default global: one shared count)")
	f.StringVar(&l.exceed, "on-exceed", "", "what to do with requests over the limit: reject (default) or queue")
	f.StringVar(&l.insteadOf, "instead-of", "", "`ID` of a limit to replace, keeping what it has counted; without a scope, also its scope and options")
	term.MustNotBeEmpty(cmd, "per", "on-exceed", "instead-of")
}

func (l *limitFlags) params(args *[]string, _ time.Time) (term.Params, error) {
	for _, a := range *args {
		if _, _, ok := term.ReadRate(a); ok {
			return nil, term.Usagef("--requests "+a+", or --output-tokens "+a, "The rate %s does not say what to count. Put a flag such as --requests before it.", a)
		}
	}
	p := term.Params{}
	for i, m := range rateMetrics {
		if l.short[i] == "" {
			continue
		}
		if err := setLimit(p, m.flag, m.metric, l.short[i]); err != nil {
			return nil, err
		}
	}
	if err := l.longForm(p); err != nil {
		return nil, err
	}
	if p["metric"] == nil {
		return nil, term.Usagef("Add --requests 10/1m, --spend 50/1d, --input-tokens, --uncached-input-tokens, --output-tokens, --total-tokens, --tool-calls, --distinct-users, --distinct-apps or --concurrent 4.", "Specify what to limit and the maximum rate.")
	}
	if l.insteadOf != "" {
		p["instead_of"] = l.insteadOf
	}
	if l.per != "" {
		p["per"] = l.per
	}
	if l.exceed != "" {
		p["on_exceed"] = l.exceed
	}
	return p, nil
}

// longForm puts --metric, --limit and --window into p, if they are given.
func (l *limitFlags) longForm(p term.Params) error {
	switch {
	case l.metric == "" && l.most == "" && l.window == "":
		return nil
	case l.metric == "":
		return term.Usagef("--metric requests --limit 10 --window 1m", "Add --metric to say what --limit and --window count.")
	case l.most == "":
		return term.Usagef("--metric "+l.metric+" --limit 10 --window 1m", "Add --limit to set the maximum for --metric.")
	}
	text := l.most
	if l.window != "" {
		text += "/" + l.window
	}
	return setLimit(p, "limit", strings.ReplaceAll(l.metric, "-", "_"), text)
}

// setLimit puts a limit such as 10/1m into p. Errors name the flag.
func setLimit(p term.Params, flag, metric, text string) error {
	if p["metric"] != nil {
		return term.Usagef("Run a separate command for each rate limit.", "A rate limit can count only one metric, but you gave both %s and %s.", p["metric"], metric)
	}
	if metric == correction.MetricSpend {
		amount, per, _ := strings.Cut(text, "/")
		_, window, ok := term.ReadRate("1/" + per)
		if !ok || per == "" {
			return term.Usagef("--spend 50/1d", "The spend limit %q needs an amount in US dollars and a time window, such as /1d or /month.", text)
		}
		p["metric"], p["amount"], p["window"] = metric, strings.TrimPrefix(strings.TrimSpace(amount), "$"), window.String()
		return nil
	}
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	switch number := err == nil; {
	case metric == "concurrent" && number:
		p["metric"], p["limit"] = metric, n
		return nil
	case metric == "concurrent":
		return term.Usagef("--concurrent 4", "The value of --%s must be a whole number, not %q, because a concurrency limit has no time window.", flag, text)
	case number:
		return term.Usagef("--"+flag+" "+text+"/1m, "+text+"/1h or "+text+"/1d", "The rate limit --%s %s needs a time window, such as /1m.", flag, text)
	}
	n, window, ok := term.ReadRate(text)
	if !ok {
		return term.Usagef("--"+flag+" 10/1m, 100/hour or 1000/day", "The value of --%s must be a whole number and a time window, but you gave %q.", flag, text)
	}
	p["metric"], p["limit"], p["window"] = metric, n, window.String()
	return nil
}
