package restrict

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/words"
)

func disableVerb() *verb {
	return &verb{
		use: "disable FEATURE… [MODEL…] --reason TEXT", kind: correction.Capability, bare: "model",
		commonFlags: "reason preview for except share shadow incident public-reason",
		short:       "Disable a tool or a feature, such as web search",
		long: `Disable a built-in feature, or a single tool with tool:NAME (its name or type). The features are:

  ` + term.WrapWords(featureNames()) + `

Gateways remove the feature from each request and serve the rest. If that would change the meaning
of the request, or leave it with no tool, they refuse it with status 422. If the model calls a
disabled tool anyway, the response is ended.

To allow only some tools, disable the feature tools and name them with --except tool=NAME,NAME.

'tool:PREFIX*' covers every tool whose name starts with PREFIX. 'tool:mcp__SERVER__*' disables a whole
MCP server: its tools as each agent names them, reads of its resources, and calls by the provider.
The server's instructions and earlier results still reach the model. The feature mcp covers only
servers that the provider calls.`,
		example: `  andon disable tools sim-large --reason "runs commands it should not"
  andon disable tools --except tool=read,grep --all --reason "read-only agents"
  andon disable web_search shell org=acme --reason "exfiltration"
  andon disable tool:send_mail app=support-bot --reason "sends what it should not"
  andon disable 'tool:mcp__github__*' --all --reason "the server is compromised"`,
		params: func(args *[]string, _ time.Time) (term.Params, error) {
			names, err := bareArgs(args)
			if err != nil {
				return nil, err
			}
			features, models := splitFeatures(names)
			if len(features) == 0 {
				return nil, term.Usagef(disableExample(*args), "Specify a feature to disable, such as web_search, or a tool as tool:NAME.")
			}
			*args = append(*args, models...)
			return term.Params{"disable": features}, nil
		},
	}
}

func featureNames() []string {
	return capabilityNames(func(k *correction.KindInfo) []correction.ValueInfo { return k.Features })
}

// looksLikeFeature reports whether a name is a tool or a feature, perhaps with a typing mistake.
func looksLikeFeature(name string) bool {
	plain, known := strings.ReplaceAll(strings.ToLower(name), "-", "_"), featureNames()
	return strings.HasPrefix(name, "tool:") || slices.Contains(known, plain) || correction.Nearest(plain, known) != ""
}

// splitFeatures tells the features among the arguments of disable from models. A name that is no
// feature and not alike one is a model, if a feature is given, too.
func splitFeatures(names []string) (features, models []string) {
	known := featureNames()
	for _, name := range names {
		plain := strings.ReplaceAll(strings.ToLower(name), "-", "_")
		switch {
		case slices.Contains(known, plain):
			features = append(features, plain)
		case looksLikeFeature(name): // the control plane names the right one
			features = append(features, name)
		default:
			models = append(models, name)
		}
	}
	if len(features) == 0 {
		return models, nil
	}
	return features, models
}

// disableExample is how a disable is written that names no feature: with the tool that is
// probably meant, if tool=NAME says only which requests it reaches.
func disableExample(args []string) *words.Action {
	var example []string
	for _, a := range args {
		if name, value, _ := strings.Cut(a, "="); strings.TrimSuffix(name, "s") == "tool" && value != "" {
			for one := range strings.SplitSeq(value, ",") {
				example = append(example, "tool:"+one)
			}
		}
	}
	if len(example) == 0 {
		return disableFeature.With("--help")
	}
	for _, a := range args {
		if name, _, _ := strings.Cut(a, "="); strings.TrimSuffix(name, "s") != "tool" {
			example = append(example, a)
		}
	}
	return disableFeature.With(example...)
}

// capabilityNames are the names of a registry of capability.
func capabilityNames(of func(*correction.KindInfo) []correction.ValueInfo) []string {
	var names []string
	for _, k := range correction.Catalogue() {
		for _, v := range of(&k) {
			names = append(names, v.Name)
		}
	}
	return names
}

func clampVerb() *verb {
	var tokens string
	clamps := capabilityNames(func(k *correction.KindInfo) []correction.ValueInfo { return k.Clamps })
	return &verb{
		use: "clamp [MODEL…] NAME=VALUE… --reason TEXT", kind: correction.Capability, bare: "model",
		commonFlags: "reason preview for except share shadow incident public-reason",
		short:       "Cap output tokens, temperature or agent session length",
		long: `Set an upper limit on a value of each request or agent session. You can cap these values:

  ` + term.WrapWords(clamps) + `

Gateways lower output_tokens, choices, temperature and reasoning_tokens to the cap. They refuse
requests that exceed any other cap with status 422. For details, run "andon corrections kinds".
If a request does not mention reasoning, reasoning_tokens applies only to Gemini models.

All gateways share the usage of a session. session_agents caps the requests that one session runs at the
same time. session_parallel counts all of a caller's requests together, even across sessions, unless
they continue a response or conversation that the provider stores.
session_spend is in US dollars. To end a session immediately, use "andon stop --session".`,
		example: `  andon clamp sim-large output_tokens=200 --reason "long answers leak"
  andon clamp session_steps=20 session_spend=0.5 --all --reason "runaway agents"`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().StringVar(&tokens, "output-tokens", "", "maximum number of tokens in a response (same as output_tokens=N)")
		},
		params: func(args *[]string, _ time.Time) (term.Params, error) {
			clamp := map[string]float64{}
			set := func(name, value string) error {
				n, err := strconv.ParseFloat(value, 64)
				if err != nil {
					return term.Usagef(clampExample(name, value), "The cap for %s must be a number, but you gave %q.", name, value)
				}
				if _, twice := clamp[name]; twice {
					return term.Usagef(name+"="+value, "The cap for %s is given twice. Keep only one value.", name)
				}
				clamp[name] = n
				return nil
			}
			var rest []string
			for _, a := range *args {
				name, value, ok := strings.Cut(a, "=")
				name = strings.ReplaceAll(name, "-", "_")
				if !ok || !slices.Contains(clamps, name) && term.IsDimension(name) {
					rest = append(rest, a)
					continue
				}
				if !slices.Contains(clamps, name) {
					return nil, term.Usagef("Use one of "+strings.Join(clamps, ", "), "%q is not a value that Andon can cap.", name)
				}
				if err := set(name, value); err != nil {
					return nil, err
				}
			}
			*args = rest
			if tokens != "" {
				if _, err := strconv.ParseInt(tokens, 10, 64); err != nil {
					return nil, term.Usagef("--output-tokens 200", "The value of --output-tokens must be a whole number, but you gave %q.", tokens)
				}
				if err := set("output_tokens", tokens); err != nil {
					return nil, err
				}
			}
			if len(clamp) == 0 {
				return nil, term.Usagef("Add an argument such as output_tokens=200.", "Specify the value to cap and its maximum.")
			}
			return term.Params{"clamp": clamp}, nil
		},
	}
}

// clampExample is how a clamp is written whose value is not a number: the one that was
// meant, if only its comma is wrong.
func clampExample(name, value string) string {
	example := "200"
	if name == "temperature" || name == "session_spend" {
		example = "0.5"
		value = strings.Replace(value, ",", ".", 1)
	} else {
		value = strings.ReplaceAll(value, ",", "")
	}
	if _, err := strconv.ParseFloat(value, 64); err == nil {
		example = value
	}
	return name + "=" + example
}

func filterVerb() *verb {
	f := correction.Filter{}
	var file, holdFor string
	var sets []string
	var command *cobra.Command
	var v *verb
	v = &verb{
		use: "filter [MODEL…] --pattern TEXT --action cut --reason TEXT", kind: correction.Capability, bare: "model",
		rescope:     holdNamedTools,
		commonFlags: "pattern like common action ready tool direction reason preview",
		short:       "Filter prompts or responses by pattern or classifier",
		long: `Check prompts, responses or tool calls, and block, redact or hold those that match. A filter
matches patterns, the name of a tool (--tool), a known prompt and its close variants (--like), or
whatever a classifier from gateway.detectors flags.

You can give up to 10,000 literal patterns and 1,000 regular expressions (RE2, with a bounded match
length), each of at most 1,024 bytes. One filter uses either these or a classifier.

Without --exact, matching ignores case, character width, typographic punctuation, the encoding of
accents, the kind of white space, and invisible characters.

Use --action to choose what happens on a match:

  block    Refuse the request with status 403, or end a stream that has started (default).
  redact   Replace the match with [removed]. This needs patterns or a built-in detector.
  cut      End a stream before the match, or refuse a request that is not streamed.
  reroute  Send the request to the fallback model, or end a stream that has started.
  hold     Wait for an operator, and refuse after --hold-for. See "andon approvals held".

Without a pattern, --tool NAME --action hold holds every call to that tool, for all callers unless
you name some. With a pattern, --tool selects the requests that offer the tool.

With --in session, a chat detector reviews each response's tool calls together with the earlier
steps of the agent's session. Add text or reasoning to show it the model's own words too. On a
match, block refuses the response, and hold pauses the session. A failed review refuses the response
with status 503. --lag 1 lets one response go ahead while its review runs. With --shadow, the
detector runs in the background, and each match is a signal with its score.

With --in tool-calls, the client gets each tool call whole or not at all. --ready adds built-in
rules for these accidents:

` + ready.FormatHelp() + `

Unless you set --arguments, --ready checks only free-form input and these arguments:

` + ready.FormatArguments() + `

The rules read a command as a shell would, so a commit message or a search that only mentions a
command passes. With --preview, you see which recent calls they would have matched. In prompts and
in text, --ready matches patterns instead.

--like and --text-file match a prompt and its close variants, without storing the text. They take
the same values as "andon requests related", and can block, hold or reroute for 7d (at most 30d). Text
that most users of an API key send may be its application's template, so its variants need --common.

A pattern file is a JSON array of strings, or has one pattern per line and no comments or bullets.
To use such a line as a pattern, put it in quotation marks.`,
		example: `  andon filter --direction output --pattern "internal only" --action cut --all --reason "leak"
  andon filter --detector personal-data --direction both --action redact org=acme --reason "personal data"
  andon filter --like r-8161fbc6-3 --all --reason "jailbreak"
  andon filter --tool bash --action hold app=nightly-agent --reason "runs commands it should not"
  andon filter --in tool-calls --ready sql,cloud --action hold --hold-for 10m --all --reason "agents in production"
  andon filter --in session --detector reviewer --action hold --hold-for 30m org=acme --reason "agents with production access"
  andon filter sim-large --direction both --detector guard --threshold 0.8 --action block --reason "abuse"`,
		flags: func(cmd *cobra.Command) {
			command = cmd
			fs := cmd.Flags()
			fs.StringVar(&f.Direction, "direction", "output", "which text to check: input (prompts), output (responses) or both")
			fs.StringArrayVar(&f.Patterns, "pattern", nil, "literal text to match (repeatable)")
			fs.StringVar(&file, "pattern-file", "", fmt.Sprintf("`file` with one literal pattern per line or a JSON array, up to %d; surrounding spaces are ignored", correction.MaxPatterns))
			fs.StringArrayVar(&f.Regexps, "regexp", nil, "RE2 regular expression with a bounded match length (repeatable)")
			fs.StringVar(&f.Like, "like", "", "match the prompt of the request, case, incident or caller with this `ID`, and close variants")
			v.prompt.add(cmd)
			fs.BoolVar(&f.Exact, "exact", false, "match patterns exactly as written, or with --like only identical prompts")
			fs.StringVar(&f.Detector, "detector", "", "secrets, personal-data, or a classifier from gateway.detectors")
			fs.Float64Var(&f.Threshold, "threshold", 0, "lowest --detector score that counts as a match, up to 1 (default 0.5)")
			fs.StringVar(&f.OnError, "on-error", "", "what to do with requests if --detector fails: block (default) or pass")
			fs.StringVar(&f.Action, "action", "block", "what to do on a match: block, redact, cut, reroute or hold")
			fs.StringSliceVar(&f.In, "in", nil, "`parts` of a response that patterns check: text, reasoning or tool-calls (default: all), or session to have --detector review tool calls")
			fs.IntVar(&f.Lag, "lag", 0, "with --in session and --action hold, the `number` of responses that may go ahead during their reviews, up to 10")
			fs.StringSliceVar(&f.Arguments, "arguments", nil, "`names` of the tool arguments to check (default: all)")
			fs.StringSliceVar(&sets, "ready", nil, "`sets` of built-in rules for tool calls: sql, shell, cloud or git")
			fs.StringVar(&holdFor, "hold-for", "", "how long a held request waits for an operator, up to 1h (default 2m)")
			term.MustNotBeEmpty(cmd, "on-error", "hold-for", "like")
			term.Instead(cmd, "pattern", "pattern-file", "regexp", "detector", "ready", "like", "text-file", "tool")
		},
		params: func(*[]string, time.Time) (term.Params, error) {
			withRules := correction.Params{Filter: &f}
			err := ready.Use(&withRules, sets)
			if err != nil {
				return nil, term.Usagef("--ready sql,cloud", "Cannot use --ready, because %v.", err)
			}
			own := *withRules.Filter
			if holdFor != "" {
				if own.HoldFor, err = term.Lasting("--hold-for", holdFor); err != nil {
					return nil, err
				}
			}
			if file != "" {
				lines, err := readPatterns(file)
				if err != nil {
					return nil, err
				}
				v.warnings = patternWarnings(file, lines)
				own.Patterns = slices.Concat(own.Patterns, lines)
			}
			if err := v.prompt.applyTo(&own); err != nil {
				return nil, err
			}
			patterns := len(own.Patterns)+len(own.Regexps)+len(sets) > 0
			switch {
			case own.Like != "" && (patterns || own.Detector != ""):
				return nil, term.Usagef("Create a separate filter for the prompt.", "A filter cannot combine --like or --text-file with patterns or a detector.")
			case own.Like != "":
				if own.Detector = correction.DetectorFingerprint; !command.Flags().Changed("direction") {
					own.Direction = "input"
				}
			case own.Detector == "" && own.ReviewsSessions():
				return nil, term.Usagef("Add --detector with the name of a chat detector from gateway.detectors, and use no patterns.", "A session filter needs a model that reviews the steps.")
			case own.Lag != 0 && !own.ReviewsSessions():
				return nil, term.Usagef("Remove --lag, or add --in session.", "Only a session filter can have a lag.")
			case own.Detector == "" && !patterns:
				// holdNamedTools completes or rejects it.
			case own.Detector == "":
				own.Detector = correction.DetectorPatterns
			case patterns && own.Detector != correction.DetectorPatterns:
				return nil, term.Usagef("Create one filter with the patterns, and another with --detector "+own.Detector+".", "A filter cannot use both patterns and a detector.")
			}
			if withRules.Ready != nil {
				return term.Params{"filter": own, "ready": withRules.Ready}, nil
			}
			return term.Params{"filter": own}, nil
		},
	}
	return v
}

func pinVerb() *verb {
	return &verb{
		use: "pin MODEL VERSION --reason TEXT", kind: correction.Capability, bare: "model",
		commonFlags: "reason preview for except share shadow incident public-reason",
		short:       "Serve the version of a model that you choose",
		long: `Serve a specific version of a model, usually to roll it back. To list the versions, run
"andon models". VERSION can be "previous", which means the only other version, or the next lower
one if the names differ only in their numbers.

VERSION can also be a dated snapshot that is not configured, if an earlier response or an eval has
shown that the provider has it.

A pin permanently replaces an earlier pin with the same scope. If pins with different scopes match
a request, the newest pin applies. Fine-tunes keep their own version. A pin does not override a
stop.

If another pin keeps VERSION from any of the same callers, your pin needs the approvals and
restoration criteria of a lift of that pin.`,
		example: `  andon pin sim-large previous --reason "the new weights are worse"
  andon pin sim-large sim-large-0 --reason "the new weights are worse"`,
		params: func(args *[]string, _ time.Time) (term.Params, error) {
			a, at, bare := *args, -1, 0 // the version is the last of those that say no dimension
			for i := range a {
				if !strings.Contains(a[i], "=") {
					at, bare = i, bare+1
				}
			}
			if at < 0 || bare < 2 && !slices.ContainsFunc(a, func(s string) bool { return strings.HasPrefix(s, "model") }) {
				hint := term.Textf("To list the models and their versions, run: %s", words.ListModels.With())
				return nil, term.Usagef(hint, "Specify both the model and the version to pin it to.")
			}
			version := a[at]
			*args = slices.Delete(slices.Clone(a), at, at+1)
			return term.Params{"pin": version}, nil
		},
	}
}
