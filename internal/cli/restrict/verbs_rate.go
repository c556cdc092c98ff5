package restrict

import (
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
)

// rateMetrics are the metrics that have a flag of their own.
var rateMetrics = []struct{ flag, metric string }{
	{"requests", "requests"}, {"input-tokens", "input_tokens"}, {"uncached-input-tokens", "uncached_input_tokens"}, {"output-tokens", "output_tokens"},
	{"total-tokens", "total_tokens"}, {"tool-calls", "tool_calls"}, {"concurrent", "concurrent"},
	{"distinct-users", "distinct_users"}, {"distinct-apps", "distinct_apps"},
}

func limitVerb() *verb {
	l := &limitFlags{short: make([]string, len(rateMetrics))}
	return &verb{
		use: "limit [MODEL…] --requests 10/1m --reason TEXT", kind: correction.Rate, bare: "model",
		short: "Limit how much and how often",
		long: `Limit how much and how often. --requests 10/1m is short for
--metric requests --limit 10 --window 1m; the other metrics have such a flag, too.

Tokens are those that the provider reports, with cached input, reasoning, and the compaction
of conversations. --uncached-input-tokens leaves out what was read from the provider's
cache. Requests that only count tokens are counted apart from the others.

--per user counts for each user. A request whose user is not known counts for its API key,
or else for its org; the same holds for --per key, org and ip. The answer says how much of
the traffic that is.`,
		example: `  andon limit --requests 10/1m --per key --all --reason "load"
  andon limit sim-large --output-tokens 5000/1h --per user --reason "abuse"
  andon limit --concurrent 4 --per org org=acme --reason "runaway agent"
  andon limit --metric tool_calls --limit 100 --window 1d --per user --all --reason "scripts"`,
		flags:  l.add,
		params: l.params,
	}
}

// limitFlags are the flags of andon limit.
type limitFlags struct {
	short                             []string // the values of the flags of rateMetrics
	metric, most, window, per, exceed string
}

func (l *limitFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	for i, m := range rateMetrics {
		example := "N/WINDOW, such as 10/1m or 100/hour"
		if m.metric == "concurrent" {
			example = "N at once"
		}
		f.StringVar(&l.short[i], m.flag, "", example)
		term.MustNotBeEmpty(cmd, m.flag)
	}
	f.StringVar(&l.metric, "metric", "", "what is counted, with --limit and --window")
	f.StringVar(&l.most, "limit", "", "how much is allowed in a window, or at once")
	f.StringVar(&l.window, "window", "", "the time over which is counted, 1s to 31d")
	f.StringVar(&l.per, "per", "", "user, org, key, ip, model or global (default global)")
	f.StringVar(&l.exceed, "on-exceed", "", "reject (default) or queue")
	term.MustNotBeEmpty(cmd, "per", "on-exceed")
}

func (l *limitFlags) params(args *[]string, _ time.Time) (term.Params, error) {
	for _, a := range *args {
		if _, _, ok := term.ReadRate(a); ok {
			return nil, term.Usagef("--requests "+a+", or --output-tokens "+a, "%s does not say of what", a)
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
		return nil, term.Usagef("--requests 10/1m, --input-tokens, --uncached-input-tokens, --output-tokens, --total-tokens, --tool-calls, --distinct-users, --distinct-apps or --concurrent 4", "the limit is missing")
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
		return term.Usagef("--metric requests --limit 10 --window 1m", "--limit and --window need --metric")
	case l.most == "":
		return term.Usagef("--metric "+l.metric+" --limit 10 --window 1m", "--metric needs --limit")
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
		return term.Usagef("one command for each limit", "two limits at once: %s and %s", p["metric"], metric)
	}
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	switch number := err == nil; {
	case metric == "concurrent" && number:
		p["metric"], p["limit"] = metric, n
		return nil
	case metric == "concurrent":
		return term.Usagef("--concurrent 4", "--%s %q is not a whole number: what runs at once has no window", flag, text)
	case number:
		return term.Usagef("--"+flag+" "+text+"/1m, "+text+"/1h or "+text+"/1d", "--%s %s lacks the time in which so much is allowed", flag, text)
	}
	n, window, ok := term.ReadRate(text)
	if !ok {
		return term.Usagef("--"+flag+" 10/1m, 100/hour or 1000/day", "--%s %q is not a whole number and a time", flag, text)
	}
	p["metric"], p["limit"], p["window"] = metric, n, window.String()
	return nil
}
