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
)

func disableVerb() *verb {
	return &verb{
		use: "disable FEATURE… [MODEL…] --reason TEXT", kind: correction.Capability, bare: "model",
		short: "Switch features off: web_search, shell, tools, tool:NAME, …",
		long:  "Switch features off. The features:\n  " + term.WrapWords(featureNames()) + "\nand tool:NAME for one tool, by its name or type. The rest of a request goes on; one\nthat offers no other tool is refused.",
		example: `  andon disable tools sim-large --reason "runs commands it should not"
  andon disable web_search shell org=acme --reason "exfiltration"
  andon disable tool:send_mail app=support-bot --reason "sends what it should not"`,
		params: func(args *[]string, _ time.Time) (term.Params, error) {
			names, err := bareArgs(args)
			if err != nil {
				return nil, err
			}
			features, models := splitFeatures(names)
			if len(features) == 0 {
				return nil, term.Usagef(disableExample(*args), "give the feature to switch off; they are in: andon corrections kinds")
			}
			*args = append(*args, models...)
			return term.Params{"disable": features}, nil
		},
	}
}

func featureNames() []string {
	return capabilityNames(func(k *correction.KindInfo) []correction.ValueInfo { return k.Features })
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
		case strings.HasPrefix(name, "tool:") || correction.Nearest(plain, known) != "": // the control plane names the right one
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
func disableExample(args []string) string {
	example := []string{"disable"}
	for _, a := range args {
		if name, value, _ := strings.Cut(a, "="); strings.TrimSuffix(name, "s") == "tool" && value != "" {
			for one := range strings.SplitSeq(value, ",") {
				example = append(example, "tool:"+one)
			}
		}
	}
	if len(example) == 1 {
		return "andon disable --help"
	}
	for _, a := range args {
		if name, _, _ := strings.Cut(a, "="); strings.TrimSuffix(name, "s") != "tool" {
			example = append(example, a)
		}
	}
	return term.QuoteAll(example)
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
		short: "Bound values: output_tokens, temperature, session_steps, …",
		long: "Bound values. The clamps:\n  " + term.WrapWords(clamps) + "\n\"andon corrections kinds\" says what each does.\nOf requests that do not mention reasoning, reasoning_tokens bounds only those to Gemini models by generateContent." +
			"\nSession clamps do not count what a running session has done without one; to end it at once, use stop --session.",
		example: `  andon clamp sim-large output_tokens=200 --reason "long answers leak"
  andon clamp session_steps=20 session_spend=0.5 --all --reason "runaway agents"`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().StringVar(&tokens, "output-tokens", "", "the same as output_tokens=N")
		},
		params: func(args *[]string, _ time.Time) (term.Params, error) {
			clamp := map[string]float64{}
			set := func(name, value string) error {
				n, err := strconv.ParseFloat(value, 64)
				if err != nil {
					return term.Usagef(clampExample(name, value), "%s %q is not a number", name, value)
				}
				if _, twice := clamp[name]; twice {
					return term.Usagef(name+"="+value, "%s is given twice", name)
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
					return nil, term.Usagef("one of "+strings.Join(clamps, ", "), "%q is nothing that can be clamped", name)
				}
				if err := set(name, value); err != nil {
					return nil, err
				}
			}
			*args = rest
			if tokens != "" {
				if _, err := strconv.ParseInt(tokens, 10, 64); err != nil {
					return nil, term.Usagef("--output-tokens 200", "--output-tokens %q is not a whole number", tokens)
				}
				if err := set("output_tokens", tokens); err != nil {
					return nil, err
				}
			}
			if len(clamp) == 0 {
				return nil, term.Usagef("output_tokens=200, or --output-tokens 200", "give the parameter to clamp")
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
	var file string
	var command *cobra.Command
	return &verb{
		use: "filter [MODEL…] --pattern TEXT --action cut --reason TEXT", kind: correction.Capability, bare: "model",
		short: "Filter prompts or answers, by patterns or a detector",
		long: `Filter prompts or answers, by texts and regular expressions (RE2, of bounded length), or by
a detector that the gateways' configuration names. Without --exact, texts match in any
case and width, with typographic or plain punctuation, with composed or decomposed accents,
with any white space for a space, and through invisible characters.

Actions: block refuses, redact removes the words, cut ends the answer, reroute asks the
fallback, hold waits for an operator (andon approvals held). If the caller has already seen the
beginning of a stream, reroute ends it there.`,
		example: `  andon filter --direction output --pattern "internal only" --action cut --all --reason "leak"
  andon filter --pattern-file words.txt --regexp '[0-9]{3}-[0-9]{2}-[0-9]{4}' --action redact org=acme --reason "personal data"
  andon filter sim-large --direction both --detector guard --threshold 0.8 --action block --reason "abuse"`,
		flags: func(cmd *cobra.Command) {
			command = cmd
			fs := cmd.Flags()
			fs.StringVar(&f.Direction, "direction", "output", "input, output or both")
			fs.StringArrayVar(&f.Patterns, "pattern", nil, "a literal text; may be given again")
			fs.StringVar(&file, "pattern-file", "", fmt.Sprintf("`file` of literal texts, one on each line without the blanks around it; at most %d", correction.MaxPatterns))
			fs.StringArrayVar(&f.Regexps, "regexp", nil, "a regular expression of bounded length; may be given again")
			fs.BoolVar(&f.Exact, "exact", false, "find texts exactly as they are written")
			fs.StringVar(&f.Detector, "detector", "", "a configured detector, instead of patterns")
			fs.Float64Var(&f.Threshold, "threshold", 0, "with --detector: the lowest score that counts (default 0.5)")
			fs.StringVar(&f.OnError, "on-error", "", "with --detector: block (default) or pass while it fails")
			fs.StringVar(&f.Action, "action", "block", "block, redact, cut, reroute or hold")
			term.MustNotBeEmpty(cmd, "on-error")
			term.Instead(cmd, "pattern", "pattern-file", "regexp", "detector")
		},
		params: func(*[]string, time.Time) (term.Params, error) {
			own := f
			if file != "" {
				lines, err := readPatterns(file)
				if err != nil {
					return nil, err
				}
				for _, warning := range patternWarnings(file, lines) {
					fmt.Fprintf(term.Clean(command.ErrOrStderr()), "warning: %s\n", warning)
				}
				own.Patterns = slices.Concat(own.Patterns, lines)
			}
			patterns := len(own.Patterns)+len(own.Regexps) > 0
			switch {
			case own.Detector == "" && !patterns:
				return nil, term.Usagef("--pattern TEXT, --pattern-file FILE, --regexp RE, or --detector NAME", "give the text or pattern to look for")
			case own.Detector == "":
				own.Detector = correction.DetectorPatterns
			case patterns && own.Detector != correction.DetectorPatterns:
				return nil, term.Usagef("--pattern … alone, or --detector "+own.Detector+" alone", "patterns and a detector are two filters: make a correction of each")
			}
			return term.Params{"filter": own}, nil
		},
	}
}

const unknownVersion = "unknown-version"

// pinQuery adds to a command's query what only a pin has.
func pinQuery(cmd *cobra.Command, rest string) string {
	if meant, err := cmd.Flags().GetBool(unknownVersion); err != nil || !meant {
		return rest
	}
	if rest == "" {
		return "?unknown_version=accept"
	}
	return rest + "&unknown_version=accept"
}

func pinVerb() *verb {
	return &verb{
		use: "pin MODEL VERSION --reason TEXT", kind: correction.Capability, bare: "model",
		short: "Serve a certain version of a model, such as the one before",
		long: `Serve a certain version of a model, such as the one before. A pin replaces an earlier one
with the same scope, which does not come back when the new one is lifted. If two pins with
different scopes reach a request, the later one decides. Fine-tunes keep their own version.
"previous" is the version before the current one, if that is clear; andon models lists the
versions.`,
		example: `  andon pin sim-large previous --reason "the new weights are worse"
  andon pin sim-large sim-large-0 --reason "the new weights are worse"`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().Bool(unknownVersion, false, "also accept a version that no gateway has, which refuses every request")
		},
		params: func(args *[]string, _ time.Time) (term.Params, error) {
			a, at, bare := *args, -1, 0 // the version is the last of those that say no dimension
			for i := range a {
				if !strings.Contains(a[i], "=") {
					at, bare = i, bare+1
				}
			}
			if at < 0 || bare < 2 && !slices.ContainsFunc(a, func(s string) bool { return strings.HasPrefix(s, "model") }) {
				return nil, term.Usagef("models and versions are in: andon models", "a model and a version are needed")
			}
			version := a[at]
			*args = slices.Delete(slices.Clone(a), at, at+1)
			return term.Params{"pin": version}, nil
		},
	}
}
