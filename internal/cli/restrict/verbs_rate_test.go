package restrict

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// parseLimit returns the parameters that a command line of andon limit asks for.
func parseLimit(t *testing.T, line string) (term.Params, error) {
	t.Helper()
	limit := limitVerb()
	cmd := &cobra.Command{}
	limit.flags(cmd)
	if err := cmd.ParseFlags(strings.Fields(line)); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	args := cmd.Flags().Args()
	return limit.params(&args, time.Time{})
}

// isUsageError reports whether err is a usage error whose message contains a text.
func isUsageError(err error, text string) bool {
	usage, ok := errors.AsType[*term.UsageError](err)
	return ok && strings.Contains(usage.Error(), text)
}

func TestLimitFlags_Valid(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]term.Params{
		"--requests 10/1m":                           {"metric": "requests", "limit": int64(10), "window": "1m"},
		"--output-tokens 100/hour --per user":        {"metric": "output_tokens", "limit": int64(100), "window": "1h", "per": "user"},
		"--metric tool-calls --limit 5 --window 30s": {"metric": "tool_calls", "limit": int64(5), "window": "30s"},
		"--concurrent 4 --on-exceed queue":           {"metric": "concurrent", "limit": int64(4), "on_exceed": "queue"},
		"--spend $0.50/1h --instead-of c-1":          {"metric": "spend", "amount": "0.50", "window": "1h", "instead_of": "c-1"},
	} {
		got, err := parseLimit(t, line)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v and the error %v, want %v", line, got, err, want)
		}
	}
}

func TestLimitFlags_Invalid(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--per user":                   "Specify what to limit",
		"10/1m":                        "does not say what to count",
		"--requests 10":                "needs a time window",
		"--requests 1.5/1m":            "must be a whole number and a time window",
		"--requests 10/soon":           "must be a whole number and a time window",
		"--concurrent 4/1m":            "has no time window",
		"--spend 50":                   "needs an amount in US dollars and a time window",
		"--requests 1/1m --spend 5/1d": "only one metric",
		"--requests 1/1m --metric tool_calls --limit 5 --window 1m": "only one metric",
		"--limit 10 --window 1m":                                    "Add --metric",
		"--metric requests --window 1m":                             "Add --limit",
	} {
		got, err := parseLimit(t, line)
		if !isUsageError(err, want) {
			t.Errorf("%s: got %v and the error %v, want a usage error with %q", line, got, err, want)
		}
	}
}
