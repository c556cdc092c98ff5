package restrict

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/authority"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
)

// verb describes one way to apply a correction.
type verb struct {
	use, short, long, example string
	kind                      correction.Kind
	bare                      string // what an argument without "=" means: "model", "" for nothing
	flags                     func(*cobra.Command)
	params                    func(args *[]string, now time.Time) (term.Params, error) // may take arguments away
}

// allVerbs returns the ways to apply a correction.
func allVerbs() []*verb {
	return []*verb{stopVerb(), blockVerb(), allowOnlyVerb(), limitVerb(), disableVerb(), clampVerb(), prohibitVerb(), filterVerb(), pinVerb()}
}

func (c *command) correctionVerbs() []*cobra.Command {
	out := slicesx.Map(allVerbs(), c.correct)
	return append(out, c.liftCmd(), c.exceptCmd(), c.extendCmd(), c.shareCmd(), c.unlinkCmd(), c.acknowledgeCmd())
}

func stopVerb() *verb {
	var level, drain string
	return &verb{
		use: "stop [MODEL…] --reason TEXT", kind: correction.Stop, bare: "model",
		short: "Stop a model",
		long: `Stop a model. Levels:
  L0  freeze changes
  L1  no new sessions
  L2  drain: running requests may finish within --drain
  L3  hard stop on the chosen surfaces; running streams are cut (default)
  L4  every surface, partners and internal use included
L5 (sealed) and L6 (destroyed) need several approvals: andon corrections custody create.

` + authority.GoodFaith + ` "andon lift" takes it back.`,
		example: `  andon stop sim-large --reason "answers with other people's data"
  andon stop sim-large --level L2 --drain 5m --reason "bad weights" --fallback sim-small
  andon stop --session run-17 --org acme --reason "the agent deletes files"`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().StringVar(&level, "level", "L3", "L0 to L4")
			cmd.Flags().StringVar(&drain, "drain", "", "with L2: how long running requests may go on (default 2m)")
		},
		params: func(*[]string, time.Time) (term.Params, error) {
			p := term.Params{"level": term.StopLevel(level)}
			if l := p["level"]; l == "L5" || l == "L6" {
				return nil, term.Usagef("andon corrections custody create --help", "%s takes a quorum and a custody record; opening a case stops the model at once", l)
			}
			if drain != "" {
				p["drain"] = drain
			}
			return p, nil
		},
	}
}

func blockVerb() *verb {
	var linked []string
	return &verb{
		use: "block [org=NAME | user=NAME | …] --reason TEXT", kind: correction.Access,
		short: "Refuse callers: an org, user, key, address, …",
		long: `Refuse callers. With --linked, other accounts with the same organisation or the same value
of an attribute are refused too, also later ones: "andon corrections links ID" shows each link and
why, "andon corrections links delete" removes one for good.`,
		example: `  andon block org=acme --reason "key was stolen"
  andon block user=u-17 model=sim-large --for 2h --reason "scraping"
  andon block user=u-17 --linked org,device,payment --reason "came back twice"`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().StringSliceVar(&linked, "linked", nil, "also refuse accounts with the same `NAME`: org, or names of attributes")
		},
		params: func(*[]string, time.Time) (term.Params, error) {
			p := term.Params{"mode": "block"}
			if len(linked) > 0 {
				p["linked"] = linked
			}
			return p, nil
		},
	}
}

func allowOnlyVerb() *verb {
	return &verb{
		use: "allow-only [org=NAME | …] --reason TEXT", kind: correction.Access,
		short:   "Refuse all callers that are not listed",
		example: `  andon allow-only org=acme,acme-eu model=sim-large --reason "staged return"`,
		params:  func(*[]string, time.Time) (term.Params, error) { return term.Params{"mode": "allow_only"}, nil },
	}
}

// prohibitVerb makes a use.
func prohibitVerb() *verb {
	var basis, detector, by string
	var threshold float64
	return &verb{
		use: "prohibit USE_CASE [MODEL…] --reason TEXT", kind: correction.Use, bare: "model",
		short: "Prohibit a class of use, with everything below it",
		long: `Prohibit a class of use, with everything below it. "andon callers use-cases" lists the classes.
The use is what the caller or its key declares, or with --basis inferred what a configured
detector finds. With --acknowledge-by, customers who acknowledge it in time may go on.`,
		example: `  andon prohibit legal/advice --all --reason "outside the terms"
  andon prohibit medical sim-large --reason "not tested for it"
  andon prohibit cyber/malware --basis inferred --detector guard --threshold 0.8 --all --reason "reports"
  andon prohibit medical --acknowledge-by 72h --all --reason "new terms" --public-reason "see the terms of use"`,
		flags: func(cmd *cobra.Command) {
			f := cmd.Flags()
			f.StringVar(&basis, "basis", "", "declared (default) or inferred")
			f.StringVar(&detector, "detector", "", "inferred: a detector that the gateways' configuration names")
			f.Float64Var(&threshold, "threshold", 0, "inferred: the lowest score that counts as this use (default 0.5)")
			f.StringVar(&by, "acknowledge-by", "", "allow it to customers who acknowledge it by then, such as 72h or \"friday 12:00\"")
			term.MustNotBeEmpty(cmd, "acknowledge-by")
		},
		params: func(args *[]string, now time.Time) (term.Params, error) {
			names, err := bareArgs(args)
			if err != nil {
				return nil, err
			}
			if at := slices.IndexFunc(names, correction.KnownUse); at >= 0 && len(names) > 1 {
				others := slices.Delete(slices.Clone(names), at, at+1)
				if !slices.ContainsFunc(others, correction.KnownUse) { // then they are models
					*args, names = append(*args, others...), names[at:at+1]
				}
			}
			if len(names) != 1 {
				return nil, term.Usagef("the use cases are in: andon callers use-cases", "exactly one use case is needed")
			}
			p := term.Params{"use_case": names[0]}
			if detector != "" && basis == "" {
				basis = "inferred" // only that has a detector
			}
			for name, value := range map[string]string{"basis": basis, "detector": detector} {
				if value != "" {
					p[name] = value
				}
			}
			if threshold != 0 {
				p["threshold"] = threshold
			}
			if by != "" {
				in, at, err := term.Instant("--acknowledge-by", by, now)
				if err != nil {
					return nil, err
				}
				if p["action"], p["acknowledge_by"] = "acknowledge", at; in > 0 {
					p["acknowledge_by"] = in // draft sends it beside the parameters
				}
			}
			return p, nil
		},
	}
}

// bareArgs takes the arguments without "=" out of args.
func bareArgs(args *[]string) (bare []string, err error) {
	var rest []string
	for _, a := range *args {
		if strings.Contains(a, "=") {
			rest = append(rest, a)
			continue
		}
		values, err := term.Values(a, a)
		if err != nil {
			return nil, err
		}
		bare = append(bare, values...)
	}
	*args = rest
	return bare, nil
}
